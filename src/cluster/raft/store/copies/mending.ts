// Repairs the files of the metadata log from their copies (copying-disk.ts), and the copies from their originals.
//
// Apache Kafka and earlier releases keep no copies, so one may be stale. It is believed only where it is intact for
// longer than its original. The disk here is the plain one. Nothing may be truncated or removed meanwhile.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import type { Disk } from '../../../../base/lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../../../base/lib/files.ts'
import { join } from '../../../../base/lib/paths.ts'
import { isWithoutRoom } from '../../../../base/lib/patient-disk.ts'
import { readAround } from '../../../../base/lib/read-around.ts'
import { withFile } from '../../../../base/lib/with-file.ts'
import { CorruptLogError, scanSegment } from '../log-scan.ts'
import { SEGMENT_NAME, segmentsIn } from '../metadata-log.ts'
import { parseQuorumState, type StoredElection } from '../quorum-state.ts'
import { listSnapshots, snapshotId } from '../snapshot.ts'
import { COPY_SUFFIX, hasCopy } from './copying-disk.ts'

const QUORUM_STATE = 'quorum-state'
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
    if (name.endsWith(COPY_SUFFIX) && !(await disk.exists(path.slice(0, -COPY_SUFFIX.length)))) await disk.remove(path)
    if (!hasCopy(path)) continue
    const from = await firstDifference(disk, path)
    if (from === null) continue
    const size = await disk.sizeOf(path)
    try {
      await copyRange(disk, path, path + COPY_SUFFIX, from, size, true)
    } catch (error) {
      if (!isWithoutRoom(error)) throw error
      await disk.remove(path + COPY_SUFFIX)
    }
  }
}

async function mendQuorumState(
  disk: Disk,
  path: string,
): Promise<{ election: StoredElection | null; isMended: boolean }> {
  const original = electionIn(path, await readSmallFile(disk, path))
  if (original !== null) return { election: original, isMended: false }
  const text = await readSmallFile(disk, path + COPY_SUFFIX)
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
  if (from === null) return false

  const baseOffset = SEGMENT_NAME.test(name) ? Number.parseInt(name, 10) : 0
  const copy = await intactPartOf(disk, path + COPY_SUFFIX, baseOffset, epochMax, crc32c)
  const size = await disk.sizeOf(path)
  const original = size < 0 ? null : await intactPartOf(disk, path, baseOffset, epochMax, crc32c)
  if (copy.bytes <= Math.max(from, original?.bytes ?? 0)) return false
  // An original that is intact to its end, and still differs, was written after the copy was left behind.
  if (original?.bytes === size && from < size) return false
  if (original === null && !(await isNeeded(disk, directory, name, copy))) return false

  await copyRange(disk, path + COPY_SUFFIX, path, from, copy.bytes, false)
  await disk.syncDirectory(directory)
  return true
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
  const sizes = [await disk.sizeOf(path), await disk.sizeOf(path + COPY_SUFFIX)]
  const common = Math.min(...sizes)
  if (common < 0) return Math.max(...sizes) > 0 ? 0 : null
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

function copyRange(
  disk: Disk,
  fromPath: string,
  toPath: string,
  from: number,
  to: number,
  isEnd: boolean,
): Promise<void> {
  const piece = new Uint8Array(PIECE_BYTES)
  return withFile(disk, fromPath, (source) =>
    withFile(
      disk,
      toPath,
      async (target) => {
        if (isEnd) await target.truncate(from)
        // A bad block can only be overwritten as a whole, so the copying begins with a whole piece.
        for (let position = from - (from % PIECE_BYTES); position < to; position += PIECE_BYTES) {
          await target.write(piece.subarray(0, await source.read(piece.subarray(0, to - position), position)), position)
        }
        await target.sync()
      },
      'write',
    ),
  )
}
