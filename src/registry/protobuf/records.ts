// Converts records between Protobuf's binary and its JSON. The binary begins with the positions of its message in the file. Pure.
import type { JsonValue, Registry } from '@bufbuild/protobuf'
import { parseJson } from '../format/json.ts'
import { losslessJson, protobuf } from '../format/libraries.ts'
import { DEPTH_MAX, invalid, orInvalid } from '../format/schema.ts'
import { Input, varint } from '../format/varint.ts'
import { type File, messagesOf, packageScope } from './descriptors.ts'

export function decodeProtobuf(file: File, registry: Registry, payload: Buffer): string {
  const { fromBinary, toJsonString } = protobuf()
  const decode = (positions: readonly number[], bytes: Buffer) => {
    const type = registry.getMessage(nameAt(file, positions))!
    return toJsonString(type, fromBinary(type, bytes), { registry, useProtoFieldName: true, alwaysEmitImplicit: true })
  }
  return orInvalid('it is no message of the schema', () => {
    try {
      const input = new Input(payload)
      return decode(positionsIn(input), input.take(input.left))
    } catch (error) {
      // The KafkaJS client writes no positions. No field begins with a byte below 8.
      if (payload[0]! < 8) throw error
      return decode([0], payload)
    }
  })
}

export function encodeProtobuf(file: File, registry: Registry, json: string, wanted: string | undefined): Buffer {
  const all = messagesOf(file).filter(({ message }) => !message.options?.mapEntry)
  const names = [`.${wanted}`, `${packageScope(file)}.${wanted}`]
  const { name, positions } =
    all.find((each) => wanted === undefined || names.includes(each.name)) ??
    invalid(`the schema has no such message, but ${all.map((each) => each.name.slice(1)).join(', ') || 'none'}`)
  const type = registry.getMessage(name.slice(1))!
  parseJson(json)
  // A 64-bit integer keeps its digits as a string.
  const numberOf = (digits: string) => (/^-?\d+$/.test(digits) && !Number.isSafeInteger(+digits) ? digits : +digits)
  const bytes = orInvalid(`it is no ${type.typeName}`, () => {
    const value = losslessJson().parse(json, null, numberOf) as JsonValue
    return protobuf().toBinary(type, protobuf().fromJson(type, value, { registry }))
  })
  return Buffer.concat([...(positions.join() === '0' ? [0] : [positions.length, ...positions]).map(varint), bytes])
}

function positionsIn(input: Input): number[] {
  const length = input.count()
  if (length < 0 || length > DEPTH_MAX) invalid('it names no message')
  return length === 0 ? [0] : Array.from({ length }, () => input.count())
}

function nameAt(file: File, positions: readonly number[]): string {
  let [name, messages] = [packageScope(file), file.messageType]
  for (const position of positions) {
    // No record is a map entry, so a writer that names one has counted without them.
    const counted = messages[position]?.options?.mapEntry
      ? messages.filter(({ options }) => !options?.mapEntry)
      : messages
    const message = counted[position] ?? invalid(`there is none at the position ${positions.join('.')}`)
    name += `.${message.name}`
    messages = message.nestedType
  }
  return name.slice(1)
}
