// Keeps the evidence for partitions that a start could not open, so that a later start can recover them whole.
//
// A run overwrites the checkpoints and journals of the last, which may have the only copy of such a partition's newest
// records. So they are copied first:
//
//   millrace.held.<run>/millrace-shard-*        the copies
//   millrace.held.<run>/<topic id>.<partition>  an empty file for each partition that needs them, made last
//
// Thread: control. `holdEvidence` comes before the first checkpoint of a run, and `releaseEvidence` between that and
// its first journal write. Recovery only reads.
//
// Invariant: an offline partition has no row and no journal entry. So one that has a row needs no held evidence.
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../../../base/model/partition-map.ts'
import type { PartitionKey } from '../../journal/checkpoint-part.ts'

const HELD = /^millrace\.held\.(\d+)$/
const MARK = /^([\w-]{22})\.(\d+)$/
/** The files of the shards, and the small ones that describe a run. No partition's directory has such a name. */
const EVIDENCE = /^millrace(-shard-\d+\.(manifest|(checkpoint|journal)-\d+)|\.[a-z.-]+)$/
const JOURNAL = /\.journal-\d+$/
const PIECE_BYTES = 1 << 20

export interface OfflinePartition extends PartitionKey {
  /** The directory that holds its evidence; null if that is still the last run's. */
  readonly heldIn: string | null
  /** Its run has ended with a clean shutdown that left nothing in the journals. */
  readonly isDrained: boolean
}

export interface HeldEvidence {
  readonly path: string
  readonly partitions: readonly PartitionKey[]
}

/** The newest comes first. */
async function listHeld(disk: Disk, directory: string): Promise<HeldEvidence[]> {
  const runOf = (name: string) => Number(HELD.exec(name)?.[1])
  const names = (await disk.list(directory)).filter((name) => HELD.test(name)).sort((a, b) => runOf(b) - runOf(a))
  const held: HeldEvidence[] = []
  for (const name of names) {
    const path = `${directory}/${name}`
    const marks = (await disk.list(path)).map((each) => MARK.exec(each)).filter((mark) => mark !== null)
    held.push({
      path,
      partitions: marks.map(([, topicId, partition]) => ({ topicId: topicId!, partition: Number(partition) })),
    })
  }
  return held
}

/** Resolves to the held evidence that a start uses, given the rows of the last run. */
export async function neededEvidence(
  disk: Disk,
  directory: string,
  rows: ReadonlyPartitionMap<unknown>,
): Promise<HeldEvidence[]> {
  const taken = new PartitionMap<true>()
  const needed: HeldEvidence[] = []
  for (const { path, partitions: all } of await listHeld(disk, directory)) {
    const partitions = all.filter(
      ({ topicId, partition }) => !rows.get(topicId, partition) && !taken.get(topicId, partition),
    )
    for (const { topicId, partition } of partitions) taken.set(topicId, partition, true)
    if (partitions.length > 0) needed.push({ path, partitions })
  }
  return needed
}

export async function holdEvidence(
  disk: Disk,
  directory: string,
  runEpoch: number,
  offline: readonly OfflinePartition[],
): Promise<void> {
  const partitions = offline.filter(({ heldIn }) => heldIn === null)
  if (partitions.length === 0) return
  const path = pathOf(directory, runEpoch)
  await disk.makeDirectory(path)
  const needsJournals = partitions.some(({ isDrained }) => !isDrained)
  for (const name of await disk.list(directory)) {
    if (!EVIDENCE.test(name) || (JOURNAL.test(name) && !needsJournals)) continue
    // The later start does without a file that this one could not open.
    const source = await disk.open(`${directory}/${name}`, 'read').catch(ifUnreadable(null))
    if (source === null) continue
    await withFile(disk, `${path}/${name}`, (target) => copy(source, target), 'write').finally(() => source.close())
  }
  await disk.syncDirectory(path)

  for (const each of partitions) await withFile(disk, markOf(path, each), async () => undefined, 'write')
  await disk.syncDirectory(path)
  await disk.syncDirectory(directory)
}

/** Removes what is held for partitions that this start has opened, or that are no longer here. */
export async function releaseEvidence(
  disk: Disk,
  directory: string,
  runEpoch: number,
  offline: readonly OfflinePartition[],
): Promise<void> {
  const needed = new Set(offline.map((each) => markOf(each.heldIn ?? pathOf(directory, runEpoch), each)))
  for (const { path, partitions } of await listHeld(disk, directory)) {
    const released = partitions.map((each) => markOf(path, each)).filter((mark) => !needed.has(mark))
    for (const mark of released) await disk.remove(mark)
    if (released.length > 0) await disk.syncDirectory(path)
    if (released.length === partitions.length) await disk.remove(path)
  }
}

function pathOf(directory: string, runEpoch: number): string {
  return `${directory}/millrace.held.${runEpoch}`
}

function markOf(path: string, { topicId, partition }: PartitionKey): string {
  return `${path}/${topicId}.${partition}`
}

async function copy(source: DiskFile, target: DiskFile): Promise<void> {
  const piece = new Uint8Array(PIECE_BYTES)
  const size = await source.size()
  for (let position = 0; position < size; position += PIECE_BYTES) {
    const read = await readAround(source, piece.subarray(0, size - position), position)
    await target.write(piece.subarray(0, read), position)
  }
  await target.sync()
}
