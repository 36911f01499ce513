// The common parts of readers and writers: the grouping of fields, and the frame of a function.

import { condition, indent, isInline } from './text.mjs'

/** Groups the untagged fields in order. Adjacent fields with the same versions share a group. */
export function groupByCondition(struct) {
  const groups = []
  for (const field of struct.fields) {
    if (field.tag !== undefined) continue
    const needed = condition(field.versions, struct.versions)
    const last = groups.at(-1)
    if (last && last.condition === needed) last.fields.push(field)
    else groups.push({ condition: needed, fields: [field] })
  }
  return groups
}

/** Splits fields into parts. Adjacent fixed-size fields form one part, and share a bounds check. */
export function inlineParts(fields) {
  const parts = []
  for (const field of fields) {
    const last = parts.at(-1)
    if (isInline(field) && last && isInline(last[0])) last.push(field)
    else parts.push([field])
  }
  return parts
}

/** Whether a part is read and written in place: several fields are, and so is a single 64-bit number. */
export const isInPlace = ([field, ...others]) =>
  others.length > 0 || (isInline(field) && (field.scalar === 'int64' || field.scalar === 'float64'))

/** Generates names for the start of each fixed-size part: at, at2, at3. */
export function nameRuns() {
  let runs = 0
  return () => (++runs === 1 ? 'at' : `at${runs}`)
}

/** Wraps statements that apply only to some versions. */
export function underCondition(condition, lines) {
  if (condition === '') return lines
  return lines.length === 1 && !lines[0].includes(' else ')
    ? [`if (${condition}) ${lines[0]}`]
    : [`if (${condition}) {`, ...indent(lines), '}']
}

/** Emits a function, with the locals that its body uses. */
export function emitFunction(struct, signature, body) {
  const { block } = struct
  const needsFlexible = body.some((line) => /\bflexible\b/.test(line))
  const lines = needsFlexible ? [`const flexible = version >= ${block.flexible.from}`, ...body] : body
  const head = lines.some((line) => /(?<![.\w])version\b(?!:)/.test(line))
    ? signature
    : signature.replace('version: number', '_version: number')
  return [head, ...indent(lines), '}'].join('\n')
}
