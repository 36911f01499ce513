// Handles stray partitions, which are on disk but not in the metadata, in all log directories: from the start that
// finds them until they are removed. See storage/shard-storage/disk/stray-directories.ts.
//
// Invariant: a stray is removed only if the metadata has shown that its topic was deleted, or that its replica has left
// this node. Metadata that merely lacks it may be an older copy, and the stray may have the only copy of its records.
//
// Thread: control.
// Order: `settle` before any log is opened, `requireKnownBroker` if the journals hold more strays, `keep` when every
//        shard has its first checkpoint, so that no journal holds any.

import type { Env } from '../../../base/lib/env.ts'
import type { NodeTime } from '../../../base/lib/node-time.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { isDeletedName, removeDirectory } from '../../../storage/shard-storage/disk/renamed-directories.ts'
import {
  bytesIn,
  firstOffsetIn,
  listStrays,
  markComplete,
  NEVER_MS,
  STRAYS_KEPT_MS,
  type StrayDirectory,
  settleStrays,
} from '../../../storage/shard-storage/disk/stray-directories.ts'
import { directoryOfPartition } from '../../../storage/shard-storage/routes.ts'
import type { DataDirectories } from './data-directories.ts'

/** No stray is removed sooner than this after a start, so that an operator who reads the warning can still act. */
const CHECK_INTERVAL_MS = 3_600_000
const NAMED_MAX = 20

const LEFTOVERS = 'the files of these deleted partitions cannot be removed: remove them by hand'
const DEPARTED =
  'these replicas were moved away or deleted while this broker was down, and are removed at the time in `until`. ' +
  'A moved replica of a tiered topic stays longer if it has records that the tier has lost: see docs/tiered-storage.md'
const UNEXPLAINED =
  'the metadata does not have these partitions here, and records neither a move nor a deletion: is the metadata log ' +
  'an older copy? They stay until you remove them. To restore them, stop the broker and put the newer copy of ' +
  '__cluster_metadata-0 in place'

export interface StraysOptions {
  readonly env: Env
  readonly time: Pick<NodeTime, 'stampMs' | 'expiryMs'>
  readonly directories: DataDirectories
  readonly image: MetadataImage
  /** The topics whose deletion the metadata records. */
  readonly deletedTopics: ReadonlySet<Uuid>
  /** Returns whether the node's own copy of the metadata gave it the partition before this start. */
  wasReplica(topicId: Uuid, partition: number): boolean
  /** Resolves to the reason why a stray that begins at an offset must stay beyond its day, or to null. */
  readonly whyNeeded?: ((stray: StrayDirectory, firstOffset: number) => Promise<string | null>) | undefined
  readonly log: Log
}

export class Strays {
  readonly #options: StraysOptions
  #isClosed = false
  /** The paths of the strays that this run found. The clock may have been wrong then, as it often is after a boot. */
  readonly #foundInThisRun = new Set<string>()
  /** By log directory, these strays have no day. */
  readonly #staying = new Map<string, readonly StrayDirectory[]>()
  /** The metadata had these of their topics at the start, so one that it lacks later has been deleted. */
  readonly #topicsOfStaying = new Set<Uuid>()

  constructor(options: StraysOptions) {
    this.#options = options
  }

  /**
   * Removes leftovers of deleted topics, sets aside partitions that metadata lacks, and puts back those that it has
   * again.
   */
  async settle(): Promise<void> {
    const { env, directories, image, deletedTopics, log } = this.#options
    const { topics } = image
    const { nodeId } = directories.metadata
    let removed = 0
    await directories.each(async ({ path }, number) => {
      removed += await settleStrays(env.disk, path, {
        has: (topic, partition) => topics.byName(topic)?.partitions[partition]?.replicas.includes(nodeId) === true,
        pathOf: (topicId, partition) => {
          const topic = topics.byId(topicId)
          const state = topic?.partitions[partition]
          if (state === undefined) return null
          const isHere = directoryOfPartition(state, nodeId, directories.ids, directories.isAlone) === number
          return isHere ? `${path}/${topic!.name}-${partition}` : null
        },
        isDeleted: (topicId) => deletedTopics.has(topicId),
        onUnknown: (directory) => this.requireKnownBroker(`${directory} is`),
      })
    })
    if (removed > 0) log.info({ directories: removed }, 'the leftovers of deleted topics are removed')
  }

  /** Throws if the metadata does not know this broker: such metadata cannot prove that a partition is a stray. */
  requireKnownBroker(what: string): void {
    const { image, directories } = this.#options
    if (image.brokers.get(directories.metadata.nodeId) !== undefined) return
    throw new Error(
      `${what} of a topic that is not in the metadata, and neither is this broker: is the metadata log lost?`,
    )
  }

