// Bytes as the command and the console show them.

/** A key, value or header, possibly truncated. */
export interface ShownBytes {
  /** The full length. */
  readonly bytes: number
  /** The first characters, if the bytes are text. */
  readonly text?: string
  /** The first bytes, if they are not text. */
  readonly hex?: string
}
