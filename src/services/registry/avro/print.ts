// Prints an Avro schema as Java's `Schema.toString` does, so that both give a schema the same identity. Pure.
import { type JsonObject, printJson, withJavaDoubles, withSortedKeys } from '../format/json.ts'
import { orError } from '../format/schema.ts'
import { defaultChecker } from './encode.ts'
import { type Field, type Named, namespaceOf, shortName, type Type } from './types.ts'

/**
 * The types that `known` names are printed by name. `isSorted` sorts properties and aliases. `isTrimmed` leaves out
 * what Confluent's registry loses when it normalizes: empty docs, invalid defaults, and that a record is an error.
 */
export function printAvro(root: Type, known: Iterable<string>, isSorted: boolean, isTrimmed = false): string {
  const checkDefault = defaultChecker()
  const printed = new Set(known)
  const ordered = (properties: JsonObject) => (isSorted ? withSortedKeys(properties) : properties)
  const listed = (names: readonly string[]) => (names.length === 0 ? undefined : isSorted ? names.toSorted() : names)
  const docOf = ({ doc }: Named | Field) => (isTrimmed && doc === '' ? undefined : doc)

  function jsonOf(type: Type, namespace: string): unknown {
    if (type.kind === 'union') return type.branches.map((branch) => jsonOf(branch, namespace))
    if ('name' in type) return printed.has(type.name) ? relative(type.name, namespace) : definition(type, namespace)
    const properties = ordered(type.properties)
    if ('items' in type)
      return {
        type: type.kind,
        [type.kind === 'map' ? 'values' : 'items']: jsonOf(type.items, namespace),
        ...properties,
      }
    return Object.keys(properties).length === 0 ? type.kind : { type: type.kind, ...properties }
  }

  function definition(type: Named, outer: string): unknown {
    printed.add(type.name)
    const namespace = namespaceOf(type.name)
    const aliasOf = (name: string) => (namespace !== '' && !name.includes('.') ? `.${name}` : relative(name, namespace))
    return {
      type: type.kind === 'record' && type.isError && !isTrimmed ? 'error' : type.kind,
      name: shortName(type.name),
      namespace: namespace === outer ? undefined : namespace,
      doc: docOf(type),
      ...(type.kind === 'record' && { fields: type.fields.map((field) => fieldOf(field, namespace)) }),
      ...(type.kind === 'enum' && { symbols: type.symbols, default: type.default }),
      ...(type.kind === 'fixed' && { size: type.size }),
      ...ordered(type.properties),
      aliases: listed(type.aliases.map(aliasOf)),
    }
  }

  function fieldOf(whole: Field, namespace: string): unknown {
    const { properties, ...field } = whole
    if (isTrimmed && field.default !== undefined && orError(() => checkDefault(whole))) field.default = undefined
    return {
      ...field,
      doc: docOf(whole),
      type: jsonOf(field.type, namespace),
      aliases: listed(field.aliases),
      ...ordered(properties),
    }
  }

  return withJavaDoubles(printJson(jsonOf(root, '')))
}

function relative(name: string, namespace: string): string {
  const isKeyword = /\.(null|boolean|int|long|float|double|bytes|string|record|enum|array|map|union|fixed)$/.test(name)
  return namespaceOf(name) === namespace && !isKeyword ? shortName(name) : name
}
