// Converts records between Protobuf's binary and its JSON. The binary begins with the positions of its message in the
// file. Pure.
import type { DescMessage, JsonValue, Registry } from '@bufbuild/protobuf'
import { parseJson } from '../format/json.ts'
import { losslessJson, protobuf } from '../format/libraries.ts'
import { DEPTH_MAX, invalid, orInvalid } from '../format/schema.ts'
import { Input, varint } from '../format/varint.ts'
import { type File, type Message, messagesOf, type Placed, packageScope } from './descriptors.ts'
import { isEntry } from './positions.ts'
import { jsonOfValue, valueOfJson, withExistingTimes } from './values.ts'

interface Decoded {
  readonly type: DescMessage
  readonly json: JsonValue
}

export class ProtobufRecords {
  readonly #file: File
  readonly #registry: Registry
  readonly #impliedEntries: ReadonlySet<Message>
  readonly #messages: readonly Placed[]

  constructor(file: File, registry: Registry, impliedEntries: ReadonlySet<Message>) {
    this.#file = file
    this.#registry = registry
    this.#impliedEntries = impliedEntries
    this.#messages = messagesOf(file).filter(({ message }) => !isEntry(message))
  }

  decode(payload: Buffer): string {
    return JSON.stringify(this.#read(payload).json)
  }

  decodeValue(payload: Buffer): unknown {
    const { type, json } = this.#read(payload)
    return valueOfJson(type, json)
  }

  encode(json: string, wanted: string | undefined): Buffer {
    parseJson(json)
    // A 64-bit integer keeps its digits as a string.
    const numberOf = (digits: string) => (/^-?\d+$/.test(digits) && !Number.isSafeInteger(+digits) ? digits : +digits)
    return this.#write(wanted, (type) =>
      withExistingTimes(type, losslessJson().parse(json, null, numberOf) as JsonValue),
    )
  }

  encodeValue(tree: unknown, wanted: string | undefined): Buffer {
    return this.#write(wanted, (type) => jsonOfValue(type, tree))
  }

  #read(payload: Buffer): Decoded {
    return orInvalid('it is no message of the schema', () => {
      try {
        const input = new Input(payload)
        return this.#decode(positionsIn(input), input.take(input.left))
      } catch (error) {
        // The KafkaJS client writes no positions. No field begins with a byte below 8.
        if (payload[0]! < 8) throw error
        return this.#decode([0], payload)
      }
    })
  }

  #write(wanted: string | undefined, jsonFor: (type: DescMessage) => JsonValue): Buffer {
    const all = this.#messages
    const registry = this.#registry
    const names = [`.${wanted}`, `${packageScope(this.#file)}.${wanted}`]
    const { name, positions } =
      all.find((each) => wanted === undefined || names.includes(each.name)) ??
      invalid(`the schema has no such message, but ${all.map((each) => each.name.slice(1)).join(', ') || 'none'}`)
    const type = registry.getMessage(name.slice(1))!
    const [, other] = this.#namesAt(positions)
    if (other !== undefined)
      invalid(`Java would read ${type.typeName} as ${other}: define nested messages before the maps beside them`)
    const bytes = orInvalid(`it is no ${type.typeName}`, () =>
      protobuf().toBinary(type, protobuf().fromJson(type, jsonFor(type), { registry })),
    )
    return Buffer.concat([...(positions.join() === '0' ? [0] : [positions.length, ...positions]).map(varint), bytes])
  }

  #decode(positions: readonly number[], bytes: Buffer): Decoded {
    const { fromBinary, toJson } = protobuf()
    const registry = this.#registry
    const names = this.#namesAt(positions)
    if (names.length === 0) invalid(`there is none at the position ${positions.join('.')}`)
    const fitting = names.length === 1 ? names : names.filter((name) => this.#fits(name, bytes))
    if (fitting.length !== 1) invalid(`behind a map, its position may stand for ${names.join(' or ')}`)
    const type = registry.getMessage(fitting[0]!)!
    const options = { registry, useProtoFieldName: true, alwaysEmitImplicit: true }
    return { type, json: toJson(type, fromBinary(type, bytes), options) }
  }

  /** Returns whether the fields of this message account for all the bytes. */
  #fits(name: string, bytes: Buffer): boolean {
    const { fromBinary, toBinary } = protobuf()
    const type = this.#registry.getMessage(name)!
    try {
      return toBinary(type, fromBinary(type, bytes, { readUnknownFields: false })).length === bytes.length
    } catch {
      return false
    }
  }

  /**
   * Returns the message at these positions of the descriptor, and that among the blocks of the text if it is another.
   */
  #namesAt(positions: readonly number[]): string[] {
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
    return [...new Set(names)]
  }
}

function positionsIn(input: Input): number[] {
  const length = input.count()
  if (length < 0 || length > DEPTH_MAX) invalid('it names no message')
  return length === 0 ? [0] : Array.from({ length }, () => input.count())
}
