// The options that every part of interfaces.ts takes.

export interface PartOptions {
  readonly seed: number
  readonly samples: number
  /** Only the rows whose names match are measured. */
  readonly rows: RegExp
  /** This is another built checkout. */
  readonly before: string | null
  readonly directory: string
  readonly isSmall: boolean
}
