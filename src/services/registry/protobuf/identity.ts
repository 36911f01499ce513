// Describes a linked file without what registries and serializers print differently: how maps, options and reserved
// numbers are written, and where oneofs, nested types and extensions stand. Messages keep their order, since records
// name them by it. Pure.
import { counted } from '../format/steps.ts'
import { type Element, type Enum, type Field, isSet, type Message, type Option, oneofOf, Type } from './descriptors.ts'
import type { LinkedFile } from './linked-file.ts'
import { optionsIdentity } from './option-identity.ts'
import { isEntry } from './positions.ts'
import { typeOf } from './print.ts'

/** `isNormalized` also leaves out the order of imports, fields and the values of enums. */
export function identityOf(
  { file, types }: LinkedFile,
  optionsOf: (element: Element) => readonly Option[],
  isNormalized: boolean,
): string {
  const options = (element: Element) => optionsIdentity(optionsOf(element))
  const sorted = (items: readonly unknown[]) => items.map((each) => JSON.stringify(each)).sort()
  const listed = (items: readonly unknown[]) => (isNormalized ? sorted(items) : items)

  function ofField(field: Field): unknown {
    const { name, number, label, proto3Optional, jsonName, extendee, defaultValue } = field
    const entry = types.get(field.typeName)
    const type = entry && 'field' in entry && isEntry(entry) ? entry.field.map(typeOf).join() : typeOf(field)
    const isFloat = type === 'float' || type === 'double'
    const fallback =
      isSet(field, 'defaultValue') &&
      (isFloat && /\d/.test(defaultValue) ? Number.parseFloat(defaultValue) : defaultValue)
    return [
      name,
      number,
      label,
      proto3Optional,
      jsonName,
      extendee,
      counted(type),
      field.type === Type.Group,
      fallback,
      options(field),
    ]
  }

  function ofMessage(message: Message): unknown {
    const { name, visibility, field, oneofDecl, nestedType, enumType, extension, extensionRange } = message
    const rankOf = (each: Field) => (each.type === Type.Group && oneofOf(each) < 0 ? oneofDecl.length : oneofOf(each))
    const oneofs = oneofDecl.map((each) => `${each.name} ${options(each)}`)
    return [
      [name, visibility, options(message), sorted(message.reservedName), joined(message.reservedRange, 0)],
      listed(
        field
          .toSorted((a, b) => rankOf(a) - rankOf(b))
          .map((each) => [counted(oneofs[oneofOf(each)] ?? ''), ofField(each)]),
      ),
      nestedType.filter((each) => !isEntry(each)).map(ofMessage),
      [
        enumType.map(ofEnum),
        sorted(extension.map(ofField)),
        joined(extensionRange, 0),
        sorted([...new Set(extensionRange.map(options))]),
      ],
    ]
  }

  function ofEnum(type: Enum): unknown {
    const values = listed(type.value.map((each) => [each.name, each.number, options(each)]))
    return [type.name, type.visibility, options(type), sorted(type.reservedName), joined(type.reservedRange, 1), values]
  }

  const services = file.service.map((service) => [
    service.name,
    options(service),
    service.method.map((each) => [
      each.name,
      each.inputType,
      each.outputType,
      each.clientStreaming,
      each.serverStreaming,
      options(each),
    ]),
  ])
  const publics = file.publicDependency.map((i) => file.dependency[i])
  const weaks = file.weakDependency.map((i) => file.dependency[i])
  return JSON.stringify([
    [file.syntax, file.edition, file.package, options(file)],
    [publics!, weaks!, [...publics!, ...weaks!, ...file.dependency]].map((paths) => listed([...new Set(paths)])),
    [file.messageType.map(ofMessage), file.enumType.map(ofEnum), sorted(file.extension.map(ofField)), services],
  ])
}

/** Joins ranges that touch. `gap` is 1 if a range includes its end. */
function joined(ranges: readonly { start: number; end: number }[], gap: number): number[] {
  const bounds: number[] = []
  for (const { start, end } of ranges.toSorted((a, b) => a.start - b.start)) {
    if (bounds.length > 0 && start <= bounds.at(-1)! + gap) bounds.push(Math.max(bounds.pop()!, end))
    else bounds.push(start, end)
  }
  return bounds
}
