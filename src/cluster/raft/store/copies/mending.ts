// Repairs the files of the metadata log from their copies (copying-disk.ts), and the copies from their originals.
//
// Apache Kafka and earlier releases keep no copies, so one may be stale. It is believed only where it is intact for
// longer than its original. The disk here is the plain one. A file is mended by a new file and a rename, so nothing may
// be written, truncated or removed meanwhile.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../../base/lib/env.ts'
import { isPresent, readSpareFile, replaceFile, replaceSmallFile } from '../../../../base/lib/files.ts'
import { join } from '../../../../base/lib/paths.ts'
import { isWithoutRoom } from '../../../../base/lib/patient-disk.ts'
import { readAround } from '../../../../base/lib/read-around.ts'
import { ifUnreadable } from '../../../../base/lib/unreadable.ts'
import { withFile } from '../../../../base/lib/with-file.ts'
import { CorruptLogError, scanSegment } from '../log-scan.ts'
import { SEGMENT_NAME, segmentsIn } from '../metadata-log.ts'
import { parseQuorumState, type StoredElection } from '../quorum-state.ts'
import { listSnapshots, snapshotId } from '../snapshot.ts'
import { COPY_SUFFIX, hasCopy } from './copying-disk.ts'

const QUORUM_STATE = 'quorum-state'
/** A file has this suffix until it replaces the damaged one. */
const MENDING = '.mending'
const PIECE_BYTES = 256 << 10

/** The part of a file that is intact. */
interface IntactPart {
  readonly bytes: number
  readonly endOffset: number
}

/** Resolves to the paths of the files that it has mended. */
export async function mendFromCopies(disk: Disk, directory: string, crc32c: Crc32c): Promise<string[]> {
  if (!(await disk.exists(directory))) return []
  const mended: string[] = []
  const statePath = join(directory, QUORUM_STATE)
  const { election, isMended } = await mendQuorumState(disk, statePath)
  if (isMended) mended.push(statePath)

  const copies = (await disk.list(directory)).filter((name) => name.endsWith(COPY_SUFFIX))
  const names = copies.map((name) => name.slice(0, -COPY_SUFFIX.length))
  // The snapshots come first, because they decide which segments are needed.
  for (const name of [
    ...names.filter((each) => snapshotId(each) !== null),
    ...names.filter((each) => SEGMENT_NAME.test(each)),
  ]) {
    const epochMax = snapshotId(name)?.epoch ?? election?.leaderEpoch ?? Number.POSITIVE_INFINITY
    if (await mendBatches(disk, directory, name, epochMax, crc32c)) mended.push(join(directory, name))
  }
  return mended
}

/** Makes each copy equal to its original, which recovery has accepted. A full disk does without. */
export async function renewCopies(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    const path = join(directory, name)
    const copy = path + COPY_SUFFIX
    const isOrphan = name.endsWith(COPY_SUFFIX) && !(await isPresent(disk, path.slice(0, -COPY_SUFFIX.length)))
    if (isOrphan || name.endsWith(MENDING)) await disk.remove(path)
    if (!hasCopy(path)) continue
    const size = await usableSize(disk, path)
    if (size < 0 || (await firstDifference(disk, path)) === null) continue
    try {
      await replaceFile(disk, copy, copy + MENDING, (file) => copyRange(disk, path, file, 0, size))
    } catch (error) {
      if (!isWithoutRoom(error)) throw error
      await disk.remove(copy + MENDING)
      await disk.remove(copy)
    }
  }
}

async function mendQuorumState(
  disk: Disk,
  path: string,
): Promise<{ election: StoredElection | null; isMended: boolean }> {
  const original = electionIn(path, await readSpareFile(disk, path))
  if (original !== null) return { election: original, isMended: false }
  const text = await readSpareFile(disk, path + COPY_SUFFIX)
  const election = electionIn(path, text)
  if (election !== null) await replaceSmallFile(disk, path, text!)
  return { election, isMended: election !== null }
}

function electionIn(path: string, text: string | null): StoredElection | null {
  try {
    return text === null ? null : parseQuorumState(path, text)
  } catch {
    return null
  }
}

