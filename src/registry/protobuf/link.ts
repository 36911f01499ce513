// Gives the types in a parsed file their full names, and checks the rules without which clients could not load it. Pure.
import { invalid } from '../format/schema.ts'
import {
  type Enum,
  FIELD_NUMBER_MAX,
  type Field,
  type File,
  isSet,
  Label,
  type Message,
  messagesOf,
  packageScope,
  Type,
} from './descriptors.ts'

/** The messages and enums, by full name. */
export type Types = ReadonlyMap<string, Message | Enum>

/** Returns the full names that a written name may stand for, from the innermost scope outwards. */
export function candidatesOf(name: string, scope: string): string[] {
  if (name.startsWith('.')) return [name]
  const parts = scope.split('.')
  return parts.map((_, i) => [...parts.slice(0, parts.length - i), name].join('.'))
}

/** Returns the types of the file and of its imports. */
export function link(file: File, imported: readonly File[]): Types {
  const types = new Map([...imported, file].flatMap(typesOf))
  const resolve = (name: string, scope: string, where: string) =>
    candidatesOf(name, scope).find((candidate) => types.has(candidate)) ??
    invalid(`${where} has the unknown type ${name}: define it, or import its file`)
  const linkField = (field: Field, scope: string) => {
    const where = `${scope}.${field.name}`.slice(1)
    if (field.extendee !== '') field.extendee = resolve(field.extendee, scope, where)
    if (field.typeName === '') return
    field.typeName = resolve(field.typeName, scope, where)
    if (field.type !== Type.Group) field.type = 'field' in types.get(field.typeName)! ? Type.Message : Type.Enum
  }
  for (const field of file.extension) linkField(field, packageScope(file))
  for (const { name, message } of messagesOf(file))
    for (const field of [...message.field, ...message.extension]) linkField(field, name)
  for (const method of file.service.flatMap((service) => service.method)) {
    method.inputType = resolve(method.inputType, packageScope(file), method.name)
    method.outputType = resolve(method.outputType, packageScope(file), method.name)
  }
  return types
}

export function checkFile(file: File, imported: readonly File[]): void {
  const names = new Set(imported.flatMap(typesOf).map(([name]) => name))
  const claim = (name: string) => (names.has(name) ? invalid(`${name.slice(1)} is defined twice`) : names.add(name))
  for (const [name, type] of typesOf(file)) {
    claim(name)
    if ('field' in type) {
      for (const member of [...type.field, ...type.oneofDecl]) claim(`${name}.${member.name}`)
      checkMessage(type, name.slice(1), file.syntax)
    } else {
      // The values of an enum share the scope around it.
      for (const value of type.value) claim(name.replace(/\w+$/, value.name))
      checkEnum(type, name.slice(1), file.syntax)
    }
  }
}

function checkMessage({ field: fields, reservedName, reservedRange }: Message, message: string, syntax: string): void {
  const numbers = new Set<number>()
  for (const field of fields) {
    const { name, number } = field
    const fail = (problem: string) => invalid(`${message}.${name} ${problem}`)
    if (number < 1 || number > FIELD_NUMBER_MAX || (number >= 19_000 && number < 20_000))
      fail(`needs a number from 1 to ${FIELD_NUMBER_MAX}, outside of 19000 to 19999`)
    if (numbers.has(number)) fail(`has the number ${number} of another field`)
    numbers.add(number)
    if (reservedName.includes(name) || reservedRange.some(({ start, end }) => start <= number && number < end))
      fail('has a reserved name or number')
    if (syntax !== '' && (field.label === Label.Required || field.type === Type.Group))
      fail('is required or a group, which only proto2 has')
    if (syntax === 'proto3' && isSet(field, 'defaultValue')) fail('has a default, which proto3 does not allow')
  }
}

function checkEnum({ value: values, options }: Enum, name: string, syntax: string): void {
  if (values.length === 0) invalid(`${name} has no values`)
  if (syntax === 'proto3' && values[0]!.number !== 0) invalid(`the first value of ${name} must be 0`)
  if (!options?.allowAlias && new Set(values.map(({ number }) => number)).size < values.length)
    invalid(`${name} has a number twice, which needs the option allow_alias`)
}

function typesOf(file: File): [string, Message | Enum][] {
  const enumsOf = ({ enumType }: File | Message, scope: string) =>
    enumType.map((each): [string, Enum] => [`${scope}.${each.name}`, each])
  const nested = messagesOf(file).flatMap(({ name, message }) => [
    [name, message] as [string, Message],
    ...enumsOf(message, name),
  ])
  return [...enumsOf(file, packageScope(file)), ...nested]
}
