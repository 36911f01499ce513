// Gives the types in a parsed file their full names, and checks the rules without which no client could load it. Pure.
import { invalid } from '../format/schema.ts'
import { counted } from '../format/steps.ts'
import {
  type Enum,
  FIELD_NUMBER_MAX,
  type Field,
  type File,
  Label,
  type Message,
  messagesOf,
  packageScope,
  Type,
} from './descriptors.ts'

/** The messages and enums, by full name. */
export type Types = ReadonlyMap<string, Message | Enum>

export interface UnknownType {
  readonly name: string
  readonly where: string
}

/** Returns the full names that a written name may stand for, from the innermost scope outwards. */
export function candidatesOf(name: string, scope: string): string[] {
  if (name.startsWith('.')) return [name]
  const parts = scope.split('.')
  return parts.map((_, i) => counted([...parts.slice(0, parts.length - i), name].join('.')))
}

/** The names that it returns stay as they are written, and count as those of messages. */
export function link(file: File, types: Types): UnknownType[] {
  const unknown: UnknownType[] = []
  const resolve = (name: string, scope: string, member: string) => {
    const found = candidatesOf(name, scope).find((candidate) => types.has(counted(candidate)))
    if (found === undefined) unknown.push({ name, where: counted(`${scope}.${member}`).slice(1) })
    return found ?? name
  }
  const linkField = (field: Field, scope: string) => {
    if (field.extendee !== '') field.extendee = resolve(field.extendee, scope, field.name)
    if (field.typeName === '') return
    field.typeName = resolve(field.typeName, scope, field.name)
    if (field.type !== Type.Group) field.type = 'value' in (types.get(field.typeName) ?? {}) ? Type.Enum : Type.Message
  }
  for (const field of file.extension) linkField(field, packageScope(file))
  for (const { name, message } of messagesOf(file))
    for (const field of [...message.field, ...message.extension]) linkField(field, name)
  for (const method of file.service.flatMap((service) => service.method)) {
    method.inputType = resolve(method.inputType, packageScope(file), method.name)
    method.outputType = resolve(method.outputType, packageScope(file), method.name)
  }
  return unknown
}

/**
 * A file that only protoc refuses is taken, as Java and Confluent's registry take it: two enums may have a value of one
 * name, for example.
 */
export function checkFile(file: File): void {
  const names = new Set<string>()
  const claim = (name: string) =>
    names.has(counted(name)) ? invalid(`${name.slice(1)} is defined twice`) : names.add(name)
  for (const [name, type] of typesOf(file)) {
    claim(name)
    for (const member of 'field' in type ? type.field : type.value) claim(`${name}: ${member.name}`)
    if ('field' in type) checkMessage(type, name.slice(1), file.syntax)
    else if (type.value.length === 0) invalid(`${name.slice(1)} has no values`)
  }
}

function checkMessage({ field: fields }: Message, message: string, syntax: string): void {
  const numbers = new Set<number>()
  for (const { name, number, label, type } of fields) {
    const fail = (problem: string) => invalid(`${message}.${name} ${problem}`)
    if (number < 1 || number > FIELD_NUMBER_MAX) fail(`needs a number from 1 to ${FIELD_NUMBER_MAX}`)
    if (numbers.has(number)) fail(`has the number ${number} of another field`)
    numbers.add(number)
    if (syntax !== '' && (label === Label.Required || type === Type.Group))
      fail('is required or a group, which only proto2 has')
  }
}

export function typesOf(file: File): [string, Message | Enum][] {
  const enumsOf = ({ enumType }: File | Message, scope: string) =>
    enumType.map((each): [string, Enum] => [counted(`${scope}.${each.name}`), each])
  const nested = messagesOf(file).flatMap(({ name, message }) => [
    [name, message] as [string, Message],
    ...enumsOf(message, name),
  ])
  return [...enumsOf(file, packageScope(file)), ...nested]
}
