// Bytes whose ranges are read by position. Pure. Hot: a view of a range costs more than copying a short one.

/**
 * Node makes its own views of a Buffer with this class. `Buffer.from` and `subarray` get there only after they have
 * sorted out their arguments, which would be paid for each key and value.
 */
const BufferView = (Buffer as unknown as Record<symbol, unknown>)[Symbol.species] as new (
  buffer: ArrayBufferLike,
  byteOffset: number,
  length: number,
) => Buffer

export class ByteSource {
  readonly bytes: Buffer
  readonly view: DataView
  readonly length: number
  /** A view's own getters for these two are slow. */
  readonly #memory: ArrayBufferLike
  readonly #byteOffset: number

  static ofText(text: string): ByteSource {
    return new ByteSource(Buffer.from(text))
  }

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.bytes = new BufferView(buffer, byteOffset, length)
    this.view = new DataView(buffer, byteOffset, length)
    this.length = length
    this.#memory = buffer
    this.#byteOffset = byteOffset
  }

  /** The result shares the memory. */
  range(at: number, length: number): Buffer {
    return new BufferView(this.#memory, this.#byteOffset + at, length)
  }

  /** Works like `range`. The length -1 stands for null, as in a record. */
  rangeOrNull(at: number, length: number): Buffer | null {
    return length < 0 ? null : this.range(at, length)
  }
}
