// A call of `OwnerCalls`, and its result. Word 4 of a call is the method, and each field of the argument or the result
// follows as a double. Only a result's `records` are lent, so any other call also gets through while the arena is full.

import { assert } from '../../../../base/lib/assert.ts'
import { MESSAGE_WORDS } from '../../../../base/ring/descriptor.ts'
import { OWNER_CALL, OWNER_RESULT } from './kinds.ts'
import type { Message, Request } from './message.ts'

const FIELDS_WORD = 5

/** The members of an example give the fields their order. */
export type Fields = Readonly<Record<string, number>>

/** The engine makes this call too, so it is the first method of `OwnerCalls`. */
export const OFFSET_FOR = {
  method: 0,
  argument: { timestamp: 0, currentLeaderEpoch: 0, isolation: 0, timeoutMs: 0 },
  result: { error: 0, offset: 0, timestamp: 0, leaderEpoch: 0 },
}

export class OwnerCallMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  method = 0
  example: Fields = {}
  argument: object = {}

  write(words: Int32Array, at: number): void {
    words[at] = OWNER_CALL
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.method
    writeFields(words, at, this.example, this.argument)
  }

  read(words: Int32Array, at: number, exampleOf: (method: number) => Fields): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.method = words[at + 4]!
    this.example = exampleOf(this.method)
    this.argument = readFields(words, at, this.example)
    return this
  }
}

export class OwnerResultMessage<Result extends object = object> implements Message {
  readonly #example: Fields
  ticket = 0
  result!: Result
  /** The place of the records in the sender's arena. The receiver releases their block, unless they are empty. */
  recordsOffset = 0
  recordsLength = 0

  constructor(example: Fields) {
    this.#example = example
  }

  write(words: Int32Array, at: number): void {
    words[at] = OWNER_RESULT
    words[at + 1] = this.ticket
    words[at + 2] = this.recordsOffset
    words[at + 3] = this.recordsLength
    writeFields(words, at, this.#example, this.result)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.recordsOffset = words[at + 2]!
    this.recordsLength = words[at + 3]!
    this.result = readFields(words, at, this.#example) as Result
    return this
  }
}

const double = new Float64Array(1)
const halves = new Int32Array(double.buffer)

function writeFields(words: Int32Array, at: number, example: Fields, fields: object): void {
  let word = at + FIELDS_WORD
  for (const name in example) {
    double[0] = (fields as Fields)[name]!
    words[word++] = halves[0]!
    words[word++] = halves[1]!
  }
  assert(word <= at + MESSAGE_WORDS, 'the fields fit one message')
}

function readFields(words: Int32Array, at: number, example: Fields): Fields {
  const fields = { ...example }
  let word = at + FIELDS_WORD
  for (const name in fields) {
    halves[0] = words[word++]!
    halves[1] = words[word++]!
    fields[name] = double[0]!
  }
  return fields
}
