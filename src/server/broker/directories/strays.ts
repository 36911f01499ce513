// Handles stray partitions, which are on disk but not in the metadata, in all log directories: from the start that
// finds them until they are removed a day later. See storage/shard-storage/disk/stray-directories.ts.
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
const ADVICE =
  'the metadata does not have these partitions, and records no deletion of them: is the metadata log an older copy? They are ' +
  'kept until the time in `until`. To restore them, stop the broker and put the newer copy of __cluster_metadata-0 in place; or move ' +
  'them elsewhere to keep them longer. If their replicas were moved to other brokers while this one was down, nothing is to be done. ' +
  'A moved replica of a tiered topic is also kept if it has records that the tier has lost: see docs/tiered-storage.md'

export interface StraysOptions {
  readonly env: Env
  readonly time: Pick<NodeTime, 'stampMs' | 'expiryMs'>
  readonly directories: DataDirectories
  readonly image: MetadataImage
  /** The topics whose deletion the metadata records. */
  readonly deletedTopics: ReadonlySet<Uuid>
  /** Resolves to the reason why a stray that begins at an offset must stay beyond its day, or to null. */
  readonly whyNeeded?: ((stray: StrayDirectory, firstOffset: number) => Promise<string | null>) | undefined
  readonly log: Log
}

export class Strays {
  readonly #options: StraysOptions
  #isClosed = false
  /** The paths of the strays that this run found. The clock may have been wrong then, as it often is after a boot. */
  readonly #foundInThisRun = new Set<string>()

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

  /** Logs the strays that are kept, and schedules their removal after a day. */
  async keep(): Promise<void> {
    const { env, time, directories, deletedTopics, log } = this.#options
    let hasStrays = false
    await directories.each(async ({ path: directory }) => {
      const kept: StrayDirectory[] = []
      for (const stray of await listStrays(env.disk, directory)) {
        if (stray.sinceMs !== null) kept.push(stray)
        else if (deletedTopics.has(stray.topicId)) await removeDirectory(env.disk, stray.path, stray.topicId)
        else {
          kept.push(await markComplete(env.disk, stray, time.stampMs(), (count) => env.random.bytes(count)))
          this.#foundInThisRun.add(kept.at(-1)!.path)
        }
      }
      const leftovers = (await env.disk.list(directory)).filter(isDeletedName).slice(0, NAMED_MAX)
      if (leftovers.length > 0) log.warn({ directory, names: leftovers }, LEFTOVERS)
      if (kept.length === 0) return
      hasStrays = true
      let bytes = 0
      for (const stray of kept) bytes += await bytesIn(env.disk, stray)
      const lastMs = Math.max(...kept.slice(-NAMED_MAX).map(({ sinceMs }) => sinceMs! + STRAYS_KEPT_MS))
      const until = new Date(Math.max(lastMs, time.expiryMs() + CHECK_INTERVAL_MS)).toISOString()
      const names = kept.slice(0, NAMED_MAX).map(({ path }) => path.slice(directory.length + 1))
      log.warn({ directory, partitions: kept.length, bytes, until, names }, ADVICE)
    })
    if (hasStrays) this.#removeInTime().catch((error) => log.warn({ err: error }, 'strays could not be removed'))
  }

  close(): void {
    this.#isClosed = true
  }

  async #removeInTime(): Promise<void> {
    const { env, time, directories, log } = this.#options
    for (let left = 1, sleptMs = 0; left > 0;) {
      await env.clock.sleep(CHECK_INTERVAL_MS)
      if (this.#isClosed) return
      left = 0
      sleptMs += CHECK_INTERVAL_MS
      await directories.each(async ({ path: directory }) => {
        for (const stray of await listStrays(env.disk, directory)) {
          const { path, topicId, sinceMs } = stray
          const isYoung = this.#foundInThisRun.has(path) && sleptMs < STRAYS_KEPT_MS
          const isDue = !isYoung && sinceMs !== null && sinceMs + STRAYS_KEPT_MS <= time.expiryMs()
          if (!isDue || (await this.#isNeeded(stray))) left++
          else {
            await removeDirectory(env.disk, path, topicId)
            log.info({ path }, 'a stray partition, which the metadata does not have, was kept for a day and is removed')
          }
        }
      })
    }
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
