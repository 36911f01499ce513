// Seeded pairs of schemas, of which the second is a small change of the first. Scripts use this file too.
import type { Codecs } from '../../../src/services/registry/codec/codecs.ts'
import type { Schema, SchemaType } from '../../../src/services/registry/format/schema.ts'
import { parseSchema } from '../../../src/services/registry/formats.ts'
import { Random } from '../../kit/random.ts'
import { type Codec, codecOf } from './codec.ts'

export function parse(
  schemaType: SchemaType,
  given: unknown,
  imports: Record<string, Schema> = {},
): Schema & Codecs & Codec {
  const references = Object.keys(imports).map((name) => ({ name, subject: name, version: 1 }))
  const schema = typeof given === 'string' ? given : JSON.stringify(given)
  const parsed = parseSchema({ schemaType, schema, references }, Object.values(imports), 'new')
  return Object.assign(parsed, codecOf(parsed))
}

export function rulesOf(type: SchemaType, reader: unknown, writer: unknown, isLenient = false): string {
  const problems = parse(type, reader).problemsReading(parse(type, writer), isLenient)
  return problems.map(({ path, rule }) => `${path} ${rule}`).join('; ')
}

/**
 * Makes the choices of a seed, and now and then another. Each part of a schema forks, so that a change stays within it.
 */
class Choices extends Random {
  readonly #noise: Random | null

  constructor(seed: number, noise: Random | null) {
    super(seed)
    this.#noise = noise
  }

  override below(bound: number): number {
    const usual = Math.floor((super.below(2 ** 32) / 2 ** 32) * bound)
    return this.#noise?.chance(23) ? this.#noise.below(bound) : usual
  }

