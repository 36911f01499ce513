// A call of `OwnerCalls`, and its result. Word 4 is the method, and each field of the argument or the result follows as
// a double. Only a result's `records` are lent, so any other call also gets through while the arena is full.

import { assert } from '../../../../base/lib/assert.ts'
import { MESSAGE_WORDS } from '../../../../base/ring/descriptor.ts'
import type { OwnerArgument, OwnerMethod, OwnerResult } from '../../../api/owner-calls.ts'
import { OWNER_CALL, OWNER_RESULT } from './kinds.ts'
import type { Message, Request } from './message.ts'

const FIELDS_WORD = 5

/** These give the fields their order. They are objects, so that the compiler misses no field. */
const SHAPES: { [Method in OwnerMethod]: [OwnerArgument<Method>, OwnerResult<Method>] } = {
  offsetFor: [
    { timestamp: 0, currentLeaderEpoch: 0, isolation: 0, timeoutMs: 0 },
    { error: 0, offset: 0, timestamp: 0, leaderEpoch: 0 },
  ],
  epochEnd: [
    { leaderEpoch: 0, currentLeaderEpoch: 0, replicaId: 0 },
    { error: 0, leaderEpoch: 0, endOffset: 0 },
  ],
  deleteBefore: [
    { offset: 0, timeoutMs: 0 },
    { error: 0, logStartOffset: 0 },
  ],
  nextRecord: [
    { fromOffset: 0, toOffset: 0 },
    { error: 0, offset: 0 },
  ],
  notePosition: [{ reader: 0, timestamp: 0 }, { error: 0 }],
  beginningOf: [
    { reader: 0, withinMs: 0, currentLeaderEpoch: 0 },
    { error: 0, offset: 0 },
  ],
  childRecords: [
    { child: 0, fromOffset: 0, lastFetchedEpoch: 0, currentLeaderEpoch: 0 },
    { error: 0, offset: 0, leaderEpoch: 0, stableOffset: 0, isExhausted: 0 },
  ],
}
const METHODS = Object.keys(SHAPES) as OwnerMethod[]

export class OwnerCallMessage<Method extends OwnerMethod> implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  method!: Method
  argument!: OwnerArgument<Method>

  write(words: Int32Array, at: number): void {
    words[at] = OWNER_CALL
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = METHODS.indexOf(this.method)
    writeFields(words, at, SHAPES[this.method][0], this.argument)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.method = METHODS[words[at + 4]!] as Method
    this.argument = readFields(words, at, SHAPES[this.method][0])
    return this
  }
}

export class OwnerResultMessage<Method extends OwnerMethod> implements Message {
  ticket = 0
  method!: Method
  result!: OwnerResult<Method>
  /** The place of the records in the sender's arena. The receiver releases their block, unless they are empty. */
  recordsOffset = 0
  recordsLength = 0

  write(words: Int32Array, at: number): void {
    words[at] = OWNER_RESULT
    words[at + 1] = this.ticket
    words[at + 2] = this.recordsOffset
    words[at + 3] = this.recordsLength
    words[at + 4] = METHODS.indexOf(this.method)
    writeFields(words, at, SHAPES[this.method][1], this.result)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.recordsOffset = words[at + 2]!
    this.recordsLength = words[at + 3]!
    this.method = METHODS[words[at + 4]!] as Method
    this.result = readFields(words, at, SHAPES[this.method][1])
    return this
  }
}

const double = new Float64Array(1)
const halves = new Int32Array(double.buffer)

function writeFields<Fields>(words: Int32Array, at: number, shape: Fields, fields: Fields): void {
  let word = at + FIELDS_WORD
  for (const name in shape) {
    double[0] = fields[name] as number
    words[word++] = halves[0]!
    words[word++] = halves[1]!
  }
  assert(word <= at + MESSAGE_WORDS, 'the fields fit one message')
}

function readFields<Fields>(words: Int32Array, at: number, shape: Fields): Fields {
  const fields = { ...shape } as Record<string, number>
  let word = at + FIELDS_WORD
  for (const name in fields) {
    halves[0] = words[word++]!
    halves[1] = words[word++]!
    fields[name] = double[0]!
  }
  return fields as Fields
}
