// A few hundred neighbouring ranges of a stored state. While they are not in use they are packed into about six bytes
// each. Pure.
import { Reader } from '../../base/wire/reader.ts'
import { Writer } from '../../base/wire/writer.ts'
import type { StateBatch } from './contract.ts'

interface Packed {
  readonly bytes: Uint8Array
  readonly length: number
  readonly firstOffset: number
  readonly lastOffset: number
}

const reader = new Reader()
const writer = new Writer()

export class RangePage {
  #content: StateBatch[] | Packed

  constructor(content: StateBatch[] | Packed) {
    this.#content = content
  }

  get count(): number {
    return this.#content.length
  }

  get firstOffset(): number {
    return (Array.isArray(this.#content) ? this.#content[0]! : this.#content).firstOffset
  }

  get lastOffset(): number {
    return (Array.isArray(this.#content) ? this.#content.at(-1)! : this.#content).lastOffset
  }

  /** A packed page stays packed. */
  read(): readonly StateBatch[] {
    return Array.isArray(this.#content) ? this.#content : unpacked(this.#content)
  }

  /** The caller may change the result, until `pack`. */
  unpack(): StateBatch[] {
    if (!Array.isArray(this.#content)) this.#content = unpacked(this.#content)
    return this.#content
  }

  pack(): this {
    if (!Array.isArray(this.#content)) return this
    const { firstOffset, lastOffset, count: length } = this
    let end = firstOffset
    writer.rewind()
    for (const range of this.#content) {
      writer.writeVarlong(range.firstOffset - end)
      writer.writeVarlong(range.lastOffset - range.firstOffset)
      writer.writeInt8(range.deliveryState)
      writer.writeInt16(range.deliveryCount)
      writer.writeVarlong(range.retryAtMs)
      end = range.lastOffset
    }
    this.#content = { bytes: writer.written().slice(), length, firstOffset, lastOffset }
    return this
  }

  copy(): RangePage {
    return new RangePage(this.#content).pack()
  }
}

function unpacked({ bytes, length, firstOffset: start }: Packed): StateBatch[] {
  reader.reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, 0)
  const ranges: StateBatch[] = []
  for (let lastOffset = start; ranges.length < length;) {
    const firstOffset = lastOffset + reader.readVarlong()
    lastOffset = firstOffset + reader.readVarlong()
    const deliveryState = reader.readInt8()
    const deliveryCount = reader.readInt16()
    ranges.push({ firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs: reader.readVarlong() })
  }
  return ranges
}