  /** Decides which strays stay, logs them, and schedules the removal of the others. */
  async keep(): Promise<void> {
    const { env, time, directories, image, deletedTopics, log } = this.#options
    let hasWork = false
    await directories.each(async ({ path: directory }) => {
      const kept: StrayDirectory[] = []
      for (const stray of await listStrays(env.disk, directory)) {
        if (deletedTopics.has(stray.topicId)) await removeDirectory(env.disk, stray.path, stray.topicId)
        else kept.push(await this.#withItsDay(stray))
      }
      const leftovers = (await env.disk.list(directory)).filter(isDeletedName).slice(0, NAMED_MAX)
      if (leftovers.length > 0) log.warn({ directory, names: leftovers }, LEFTOVERS)

      const departed = kept.filter(({ sinceMs }) => sinceMs !== NEVER_MS)
      if (departed.length > 0) {
        const lastMs = Math.max(...departed.slice(-NAMED_MAX).map(({ sinceMs }) => sinceMs! + STRAYS_KEPT_MS))
        const until = new Date(Math.max(lastMs, time.expiryMs() + CHECK_INTERVAL_MS)).toISOString()
        log.warn({ ...(await this.#describe(directory, departed)), until }, DEPARTED)
      }
      const staying = kept.filter(({ sinceMs }) => sinceMs === NEVER_MS)
      if (staying.length > 0) {
        log.warn(await this.#describe(directory, staying), UNEXPLAINED)
        this.#staying.set(directory, staying)
      }
      for (const { topicId } of staying) if (image.topics.byId(topicId)) this.#topicsOfStaying.add(topicId)
      hasWork ||= departed.length + this.#topicsOfStaying.size > 0
    })
    if (hasWork) this.#removeInTime().catch((error) => log.warn({ err: error }, 'strays could not be removed'))
  }

  /** Resolves to a line for each log directory whose strays still wait for an operator. */
  async warnings(): Promise<string[]> {
    const lines: string[] = []
    for (const [directory, found] of this.#staying) {
      const names = new Set(await this.#options.env.disk.list(directory).catch(() => []))
      const left = found.map(({ path }) => path.slice(directory.length + 1)).filter((name) => names.has(name))
      if (left.length === 0) continue
      lines.push(
        `${directory} has ${left.length} stray partitions whose records may be nowhere else, such as ${left[0]}. ` +
          'Recover or remove them: see "Restore only the metadata log" in docs/backup.md',
      )
    }
    return lines
  }

  close(): void {
    this.#isClosed = true
  }

  /** Resolves to the stray under a name that says whether it has a day. */
  async #withItsDay(stray: StrayDirectory): Promise<StrayDirectory> {
    const { env, time, image, wasReplica } = this.#options
    const { topicId, partition, sinceMs } = stray
    const hasLeft = wasReplica(topicId, partition)
    // An earlier release gave every stray a day, so a day counts only while the metadata has the partition.
    const isExplained = hasLeft || image.topics.byId(topicId)?.partitions[partition] !== undefined
    if (sinceMs === NEVER_MS || (sinceMs !== null && isExplained)) return stray

    const dayMs = hasLeft ? time.stampMs() : NEVER_MS
    const complete = await markComplete(env.disk, stray, dayMs, (count) => env.random.bytes(count))
    this.#foundInThisRun.add(complete.path)
    return complete
  }

  async #describe(directory: string, strays: readonly StrayDirectory[]) {
    let bytes = 0
    for (const stray of strays) bytes += await bytesIn(this.#options.env.disk, stray)
    const names = strays.slice(0, NAMED_MAX).map(({ path }) => path.slice(directory.length + 1))
    return { directory, partitions: strays.length, bytes, names }
  }

  async #removeInTime(): Promise<void> {
    const { env, directories, log } = this.#options
    for (let left = 1, sleptMs = 0; left > 0;) {
      await env.clock.sleep(CHECK_INTERVAL_MS)
      if (this.#isClosed) return
      left = 0
      sleptMs += CHECK_INTERVAL_MS
      await directories.each(async ({ path: directory }) => {
        for (const stray of await listStrays(env.disk, directory)) {
          const { path, topicId, sinceMs } = stray
          if (sinceMs === NEVER_MS && !this.#topicsOfStaying.has(topicId)) continue
          if (!this.#isDue(stray, sleptMs) || (await this.#isNeeded(stray))) left++
          else {
            await removeDirectory(env.disk, path, topicId)
            log.info({ path }, 'a stray partition is removed, because it was moved away or deleted')
          }
        }
      })
    }
  }

  #isDue({ path, topicId, sinceMs }: StrayDirectory, sleptMs: number): boolean {
    const { time, image } = this.#options
    if (sinceMs === NEVER_MS) return image.topics.byId(topicId) === undefined
    const isYoung = this.#foundInThisRun.has(path) && sleptMs < STRAYS_KEPT_MS
    return !isYoung && sinceMs !== null && sinceMs + STRAYS_KEPT_MS <= time.expiryMs()
  }

  async #isNeeded(stray: StrayDirectory): Promise<boolean> {
    const { env, whyNeeded, log } = this.#options
    const reason = await whyNeeded?.(stray, await firstOffsetIn(env.disk, stray)).catch(
      ({ message }: Error) => `a stray is kept until its tier can be checked: ${message}`,
    )
    if (reason) log.warn({ path: stray.path }, reason)
    return Boolean(reason)
  }
}
