// The numbers of descriptor.proto, and walks over a FileDescriptorProto. Pure.
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import { counted } from '../format/steps.ts'

export type File = FileDescriptorProto
export type Message = DescriptorProto
export type Field = FieldDescriptorProto
export type Enum = EnumDescriptorProto

/** The index of a name is its number in a descriptor. */
export const SCALARS = [
  '',
  'double',
  'float',
  'int64',
  'uint64',
  'int32',
  'fixed64',
  'fixed32',
  'bool',
  'string',
  '',
  '',
  'bytes',
  'uint32',
  '',
  'sfixed32',
  'sfixed64',
  'sint32',
  'sint64',
]
export const Type = { String: 9, Group: 10, Message: 11, Bytes: 12, Enum: 14 } as const
export const LABELS = ['', 'optional', 'required', 'repeated']
export const Label = { Optional: 1, Required: 2, Repeated: 3 } as const
export const VISIBILITIES = ['', 'local', 'export']
export const EDITIONS: ReadonlyMap<string, number> = new Map(Object.entries({ 2023: 1000, 2024: 1001 }))
export const FIELD_NUMBER_MAX = 2 ** 29 - 1
export const ENUM_NUMBER_MAX = 2 ** 31 - 1

/** An option as a .proto file has it. */
export interface Option {
  readonly name: string
  readonly value: string
}

/** Any part of a file that can have options. */
export interface Element {
  readonly $typeName: string
  options?: { readonly $typeName: string } | undefined
}

/** Full names begin with a dot, as they do in descriptors. */
export function packageScope(file: File): string {
  return file.package === '' ? '' : `.${file.package}`
}

export interface Placed {
  readonly name: string
  readonly message: Message
  /** A record names its message by these indexes, from the file down. */
  readonly positions: readonly number[]
}

export function messagesOf(file: File): Placed[] {
  const within = (messages: readonly Message[], scope: string, outer: readonly number[]): Placed[] =>
    messages.flatMap((message, i) => {
      const name = counted(`${scope}.${message.name}`)
      const positions = [...outer, i]
      return [{ name, message, positions }, ...within(message.nestedType, name, positions)]
    })
  return within(file.messageType, packageScope(file), [])
}

/** The library keeps the defaults of absent fields in the prototype. */
export function isSet<Part extends object>(part: Part, key: keyof Part): boolean {
  return Object.hasOwn(part, key)
}

/** Returns -1 if the field is in no oneof, or only in the one that stands for proto3's `optional`. */
export function oneofOf(field: Field): number {
  return isSet(field, 'oneofIndex') && !field.proto3Optional ? field.oneofIndex : -1
}

export function camelCase(name: string): string {
  const words = name.split('_')
  return words.reduce((joined, word) => joined + word.charAt(0).toUpperCase() + word.slice(1))
}
