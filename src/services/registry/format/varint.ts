// Zigzag varints, as Avro's numbers and Protobuf's message positions have them. Pure.
import { invalid } from './schema.ts'

export function varint(value: bigint | number): Buffer {
  const bytes: number[] = []
  let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  return Buffer.of(...bytes, Number(rest))
}

export class Input {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get left(): number {
    return this.#bytes.length - this.#at
  }

  take(count: number): Buffer {
    if (count < 0 || count > this.left) invalid('the record ends too early')
    this.#at += count
    return this.#bytes.subarray(this.#at - count, this.#at)
  }

  long(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#at++] ?? invalid('the record ends too early')
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return (value >> 1n) ^ -(value & 1n)
    }
    return invalid('a number has more than 64 bits')
  }

  count(): number {
    return Number(this.long())
  }
}
