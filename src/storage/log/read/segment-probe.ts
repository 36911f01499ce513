// Tells from a segment file's size and first batch whether it is the file that the log expects. A start does that for
// every segment, and trusts the rest of the file. The scrubber reads it all.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import { BATCH_HEADER_BYTES, batchBaseOffset, batchBytes, batchCrc } from '../../../base/wire/record-batch.ts'
import type { Segment } from '../segment/segment.ts'
import { hasRightCrc } from './segment-scan.ts'

/**
 * `foreign` is a file that begins with another intact batch than the segment does, as one of another topic would.
 * `corrupt` says only that its first batch is.
 */
export type FileState = 'plausible' | 'corrupt' | 'foreign' | 'unopenable' | 'missing'

export interface ProbedFile {
  readonly state: FileState
  /** What is wrong with it, in words for the operator; '' if it is plausible. */
  readonly fault: string
  /** It is -1 for a file that could not be opened. */
  readonly size: number
  /** See `Segment`. */
  readonly fingerprint: number | null
}

export type Expected = Pick<Segment, 'path' | 'baseOffset' | 'fingerprint'>

export async function probeSegment(disk: Disk, expected: Expected, crc32c: Crc32c): Promise<ProbedFile> {
  const { fingerprint } = expected
  try {
    const file = await disk.open(expected.path, 'read')
    return await probeFile(file, expected, crc32c).finally(() => file.close())
  } catch (error) {
    if (!isUnreadable(error)) throw error
    if (error.code === 'ENOENT') return { state: 'missing', fault: 'the file is missing', size: -1, fingerprint }
    return { state: 'unopenable', fault: `the file cannot be opened: ${error.code}`, size: -1, fingerprint }
  }
}

/** Whether nothing in the file can be taken for this segment's records. */
export function isUnusable({ state }: ProbedFile): boolean {
  return state === 'foreign' || state === 'unopenable' || state === 'missing'
}

async function probeFile(file: DiskFile, { baseOffset, fingerprint }: Expected, crc32c: Crc32c): Promise<ProbedFile> {
  const size = await file.size()
  const plausible = { state: 'plausible', fault: '', size, fingerprint } as const
  const header = new Uint8Array(BATCH_HEADER_BYTES)
  try {
    if ((await file.read(header, 0)) < BATCH_HEADER_BYTES) return plausible
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return { ...plausible, state: 'corrupt', fault: `the file cannot be read: ${error.code}` }
  }

  const view = new DataView(header.buffer)
  const crc = batchCrc(view, 0) | 0
  if (crc === fingerprint) return plausible
  const length = batchBytes(view, 0)
  const isIntact =
    length >= BATCH_HEADER_BYTES && length <= size && (await hasRightCrc(file, { from: 0, to: length }, crc, crc32c))
  if (fingerprint === null) {
    return isIntact && batchBaseOffset(view, 0) === baseOffset ? { ...plausible, fingerprint: crc } : plausible
  }
  if (!isIntact) return { ...plausible, state: 'corrupt', fault: 'its first batch is corrupt' }
  return { ...plausible, state: 'foreign', fault: 'the file has other records than the segment had' }
}
