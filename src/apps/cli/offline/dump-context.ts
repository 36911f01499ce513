// Types and helpers for the commands that read the files of a stopped node.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'

/** The fields of one output line. */
export type Row = Readonly<Record<string, unknown>>

export interface DumpContext {
  readonly disk: Disk
  readonly crc32c: Crc32c
  readonly withRecords: boolean
  readonly emit: (row: Row) => void
}

/** No longer batch is read or decompressed, so a corrupt length cannot exhaust memory. */
export const LONGEST_BATCH_BYTES = 256 << 20