  fork(): Choices {
    return new Choices(super.below(2 ** 31), this.#noise)
  }

  some<Item>(max: number, make: (choices: Choices, index: number) => Item): Item[] {
    return Array.from({ length: max }, () => this.fork()).flatMap((each, i) => (each.chance(3) ? [] : [make(each, i)]))
  }
}

export function pairOf(type: SchemaType, seed: number): [reader: string, writer: string] {
  const make = {
    AVRO: (c: Choices) => JSON.stringify(avro(c, 'R', [])),
    JSON: (c: Choices) => JSON.stringify(json(c, 3, false)),
    PROTOBUF: proto,
  }[type]
  const writer = make(new Choices(seed, null))
  const noise = new Random(seed + 1e6)
  for (;;) {
    const reader = make(new Choices(seed, noise))
    if (reader !== writer) return [reader, writer]
  }
}

const DEFAULTS = { null: null, boolean: true, int: 1, long: 2, float: 1.5, double: 2.5, bytes: 'b', string: 's' }

function avro(c: Choices, path: string, outer: readonly string[], isBranch = false): unknown {
  const kind = path === 'R' ? 0 : path.length > 3 ? 4 + c.below(8) : c.below(12)
  const named = () => {
    const name = `${c.oneOf(['a', 'a.b'])}.${path}${c.oneOf(['', 'x'])}`
    return {
      name,
      ...(c.chance(2) && { aliases: [path, `a.${path}x`] }),
      ...(c.chance(5) && { doc: 'é', owner: { z: 1, a: 2 } }),
    }
  }
  if (kind === 0) {
    const head = named()
    const fields = c.some(4, (each, i) => {
      const type = avro(each.fork(), `${path}${i}`, [...outer, head.name])
      const fallback = DEFAULTS[[type].flat().at(-1) as keyof typeof DEFAULTS]
      const name = `f${i}${each.oneOf(['', 'x'])}`
      return {
        name,
        ...(each.chance(2) && { aliases: [name.length > 2 ? `f${i}` : `f${i}x`] }),
        type,
        ...(!each.chance(3) && { default: fallback }),
      }
    })
    return { fields, ...head, type: 'record' }
  }
  if (kind === 1 && !isBranch)
    return { type: 'array', items: c.chance(3) ? c.oneOf(outer) : avro(c, `${path}i`, outer) }
  if (kind === 2 && !isBranch) return { type: 'map', values: avro(c, `${path}v`, outer) }
  if (kind <= 5 && !isBranch)
    return [...new Set([...c.some(3, (each, i) => avro(each, `${path}${i}`, outer, true)), c.oneOf(['null', 'long'])])]
  if (kind === 6)
    return {
      type: 'enum',
      ...named(),
      symbols: ['A', ...c.some(3, (_, i) => `S${i}`)],
      ...(c.chance(2) && { default: 'A' }),
    }
  if (kind === 7) return { type: 'fixed', ...named(), size: 1 + c.below(2) }
  if (kind === 8 && !isBranch)
    return c.oneOf([
      { type: 'string' },
      { type: 'int', logicalType: 'date' },
      { type: 'bytes', logicalType: 'decimal', precision: 4 + c.below(2), scale: c.below(2) },
    ])
  return c.oneOf(Object.keys(DEFAULTS))
}

const SCALARS = [null, true, false, -1, 0, 1, 2, 3, 4, 6, 0.5, 2.5, '', 'a', 'b', 'ab', 'bab']
const KEYS = ['a', 'b', 'ab', 'c']

export function jsonValue(random: Random, depth = 2): unknown {
  const kind = depth === 0 ? 0 : random.below(5)
  if (kind < 2) return random.oneOf(SCALARS)
  if (kind === 2) return Array.from({ length: random.below(4) }, () => jsonValue(random, depth - 1))
  return Object.fromEntries(KEYS.filter(() => random.chance(3)).map((key) => [key, jsonValue(random, depth - 1)]))
}

function json(c: Choices, depth: number, isNested: boolean): unknown {
  if (c.chance(9)) return isNested && c.chance(2) ? { $ref: '#' } : c.chance(2)
  const inner = (d: Choices) => json(d.fork(), depth - 1, true)
  const same = (d: Choices) => json(d.fork(), depth - 1, isNested)
  const types = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']
  const limits =
    'minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength minItems maxItems minProperties maxProperties'
  const flat: ((d: Choices) => object)[] = [
    (d) => ({ type: d.oneOf(types) }),
    (d) => ({ type: [...new Set([d.oneOf(types), d.oneOf(types), d.oneOf(types)])] }),
    (d) =>
      d.chance(3) ? { const: d.oneOf(SCALARS) } : { enum: [...new Set([1, ...d.some(3, (e) => e.oneOf(SCALARS))])] },
    (d) => ({ [d.oneOf(limits.split(' '))]: d.below(4) }),
    (d) =>
      d.oneOf([{ multipleOf: d.oneOf([0.5, 1, 2, 4]) }, { pattern: d.oneOf(['^a', 'b$']) }, { uniqueItems: true }]),
    (d) => ({ required: d.some(2, (_, i) => KEYS[i]) }),
  ]
  const nested: typeof flat = [
    (d) => ({
      properties: Object.fromEntries(d.some(3, (e, i) => [KEYS[i], inner(e)])),
      additionalProperties: d.chance(2),
    }),
    (d) => ({ type: 'object', required: ['a'], properties: { a: inner(d) } }),
    (d) => ({ patternProperties: { [d.oneOf(['^a', 'b$'])]: inner(d) }, additionalProperties: inner(d) }),
    (d) => ({ [d.oneOf(['items', 'contains', 'propertyNames', 'additionalProperties'])]: inner(d) }),
    (d) => ({ items: [inner(d), ...d.some(1, inner)], additionalItems: inner(d) }),
    (d) => ({ [d.oneOf(['anyOf', 'oneOf', 'oneOf', 'allOf'])]: [same(d), ...d.some(2, same)] }),
    (d) => (d.chance(2) ? { not: same(d) } : Object.fromEntries(['if', 'then', 'else'].map((key) => [key, same(d)]))),
    (d) => ({ dependencies: { [d.oneOf(KEYS)]: d.chance(2) ? [d.oneOf(KEYS)] : same(d) } }),
  ]
  return Object.assign({}, ...c.some(3, (d) => d.oneOf(depth > 1 ? [...flat, ...nested] : flat)(d)))
}

function proto(c: Choices): string {
  const types =
    'int32 int64 uint32 uint64 bool E sint32 sint64 string bytes fixed32 sfixed32 fixed64 sfixed64 float double A B'.split(
      ' ',
    )
  const message = (name: string, d: Choices) => {
    const fields = d.some(5, (e, i) => {
      const label = e.oneOf(['', '', 'optional', 'repeated', 'map', 'one', 'one', 'two'])
      const type = e.oneOf(types)
      return {
        label,
        text: `${label === 'map' ? `map<string, ${type}>` : `${label.length > 3 ? label : ''} ${type}`} ${e.oneOf(['f', 'g'])}${i} = ${i + 1};`,
      }
    })
    const textOf = (labels: RegExp) => fields.flatMap(({ label, text }) => (labels.test(label) ? text : [])).join(' ')
    const oneofs = ['one', 'two'].map((each) => textOf(new RegExp(each)).replace(/.+/, `oneof ${each} { $& }`))
    return `message ${name} { ${textOf(/^(?!one|two)/)} ${oneofs.join(' ')} }`
  }
  return `syntax = "proto3"; ${message('A', c.fork())} ${message('B', c.fork())} enum E { ZERO = 0; ONE = 1; }`
}