/** Mends a segment or a snapshot. Its bytes after the copy's intact part stay, since the copy may be short. */
async function mendBatches(
  disk: Disk,
  directory: string,
  name: string,
  epochMax: number,
  crc32c: Crc32c,
): Promise<boolean> {
  const path = join(directory, name)
  const from = await firstDifference(disk, path)
  if (from === null || (await usableSize(disk, path + COPY_SUFFIX, 'read')) < 0) return false

  const baseOffset = SEGMENT_NAME.test(name) ? Number.parseInt(name, 10) : 0
  const copy = await intactPartOf(disk, path + COPY_SUFFIX, baseOffset, epochMax, crc32c)
  const size = await usableSize(disk, path)
  if (size >= 0) {
    const original = await intactPartOf(disk, path, baseOffset, epochMax, crc32c)
    if (copy.bytes <= Math.max(from, original.bytes)) return false
    // An original that is intact to its end, and still differs, was written after the copy was left behind.
    if (original.bytes === size && from < size) return false
  } else if (await isPresent(disk, path)) {
    // The original does not open, which an operator may be able to change. It stays if it seems to have more.
    const sizes = [await disk.sizeOf(path).catch(ifUnreadable(0)), await disk.sizeOf(path + COPY_SUFFIX)]
    if (Math.max(...sizes) > copy.bytes) return false
  } else if (copy.bytes === 0 || !(await isNeeded(disk, directory, name, copy))) return false

  await replaceFile(disk, path, path + MENDING, async (file) => {
    await copyRange(disk, path + COPY_SUFFIX, file, 0, copy.bytes)
    if (size > copy.bytes) await copyRange(disk, path, file, copy.bytes, size)
  })
  return true
}

/** Resolves to -1 if the file is missing, or does not open as it has to: the log opens its segments for writing. */
async function usableSize(
  disk: Disk,
  path: string,
  mode: 'read' | 'write' = /\.log(\.copy)?$/.test(path) ? 'write' : 'read',
): Promise<number> {
  if (!(await isPresent(disk, path))) return -1
  return withFile(disk, path, (file) => file.size(), mode).catch(ifUnreadable(-1))
}

/** A file that a later snapshot has replaced was removed on purpose. */
async function isNeeded(disk: Disk, directory: string, name: string, copy: IntactPart): Promise<boolean> {
  const snapshotEnd = (await listSnapshots(disk, directory)).at(-1)?.endOffset ?? -1
  const snapshot = snapshotId(name)
  // The snapshot that ends at 0 is from the format step, and is never removed.
  if (snapshot !== null) return snapshot.endOffset > snapshotEnd || snapshot.endOffset === 0
  const [first] = await segmentsIn(disk, directory)
  return copy.endOffset > snapshotEnd || (first !== undefined && first.baseOffset < Number.parseInt(name, 10))
}

async function intactPartOf(
  disk: Disk,
  path: string,
  baseOffset: number,
  epochMax: number,
  crc32c: Crc32c,
): Promise<IntactPart> {
  const state = { nextOffset: baseOffset, lastEpoch: 0, epochMax }
  const bytes = await withFile(disk, path, (file) => scanSegment(file, state, crc32c, () => undefined)).catch(
    (error) => {
      if (error instanceof CorruptLogError) return error.position
      throw error
    },
  )
  return { bytes, endOffset: state.nextOffset }
}

/** Resolves to null if the file and its copy are equal. */
async function firstDifference(disk: Disk, path: string): Promise<number | null> {
  const sizes = [await usableSize(disk, path), await usableSize(disk, path + COPY_SUFFIX)]
  const common = Math.min(...sizes)
  if (common < 0) return Math.max(...sizes) > 0 || (await isPresent(disk, path + COPY_SUFFIX)) ? 0 : null
  const ours = Buffer.alloc(Math.min(PIECE_BYTES, common))
  const theirs = Buffer.alloc(ours.length)
  return withFile(disk, path, (file) =>
    withFile(disk, path + COPY_SUFFIX, async (copy) => {
      for (let position = 0; position < common; position += PIECE_BYTES) {
        const piece = ours.subarray(0, common - position)
        await readAround(file, piece, position)
        await readAround(copy, theirs.subarray(0, piece.length), position)
        if (!piece.equals(theirs.subarray(0, piece.length)))
          return position + piece.findIndex((byte, i) => byte !== theirs[i])
      }
      return sizes[0] === sizes[1] ? null : common
    }),
  )
}

/** A bad block of the source becomes bytes that no checksum accepts. */
function copyRange(disk: Disk, sourcePath: string, target: DiskFile, from: number, to: number): Promise<void> {
  const piece = new Uint8Array(Math.min(PIECE_BYTES, to - from))
  return withFile(disk, sourcePath, async (source) => {
    for (let position = from; position < to; position += PIECE_BYTES) {
      const read = await readAround(source, piece.subarray(0, to - position), position)
      await target.write(piece.subarray(0, read), position)
    }
  })
}
