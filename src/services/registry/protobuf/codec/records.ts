// Decodes and encodes the records of a Protobuf file. The binary begins with the positions of its message in the file.
// Pure.
import type { DescMessage, Registry } from '@bufbuild/protobuf'
import type { Decoder, Encoder } from '../../codec/codecs.ts'
import { type Form, Input, type Read } from '../../codec/input.ts'
import type { Output } from '../../codec/output.ts'
import { plainOf } from '../../codec/plain.ts'
import { hasRepeatedKey, parseValue, withoutBlanks } from '../../format/json.ts'
import { DEPTH_MAX, invalid, orError, SchemaError } from '../../format/schema.ts'
import { type File, type Message, messagesOf, packageScope } from '../descriptors.ts'
import { isEntry } from '../positions.ts'
import { MessageReaders } from './decode.ts'
import { MessageWriters } from './encode.ts'
import { Messages } from './fields.ts'

/** No field begins with a lower byte. */
const LEAST_TAG = 8
/** A message of two bytes is decoded with every field that has a default. */
const ROOM_PER_BYTE = 256
const FIRST: readonly number[] = [0]

export class ProtobufRecords {
  readonly #file: File
  readonly #messages: Messages
  readonly #impliedEntries: ReadonlySet<Message>

  constructor(file: File, registry: Registry, impliedEntries: ReadonlySet<Message>) {
    this.#file = file
    this.#messages = new Messages(registry)
    this.#impliedEntries = impliedEntries
  }

  decoder(form: Form): Decoder {
    const readers = new MessageReaders(this.#messages, form)
    /** Only the positions of messages are kept. */
    const byPositions = new Map<string, Read>()
    const readerAt = (positions: readonly number[]): Read | undefined => {
      const key = positions.join()
      const types = byPositions.has(key) ? [] : this.#typesAt(positions)
      if (types.length > 0) byPositions.set(key, readerOfEither(types, readers, form))
      return byPositions.get(key)
    }
    const readFirst = readerAt(FIRST) ?? (() => invalid('it has no message'))

    function read(bytes: Buffer, at: number): unknown {
      if (bytes[at] === 0) return readFirst(new Input(bytes, at + 1, form, ROOM_PER_BYTE))
      const input = new Input(bytes, at, form, ROOM_PER_BYTE)
      const positions = positionsIn(input)
      const readNamed = positions === null ? undefined : readerAt(positions)
      if (bytes[at]! < LEAST_TAG)
        return (readNamed ?? invalid(`there is none at the position ${positions?.join('.')}`))(input)
      const value = readNamed === undefined ? undefined : orError(() => readNamed(input))
      // The KafkaJS client writes no positions.
      return value === undefined || value instanceof SchemaError
        ? readFirst(new Input(bytes, at, form, ROOM_PER_BYTE))
        : value
    }

    return (bytes, at) => {
      const value = orError(() => read(bytes, at))
      if (value instanceof SchemaError) invalid(`it cannot be read as a message of the schema: ${value.message}`)
      return form === 'value' ? value : JSON.stringify(value)
    }
  }

  encoder(wanted: string | undefined): Encoder {
    const all = messagesOf(this.#file).filter(({ message }) => !isEntry(message))
    if (all.length === 0) invalid('the schema has no message')
    const names = [`.${wanted}`, `${packageScope(this.#file)}.${wanted}`]
    const { name, positions } =
      all.find((each) => wanted === undefined || names.includes(each.name)) ??
      invalid(`the schema has no such message, but ${all.map((each) => each.name.slice(1)).join(', ')}`)
    const type = this.#messages.registry.getMessage(name.slice(1))!
    const [, other] = this.#typesAt(positions)
    if (other !== undefined)
      invalid(
        `Java would read ${type.typeName} as ${other.typeName}: define nested messages before the maps beside them`,
      )

    const head = positions.join() === '0' ? FIRST : [positions.length, ...positions]
    const write = new MessageWriters(this.#messages).of(type)
    const writeValue = (value: unknown, output: Output) => {
      for (const number of head) output.zigzag(number)
      write(plainOf(value), output)?.refuse(type.typeName)
    }
    const writeJson = (json: string, output: Output) => {
      const value = parseValue(json)
      if (hasRepeatedKey(withoutBlanks(json), value)) invalid('one of its objects has a key twice')
      writeValue(value, output)
    }
    return { writeValue, writeJson }
  }

  /**
   * Returns the message at these positions of the descriptor, and that among the blocks of the text if it is another.
   */
  #typesAt(positions: readonly number[]): DescMessage[] {
    const names = [true, false].flatMap((countsAll) => {
      let name = packageScope(this.#file)
      let messages = this.#file.messageType
      for (const position of positions) {
        const message = messages[position]
        if (message === undefined || isEntry(message)) return []
        name += `.${message.name}`
        messages = message.nestedType.filter((each) => countsAll || !this.#impliedEntries.has(each))
      }
      return name.slice(1)
    })
    return Array.from(new Set(names), (name) => this.#messages.registry.getMessage(name)!)
  }
}

/** A position may stand for two messages. The reader takes the one whose fields account for all the bytes. */
function readerOfEither(types: readonly DescMessage[], readers: MessageReaders, form: Form): Read {
  const all = types.map((type) => readers.of(type))
  if (all.length === 1) return all[0]!
  return ({ bytes, at }) => {
    const fitting = all.flatMap((read) => {
      const input = new Input(bytes, at, form, ROOM_PER_BYTE)
      const value = orError(() => read(input))
      return value instanceof SchemaError || input.skippedCount > 0 ? [] : [value]
    })
    const names = () => types.map(({ typeName }) => typeName).join(' or ')
    return fitting.length === 1 ? fitting[0] : invalid(`behind a map, its position may stand for ${names()}`)
  }
}

/** Returns null if the bytes do not begin with positions. */
function positionsIn(input: Input): readonly number[] | null {
  const positions = orError(() => {
    const length = input.count()
    if (length < 0 || length > Math.min(DEPTH_MAX, input.left)) return null
    const read: number[] = []
    while (read.length < length) read.push(input.count())
    return length === 0 ? FIRST : read
  })
  return positions instanceof SchemaError ? null : positions
}
