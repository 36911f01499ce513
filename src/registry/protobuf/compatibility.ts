// Decides whether one Protobuf schema reads the data of another. Fields are matched by number, so their names may change. Pure.
import { groupBy } from '../../lib/group-by.ts'
import type { Problem } from '../format/schema.ts'
import { type Field, type File, Label, type Message, messagesOf, oneofOf, SCALARS, Type } from './descriptors.ts'
import type { Types } from './link.ts'
import { typeOf } from './print.ts'

export interface Linked {
  readonly file: File
  readonly types: Types
}

/** The types of a group have the same encoding. */
const GROUPS = [
  ['int32', 'int64', 'uint32', 'uint64', 'bool', 'an enum'],
  ['sint32', 'sint64'],
  ['string', 'bytes'],
  ['fixed32', 'sfixed32'],
  ['fixed64', 'sfixed64'],
  ['float'],
  ['double'],
]
const LEGACY_REQUIRED = 3
const NEW_NUMBER = 'add a field with a new number'

export function* protobufProblems(reader: Linked, writer: Linked): Generator<Problem> {
  if (reader.file.package !== writer.file.package) {
    const cause = `the reader's is '${reader.file.package}', and the writer's '${writer.file.package}'`
    return yield { path: 'package', rule: 'PACKAGE_CHANGED', cause, remedy: 'keep the package, or use a new subject' }
  }
  // The set grows while it is read, by the imported messages that both sides use.
  const names = new Set(messagesOf(writer.file).flatMap(({ name, message }) => (message.options?.mapEntry ? [] : name)))
  for (const name of names) {
    const [read, path] = [reader.types.get(name), name.slice(1)]
    if (read !== undefined && 'field' in read) yield* ofMessage(read, writer.types.get(name) as Message, path)
    else yield { path, rule: 'MESSAGE_REMOVED', cause: 'only the writer has it', remedy: 'have the message in both' }
  }

  function* ofMessage(read: Message, written: Message, outer: string): Generator<Problem> {
    const [reads, writes] = [byNumber(read), byNumber(written)]
    for (const [number, { name }] of new Map([...writes, ...reads])) {
      const [path, one, other] = [`${outer}.${name}`, reads.get(number), writes.get(number)]
      const remedy = 'add or remove only optional fields'
      if (isRequired(one) && !isRequired(other))
        yield { path, rule: 'REQUIRED_FIELD_ADDED', cause: `only the reader requires field ${number}`, remedy }
      if (one === undefined && isRequired(other))
        yield { path, rule: 'REQUIRED_FIELD_REMOVED', cause: `the reader lacks the required field ${number}`, remedy }
      if (one !== undefined && other !== undefined) yield* ofField(one, other, path)
    }
    yield* ofOneofs(read, written, outer)
  }

  function* ofField(read: Field, written: Field, path: string): Generator<Problem> {
    const cause = `field ${read.number} is ${typeOf(read)} for the reader, and ${typeOf(written)} for the writer`
    const group = groupOf(written)
    const [one, other] = [reader.types.get(read.typeName), writer.types.get(written.typeName)] as Message[]
    if (group === undefined) {
      if (one?.options?.mapEntry && other?.options?.mapEntry) yield* ofMessage(one, other, path)
      else if (read.typeName === written.typeName && read.type === written.type) names.add(read.typeName)
      else yield { path, rule: 'FIELD_NAMED_TYPE_CHANGED', cause, remedy: `keep the type, or ${NEW_NUMBER}` }
    } else if (group !== groupOf(read)) {
      yield {
        path,
        rule: 'FIELD_SCALAR_KIND_CHANGED',
        cause,
        remedy: `use ${group.join(' or ')} in both, or ${NEW_NUMBER}`,
      }
    } else if (written.label === Label.Repeated && read.label !== Label.Repeated && !group.includes('string')) {
      const cause = 'only the writer repeats it, and a single field cannot read packed numbers'
      yield { path, rule: 'FIELD_NUMERIC_LABEL_CHANGED', cause, remedy: `keep the label, or ${NEW_NUMBER}` }
    }
  }
}

function* ofOneofs(read: Message, written: Message, outer: string): Generator<Problem> {
  const [reads, writes] = [byNumber(read), byNumber(written)]
  for (const [index, fields] of groupBy(read.field, oneofOf)) {
    if (index < 0) continue
    const { name } = read.oneofDecl[index]!
    const before = fields.flatMap(({ number }) => writes.get(number) ?? [])
    const origins = new Set(before.map((field) => (oneofOf(field) < 0 ? field : oneofOf(field))))
    if (origins.size > 1) {
      const cause = `the writer may set several of ${before.map((field) => field.name).join(', ')}, and the reader keeps one`
      const remedy = 'put only new fields into a oneof, or a single old field into a new one'
      yield { path: `${outer}.${name}`, rule: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF', cause, remedy }
    }
    for (const field of written.field) {
      const wasMember = origins.has(oneofOf(field)) || written.oneofDecl[oneofOf(field)]?.name === name
      if (!wasMember || reads.has(field.number)) continue
      const cause = `the reader's oneof ${name} lacks it, and would look unset`
      yield { path: `${outer}.${field.name}`, rule: 'ONEOF_FIELD_REMOVED', cause, remedy: 'have the field in both' }
    }
  }
}

function byNumber(message: Message): Map<number, Field> {
  return new Map(message.field.map((field) => [field.number, field]))
}

function groupOf({ type }: Field): readonly string[] | undefined {
  return GROUPS.find((group) => group.includes(type === Type.Enum ? 'an enum' : SCALARS[type]!))
}

function isRequired(field: Field | undefined): boolean {
  return field?.label === Label.Required || field?.options?.features?.fieldPresence === LEGACY_REQUIRED
}
