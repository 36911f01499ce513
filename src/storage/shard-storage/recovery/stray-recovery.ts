// Saves the records that journals and checkpoints have for partitions which metadata does not know. They were
// acknowledged, so they are written to segments in stray directories (storage/shard-storage/disk/stray-directories.ts).
//
// Owner: the first shard of each log directory. It runs after all shards have recovered and before any writes a
// checkpoint. If the broker crashes before that, the next start finds the same records and reuses the same directories.
import { DiskError } from '../../../base/lib/env.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import { uuidToWords } from '../../../base/model/uuid.ts'
import { emptyLogAt } from '../../log/empty-log.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { PartitionLog } from '../../log/partition-log.ts'
import type { RecoveredLog } from '../../log/recovered-log.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { strayPath } from '../disk/renamed-directories.ts'
import { listStrays } from '../disk/stray-directories.ts'
import type { UnknownPartition } from '../unknown-partition.ts'
import { type Evidence, gatherEvidence, knownOf, NO_SURROUNDINGS } from './evidence.ts'
import { recoverLog } from './log-recovery.ts'
import { Replay } from './replay.ts'
import type { ShardRecoveryOptions } from './shard-recovery.ts'
import { trustedCheckpoints } from './trusted-checkpoints.ts'

export interface StrayRecoveryOptions extends ShardRecoveryOptions {
  readonly files: SegmentFiles
  /** Called if some of a partition's records could not be replayed, or added to its directory. */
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
  // The recovery of the known partitions has reported the state of these journals already.
  const replay = new Replay({ ...options, makeRoom, onTorn: async () => undefined }, checkpoints)
  const opener = new StrayOpener(options, await gatherEvidence(replay, NO_SURROUNDINGS))
  const firstOffsets = await replay.firstOffsets()
  await opener.findDirectories()
  for (const each of partitions) {
    const firstOffset = firstOffsets.get(each.topicId, each.partition)
    // Without a first offset, the segments already have everything.
    if (firstOffset !== undefined) logs.set(each.topicId, each.partition, await opener.open(each, firstOffset))
  }
  if (logs.isEmpty) return
  await replay.run((topicId, partition) => logs.get(topicId, partition) ?? null)
  await makeRoom()
  for (const log of logs.values()) {
    if (log.damage !== null) onIncomplete(new Error(`${log.identity.directory} lacks some of its records`))
    await drainer.discard(log)
    for (const segment of log.segments) await files.forget(segment)
  }
}

class StrayOpener {
  readonly #options: StrayRecoveryOptions
  readonly #evidence: Evidence
  /** The paths of strays that may be incomplete, by topic id and partition. */
  readonly #directories = new Map<string, string>()

  constructor(options: StrayRecoveryOptions, evidence: Evidence) {
    this.#options = options
    this.#evidence = evidence
  }

  async findDirectories(): Promise<void> {
    const { disk, directory } = this.#options
    for (const { path, topicId, partition, sinceMs } of await listStrays(disk, directory)) {
      if (sinceMs === null) this.#directories.set(`${topicId}:${partition}`, path)
    }
  }

  /** `firstOffset` is the first offset in the journals. A log that never had a segment starts there. */
  async open({ topicId, partition }: UnknownPartition, firstOffset: number): Promise<PartitionLog> {
    const { directory, manager, onIncomplete } = this.#options
    const config = { ...manager.configOf(''), durable: true }
    const words = uuidToWords(topicId)
    const found = this.#directories.get(`${topicId}:${partition}`)
    // Only metadata had the topic's name, so the directory is named by the id.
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
        // The directory stays as it is, and the journals' records go into a second one.
        onIncomplete(error as Error)
      }
    }
    return new PartitionLog(identityAt(made), words, config, emptyLogAt(identityAt(made), firstOffset), rolls)
  }

  #recover(identity: LogIdentity, config: PartitionLog['config']): Promise<RecoveredLog> {
    const { disk, native, nowMs } = this.#options
    // The topic may not have been durable, so the journal is not trusted to have its records.
    const known = knownOf(identity, { ...config, durable: false }, this.#evidence)
    return recoverLog({
      ...known,
      disk,
      // The topic may have been compacted, but never between its row and an intent or a reference.
      mayHaveGaps: known.syncedOffset === 0 && known.intendedOffset === 0,
      leaderEpoch: 0,
      evictFile: native.evictFile,
      crc32c: native.crc32c,
      nowMs,
    })
  }
}
