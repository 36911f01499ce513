// The LZ77 steps that Snappy and LZ4 share: a block is a sequence of literals, and of copies of earlier output. Pure.

export const MATCH_BYTES_MIN = 4
/** Both formats have copies whose distance takes two bytes. */
const DISTANCE_MAX = 0xffff
const HASH_BITS = 13
/** Knuth's multiplicative hash. */
const HASH_FACTOR = 0x9e3779b1
/** LZ4 requires that the last match begins this far before the end, and that the last five bytes are literals. */
const LAST_MATCH_BYTES = 12
const LAST_LITERAL_BYTES = 5

/** Gets the literals from `from` up to `to`, and the copy after them. The last call has a copy of length 0. */
export type OnSequence = (from: number, to: number, distance: number, length: number) => void

/** Takes the first match that a table of recent positions has, as the fast modes of both libraries do. */
export function forEachSequence(input: Uint8Array, onSequence: OnSequence): void {
  const view = new DataView(input.buffer, input.byteOffset, input.length)
  const positions = new Int32Array(1 << HASH_BITS).fill(-1)
  let literalsFrom = 0
  for (let at = 0; at + LAST_MATCH_BYTES < input.length;) {
    const word = view.getInt32(at)
    const hash = Math.imul(word, HASH_FACTOR) >>> (32 - HASH_BITS)
    const earlier = positions[hash]!
    positions[hash] = at
    if (earlier < 0 || at - earlier > DISTANCE_MAX || view.getInt32(earlier) !== word) {
      at++
      continue
    }
    let length = MATCH_BYTES_MIN
    while (at + length < input.length - LAST_LITERAL_BYTES && input[earlier + length] === input[at + length]) length++
    onSequence(literalsFrom, at, at - earlier, length)
    at += length
    literalsFrom = at
  }
  onSequence(literalsFrom, input.length, 0, 0)
}

/** Decodes one untrusted block. Each method throws if the block does not fit its own length, or that of the output. */
export class BlockDecoder {
  readonly #input: Uint8Array
  readonly #output: Uint8Array
  #position: number
  #length = 0

  constructor(input: Uint8Array, position: number, outputMax: number) {
    this.#input = input
    this.#position = position
    this.#output = new Uint8Array(outputMax)
  }

  get isAtEnd(): boolean {
    return this.#position === this.#input.length
  }

  get output(): Uint8Array {
    return this.#output.subarray(0, this.#length)
  }

  /** Reads a little-endian integer. */
  number(bytes: number): number {
    this.#requireInput(bytes)
    let value = 0
    for (let i = 0; i < bytes; i++) value += this.#input[this.#position++]! * 256 ** i
    return value
  }

  literals(length: number): void {
    this.#requireInput(length)
    this.#requireRoom(length)
    this.#output.set(this.#input.subarray(this.#position, this.#position + length), this.#length)
    this.#position += length
    this.#length += length
  }

  /** A copy may overlap its own output, which repeats the bytes. */
  copy(distance: number, length: number): void {
    if (distance === 0 || distance > this.#length) throw new Error('a copy begins before the block')
    this.#requireRoom(length)
    const output = this.#output
    const end = this.#length + length
    for (let at = this.#length; at < end; at++) output[at] = output[at - distance]!
    this.#length = end
  }

  #requireInput(length: number): void {
    if (length > this.#input.length - this.#position) throw new Error('a block is truncated')
  }

  #requireRoom(length: number): void {
    if (length > this.#output.length - this.#length) throw new Error('the output is too small')
  }
}
