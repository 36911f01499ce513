// Recovers the metadata from disk: the last vote, the latest snapshot, and the log after it.
//
// The control thread runs it at the start, and so do commands that inspect a stopped node.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import { type EvictFile, settleFile } from '../../../base/lib/settle-file.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { batchBaseOffset } from '../../../base/wire/record-batch.ts'
import type { MetadataBatch } from '../../metadata/image.ts'
import type { MetadataSnapshot } from '../../metadata/snapshot-difference.ts'
import type { VoterSet } from '../machine/log-outline.ts'
import type { Voter } from '../machine/replicas.ts'
import { BOOTSTRAP_CHECKPOINT, readFormatSnapshot } from './bootstrap-checkpoint.ts'
import { finishTaking } from './fetched-snapshot.ts'
import { MetadataLog, metadataDirectory } from './metadata-log.ts'
import { hasPastVote } from './past-vote.ts'
import { readQuorumState, type StoredElection } from './quorum-state.ts'
import { MetadataDecoder } from './record-codec.ts'
import { readLatestSnapshot } from './snapshot.ts'

/** This empty file beside the log says that the node has run without other controllers by its settings. */
export const SINGLE_NODE = 'single-node'

export interface MetadataRecoveryOptions {
  readonly disk: Disk
  readonly logDirectory: string
  readonly crc32c: Crc32c
  readonly segmentBytesMax?: number
  /** The batches may have `repeats`. */
  readonly isFolded?: boolean
}

export interface FoundBatch {
  readonly baseOffset: number
  readonly batch: MetadataBatch
}

export interface RecoveredMetadata {
  /** The stored election state; null on a new node. */
  readonly persisted: StoredElection | null
  readonly log: MetadataLog
  /** The latest snapshot; null if there is none with records. */
  readonly snapshot: MetadataSnapshot | null
  /** The batches after the snapshot, in offset order. They may be uncommitted. */
  readonly batches: readonly FoundBatch[]
  /** The ids of the quorum's voters; null if nothing names them. */
  readonly voterIds: readonly number[] | null
  /** The voters that the snapshot or the format step names; null in a static quorum. */
  readonly firstVoters: readonly Voter[] | null
  /** The directory was formatted with voters, so the quorum was never static. */
  readonly isFormattedWithVoters: boolean
  /** The voter sets that the log after the snapshot names. */
  readonly voterSets: readonly VoterSet[]
  /** An operator gave the directory its cluster id. Otherwise a start made one up. */
  readonly isFormatted: boolean
  /** A formatted directory has the file `SINGLE_NODE`. */
  readonly isMarkedSingle: boolean
  /** The node was a voter in a set that a snapshot may have dropped. */
  readonly hadVote: boolean
}

/** Says whether the log or a snapshot names the voters. The settings are then ignored. */
export function namesVoters({ firstVoters, voterSets }: RecoveredMetadata): boolean {
  return firstVoters !== null || voterSets.length > 0
}

/** Settles the newest segment, the only one whose last fsync may have failed. A start calls this before it recovers. */
export async function settleMetadataLog(disk: Disk, logDirectory: string, evictFile: EvictFile): Promise<void> {
  const directory = metadataDirectory(logDirectory)
  const names = (await disk.exists(directory)) ? await disk.list(directory) : []
  const newest = names.findLast((name) => /^\d{20}\.log$/.test(name))
  if (newest === undefined) return
  // A segment that does not open is mended from its copy, or stops recovery.
  await withFile(disk, join(directory, newest), (file) => settleFile(file, evictFile)).catch(ifUnreadable(undefined))
}

export async function recoverMetadata(options: MetadataRecoveryOptions): Promise<RecoveredMetadata> {
  const { disk, logDirectory, crc32c } = options
  const directory = metadataDirectory(logDirectory)
  await finishTaking(disk, directory)
  const persisted = await readQuorumState(disk, join(directory, 'quorum-state'))
  const decoder = new MetadataDecoder()
  const snapshot = await readLatestSnapshot(disk, directory, crc32c, decoder)
  const firstVoters = decoder.voterSets.splice(0).at(-1)?.voters ?? null
  const { records, voters: formattedVoters } = await readFormatSnapshot(disk, logDirectory, crc32c)
  const isFormatted = records.length > 0 || (await isPresent(disk, join(logDirectory, BOOTSTRAP_CHECKPOINT)))
  const isMarkedSingle = isFormatted && (await isPresent(disk, join(directory, SINGLE_NODE)))
  const batches: FoundBatch[] = []
  const log = await MetadataLog.open(
    {
      ...options,
      epochMax: persisted?.leaderEpoch ?? Number.POSITIVE_INFINITY,
      replayFrom: snapshot === null ? 0 : snapshot.offset + 1,
    },
    (bytes, view, at) =>
      batches.push({ baseOffset: batchBaseOffset(view, at), batch: decoder.decode(bytes, view, at, options.isFolded) }),
  )
  const voterIds = persisted?.voterIds ?? decoder.voterIds
  const { voterSets } = decoder
  return {
    persisted,
    log,
    snapshot,
    batches,
    voterIds,
    firstVoters,
    isFormattedWithVoters: formattedVoters !== null,
    voterSets,
    isFormatted,
    isMarkedSingle,
    hadVote: snapshot !== null && (await hasPastVote(disk, directory)),
  }
}
