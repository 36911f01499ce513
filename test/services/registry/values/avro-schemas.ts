// Generates Avro schemas, each with a generator of its values.
import { type Kind, plain, type Sample, scalarKind } from './avro-scalars.ts'
import { mapValues } from './exact-json.ts'
import type { Choices } from './seeds.ts'

const FORMS = ['oracle', 'value', 'given', 'shown', 'literal'] as const
const KEYS = ['', 'a', 'b', '7', 'é🫖', 'constructor', 'toJSON', '__proto__']
const NULL: Kind = { name: 'null', schema: 'null', sample: () => plain(null) }

export class AvroSchemas {
  /** The root refers to these schemas, by their names. */
  readonly imports: Record<string, unknown> = {}
  readonly root: Kind
  readonly #c: Choices
  /** These records are complete, so any later type may use them by name. */
  readonly #defined: Kind[] = []
  #nameCount = 0

  constructor(c: Choices) {
    this.#c = c
    if (c.chance(3)) {
      const imported = this.#record(1, [])
      this.imports[imported.name] = imported.schema
    }
    const root = c.chance(5) ? this.#kind(2, []) : this.#record(3, [])
    // A root of bytes is stored without its length, which the oracle does not know, and a name alone is no schema.
    this.root = root.name === 'bytes' || root.name in this.imports ? this.#array(root) : root
  }

  /** `outer` has the records that are still being defined. */
  #kind(levels: number, outer: Kind[]): Kind {
    const c = this.#c
    const choice = levels <= 0 ? 9 : c.below(12)
    if (choice === 0) return this.#record(levels, outer)
    if (choice === 1) return this.#array(this.#kind(levels - 1, outer))
    if (choice === 2) return this.#map(this.#kind(levels - 1, outer))
    if (choice === 3 || choice === 4) return this.#union(this.#branches(levels - 1, outer))
    if (choice === 5 && outer.length > 0) return this.#recursion(c.oneOf(outer))
    if (choice === 6 && this.#defined.length > 0) return c.oneOf(this.#defined)
    return scalarKind(c, this.#name())
  }

  #name(): string {
    return `${this.#c.oneOf(['shop', 'shop.depot'])}.T${this.#nameCount++}`
  }

  #record(levels: number, outer: Kind[]): Kind {
    const c = this.#c
    const name = this.#name()
    const byName: Kind = { name, schema: name, sample }
    const fields = c.list(c.chance(9) ? 0 : 2, 6, (i) => {
      const kind = this.#kind(levels - 1, [...outer, byName])
      return { name: `f${i}`, kind, fallback: c.chance(4) ? kind.sample(1, true) : undefined }
    })
    function sample(depth: number, isDefault: boolean): Sample {
      const parts = fields.map(({ name, kind, fallback }) => {
        const isLeftOut = fallback !== undefined && !isDefault && c.chance(2)
        return { name, isLeftOut, forms: isLeftOut ? fallback : kind.sample(depth - 1, isDefault) }
      })
      return inEachForm((form) => {
        const present = parts.filter(({ isLeftOut }) => !isLeftOut || (form !== 'given' && form !== 'oracle'))
        return Object.fromEntries(present.map(({ name, forms }) => [name, forms[form]]))
      })
    }
    this.#defined.push(byName)
    const declared = fields.map(({ name, kind, fallback }) => ({
      name,
      type: kind.schema,
      ...(fallback && { default: fallback.literal }),
    }))
    return { name, sample, schema: { type: 'record', name, fields: declared } }
  }

  /** A value ends because it is empty below some depth. So is a default, since its record is not complete yet. */
  #recursion(record: Kind): Kind {
    const [kind, empty] = this.#c.oneOf<[Kind, Sample]>([
      [this.#union([NULL, record]), plain(null)],
      [this.#array(record), plain([])],
      [this.#map(record), plain({})],
    ])
    return { ...kind, sample: (depth, isDefault) => (depth <= 0 || isDefault ? empty : kind.sample(depth, false)) }
  }

  #array(items: Kind): Kind {
    const c = this.#c
    const sample: Kind['sample'] = (depth, isDefault) => {
      const isLong = typeof items.schema === 'string' && !items.name.includes('.') && c.chance(5)
      const all = c.list(0, isLong ? 130 : 3, () => items.sample(depth - 1, isDefault))
      return inEachForm((form) => all.map((each) => each[form]))
    }
    return { name: 'array', schema: { type: 'array', items: items.schema }, sample }
  }

  #map(values: Kind): Kind {
    const sample: Kind['sample'] = (depth, isDefault) => {
      // The oracle copies a default by assignment, which loses the key `__proto__`.
      const keys = this.#c.some(0, 3, isDefault ? KEYS.slice(0, -1) : KEYS)
      const all = Object.fromEntries(keys.map((key) => [key, values.sample(depth - 1, isDefault)]))
      return inEachForm((form) => mapValues(all, (each) => each[form]))
    }
    return { name: 'map', schema: { type: 'map', values: values.schema }, sample }
  }

  #branches(levels: number, outer: Kind[]): Kind[] {
    const branches: Kind[] = []
    for (let left = this.#c.oneOf([1, 1, 2, 3, 6]); left > 0 || branches.length === 0; left--) {
      const definedCount = this.#defined.length
      const kind = this.#kind(levels, outer)
      if ([...branches.map(({ name }) => name), 'union', 'null'].includes(kind.name))
        this.#defined.length = definedCount
      else branches.push(kind)
    }
    // The others keep their order, since one may use a type that another defines.
    return this.#c.chance(3) ? branches : branches.toSpliced(this.#c.below(branches.length + 1), 0, NULL)
  }

  #union(branches: Kind[]): Kind {
    const isWrapped = branches.filter((each) => each !== NULL).length > 1
    const sample: Kind['sample'] = (depth, isDefault) => {
      const branch = isDefault ? branches[0]! : this.#c.oneOf(branches)
      const inner = branch.sample(depth, isDefault)
      const wraps = (form: keyof Sample) => branch !== NULL && (form === 'oracle' || (isWrapped && form !== 'literal'))
      return inEachForm((form) => (wraps(form) ? { [branch.name]: inner[form] } : inner[form]))
    }
    return { name: 'union', schema: branches.map(({ schema }) => schema), sample }
  }
}

function inEachForm(make: (form: keyof Sample) => unknown): Sample {
  return Object.fromEntries(FORMS.map((form) => [form, make(form)])) as Record<keyof Sample, unknown>
}
