// Bytes as the command and the console show them.

/** A key, value or header, possibly truncated. */
export interface ShownBytes {
  /** The full length. */
  readonly bytes: number
  /** The first characters, if the bytes are text. */
  readonly text?: string
  /** The first bytes, if they are not text. */
  readonly hex?: string
  /** The schema that the bytes name. Without a problem, `text` and `bytes` are those of the decoded JSON. */
  readonly schema?: { readonly id: number | string; readonly problem?: string }
  /** The length in the log, if the bytes were decoded. */
  readonly storedBytes?: number
}
