// Compares `unevaluatedProperties` and `unevaluatedItems` beside other schemas, which decide what counts as evaluated.
// Pure.
import { counted } from '../format/steps.ts'
import { ANYTHING, type Rules } from './rules.ts'

/** Returns whether the reader declares each property and item that the writer does, and in the same place. */
export function evaluatesAllOf(reader: Rules, writer: Rules): boolean {
  const declared = new Set(declarationsOf(reader, ''))
  return [...declarationsOf(writer, '')].every((each) => declared.has(each))
}

function* declarationsOf(rules: Rules, place: string): Generator<string> {
  const { members, items, contains, allOf, anyOf, oneOf, condition, dependencies, opaque } = rules
  const own = [
    ...Array.from(members?.named.keys() ?? [], (name) => `property ${name}`),
    ...Array.from(members?.patterned.keys() ?? [], (pattern) => `pattern ${pattern}`),
    ...(items?.first.keys() ?? []),
    members && members.others !== ANYTHING && 'other properties',
    items && items.others !== ANYTHING && 'other items',
    contains && 'contains',
    opaque?.keyword,
  ]
  for (const each of own) if (each !== undefined && each !== false) yield counted(`${place} ${each}`)
  const inPlace = { allOf, anyOf, oneOf, condition, dependencies: Object.fromEntries(dependencies ?? []) }
  for (const [keyword, schemas = []] of Object.entries(inPlace))
    for (const [key, each] of Object.entries(schemas))
      yield* declarationsOf(each, counted(`${place}/${keyword}/${key}`))
}
