// Keeps the records that journals and checkpoints have of partitions which metadata does not know. They were acknowledged, so they go
// into segments, in directories that are set aside (storage/disk/stray-directories.ts).
//
// Owner: the first shard of each log directory, at a start that has found some; after all shards have recovered, and before any
// writes a checkpoint. A start that ends before that finds the same again, and goes over the same directories.
import { DamagedJournalError } from '../../journal/replay.ts'
import { DiskError } from '../../lib/env.ts'
import { emptyLogAt } from '../../log/empty-log.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { PartitionLog, type RecoveredLog } from '../../log/partition-log.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { PartitionMap } from '../../model/partition-map.ts'
import { uuidToWords } from '../../model/uuid.ts'
import { isBatchIntact } from '../../wire/record-batch.ts'
import { strayPath } from '../disk/renamed-directories.ts'
import { listStrays } from '../disk/stray-directories.ts'
import type { UnknownPartition } from '../unknown-partition.ts'
import { type ControlsByPartition, NO_CONTROLS } from '../write/journal-entries.ts'
import { recoverLog } from './log-recovery.ts'
import { Replay } from './replay.ts'
import { type Rows, rowsOf, type ShardRecoveryOptions, trustedCheckpoints } from './shard-recovery.ts'

export interface StrayRecoveryOptions extends ShardRecoveryOptions {
  readonly files: SegmentFiles
  /** Something of a partition could not be taken from the journals, or added to what its directory has. */
  readonly onIncomplete: (error: Error) => void
}

export async function recoverStrays(
  options: StrayRecoveryOptions,
  partitions: readonly UnknownPartition[],
): Promise<void> {
  const { disk, directory, native, drainer, files, onIncomplete } = options
  const logs = new PartitionMap<PartitionLog>()
  const makeRoom = () => drainer.drainAndSync(logs.values().filter(({ tail }) => tail !== null))
  const wanted = new Set(partitions.map(({ topicId, partition }) => `${topicId}:${partition}`))
  const checkpoints = await trustedCheckpoints(disk, directory, native, (topicId, partition) =>
    wanted.has(`${topicId}:${partition}`),
  )
  const replay = new Replay({ ...options, makeRoom })
  const firstOffsets = await replay.firstOffsets(checkpoints)
  const controls = await replay.controls(checkpoints)
  const rows = rowsOf(checkpoints)
  const opener = new StrayOpener(options, controls, rows)
  await opener.findDirectories()
  for (const each of partitions) {
    const firstOffset = firstOffsets.get(each.topicId, each.partition)
    // Then its segments have all there is.
    if (firstOffset !== undefined) logs.set(each.topicId, each.partition, await opener.open(each, firstOffset))
  }
  if (logs.isEmpty) return
  try {
    await replay.run(checkpoints, (topicId, partition) => logs.get(topicId, partition) ?? null)
  } catch (error) {
    // The shards have read the same journals: only strays lack something.
    if (!(error instanceof DamagedJournalError)) throw error
    onIncomplete(error)
  }
  await makeRoom()
  for (const log of logs.values()) {
    await drainer.discard(log)
    for (const segment of log.segments) await files.forget(segment)
  }
}

class StrayOpener {
  readonly #options: StrayRecoveryOptions
  readonly #controls: ControlsByPartition
  readonly #rows: Rows
  /** By topic id and partition, of those that may not be whole. */
  readonly #directories = new Map<string, string>()

  constructor(options: StrayRecoveryOptions, controls: ControlsByPartition, rows: Rows) {
    this.#options = options
    this.#controls = controls
    this.#rows = rows
  }

  async findDirectories(): Promise<void> {
    const { disk, directory } = this.#options
    for (const { path, topicId, partition, sinceMs } of await listStrays(disk, directory)) {
      if (sinceMs === null) this.#directories.set(`${topicId}:${partition}`, path)
    }
  }

  /** `firstOffset`: the first that the journals have, where a log begins of which no segment was ever written. */
  async open({ topicId, partition }: UnknownPartition, firstOffset: number): Promise<PartitionLog> {
    const { directory, manager, onIncomplete } = this.#options
    const config = { ...manager.configOf(''), durable: true }
    const words = uuidToWords(topicId)
    const found = this.#directories.get(`${topicId}:${partition}`)
    // Metadata had its name, which is in no other place.
    const made = strayPath(`${directory}/${topicId}-${partition}`, topicId)
    const identityAt = (path: string): LogIdentity => ({ topic: topicId, topicId, partition, directory: path })
    const rolls = { wallMs: this.#options.nowMs, chance: () => 0 }
    if (found !== undefined) {
      try {
        const identity = identityAt(found)
        const state = await this.#recover(identity, config)
        const hasRecords = state.segments.some(({ appendedBytes }) => appendedBytes > 0)
        const from = hasRecords || firstOffset <= state.endOffset ? state : emptyLogAt(identity, firstOffset)
        return new PartitionLog(identity, words, config, from, rolls)
      } catch (error) {
        if (error instanceof DiskError || found === made) throw error
        // It stays as it is, and what the journals have lies beside it.
        onIncomplete(error as Error)
      }
    }
    return new PartitionLog(identityAt(made), words, config, emptyLogAt(identityAt(made), firstOffset), rolls)
  }

  #recover(identity: LogIdentity, config: PartitionLog['config']): Promise<RecoveredLog> {
    const { disk, native, nowMs } = this.#options
    const controls = this.#controls.get(identity.topicId, identity.partition) ?? NO_CONTROLS
    return recoverLog({
      disk,
      identity,
      config,
      mayHaveGaps: true,
      leaderEpoch: 0,
      checkpointRow: this.#rows.get(identity.topicId, identity.partition),
      logStartOffset: controls.logStartOffset,
      cutOffset: controls.cutOffset,
      restartOffset: controls.restartOffset,
      syncedOffset: controls.syncedOffset,
      crc32c: native.crc32c,
      isBatchIntact: (bytes) => isBatchIntact(bytes, native.crc32c),
      nowMs,
    })
  }
}
