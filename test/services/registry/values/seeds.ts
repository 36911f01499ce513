// Runs a property for each seed, and makes the choices that the generators of all formats need.
import { Random } from '../../../kit/random.ts'

const SEEDS = Number(process.env.SCHEMA_SEEDS ?? 0)
const TEXTS = ['', 'a', 'café', '日本語', '🫖', '\0"\\\n\u2028', '\u007f\u0080\u07ff\u0800\uffff', 'NaN', '12', 'null']
/** A decoder may drop a byte order mark, and an object may take a key for its prototype. */
const TRAPS = ['\ufeffmarked', '__proto__']
/** A length takes another byte at 64 in Avro and at 128 in Protobuf, and a character may take up to four. */
const LENGTHS = [15, 21, 22, 31, 32, 42, 43, 63, 64, 127, 128, 300]

export class Choices extends Random {
  /** The result has `min` to `max` items. */
  list<Item>(min: number, max: number, make: (index: number) => Item): Item[] {
    return Array.from({ length: min + this.below(max - min + 1) }, (_, index) => make(index))
  }

  shuffled<Item>(items: readonly Item[]): Item[] {
    const left = [...items]
    return items.map(() => left.splice(this.below(left.length), 1)[0]!)
  }

  /** The result has `min` to `max` of the items, in any order. */
  some<Item>(min: number, max: number, items: readonly Item[]): Item[] {
    return this.shuffled(items).slice(0, min + this.below(max - min + 1))
  }

  /** Half of the results lie beside a power of two, where an encoding changes its length or a number ends. */
  integer(bits: number, isSigned = true): bigint {
    const power = 1n << BigInt(this.oneOf([0, 6, 7, 14, 28, 31, 32, 52, 53, bits - 1, this.below(bits)]))
    const any = (BigInt(this.below(2 ** 32)) << 32n) | BigInt(this.below(2 ** 32))
    const size = this.chance(2) ? power + BigInt(this.below(3) - 1) : any >> BigInt(this.below(64))
    return (isSigned ? BigInt.asIntN : BigInt.asUintN)(bits, this.chance(2) ? size : -size)
  }

  text(): string {
    if (!this.chance(5)) return this.oneOf([...TEXTS, ...TRAPS])
    return this.oneOf(['x', 'é', '語', '🫖']).repeat(this.chance(40) ? 17_000 : this.oneOf(LENGTHS))
  }

  bytes(length = this.chance(9) ? this.oneOf(LENGTHS) : this.below(5)): Buffer {
    return Buffer.from(Array.from({ length }, () => this.below(256)))
  }
}

type Property = (choices: Choices, note: (text: string) => void, seed: number) => void

/** A failure names its seed, and what the property has noted by then. */
export function forSeeds(count: number, property: Property): void {
  for (let seed = 1; seed <= Math.max(count, SEEDS); seed++) {
    let noted = ''
    const note = (text: string) => {
      noted = text
    }
    try {
      property(new Choices(seed), note, seed)
    } catch (error) {
      if (error instanceof Error) error.message = `seed ${seed}: ${error.message}\n${noted.slice(0, 4000)}`
      throw error
    }
  }
}
