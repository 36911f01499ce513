// Partitions that metadata does not have, in all log directories, from the start that finds them to the end of their day: see
// storage/disk/stray-directories.ts.
//
// Thread: control. In order: `settle` before any log is opened; `requireOwnMetadata` if journals have more of them; `keep` when
// every shard has its first checkpoint, so that no journal has.

import type { Env } from '../../lib/env.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { Log } from '../../observe/log.ts'
import { removeDirectory } from '../../storage/disk/renamed-directories.ts'
import {
  beginDay,
  bytesIn,
  listStrays,
  STRAYS_KEPT_MS,
  type StrayDirectory,
  settleStrays,
} from '../../storage/disk/stray-directories.ts'
import { directoryOfPartition } from '../../storage/routes.ts'
import type { DataDirectories } from './data-directories.ts'

/** None goes sooner after a start: whoever reads of them then can still act. */
const LOOKED_AT_EVERY_MS = 3_600_000
const NAMED_MAX = 20

const ADVICE =
  'metadata does not have these partitions, and nothing says that they were deleted: is the metadata log an older copy? They are ' +
  'kept until then. To have them back, stop the broker and put the later copy of __cluster_metadata-0 in its place; or move ' +
  'them elsewhere to keep them longer'

export interface StraysOptions {
  readonly env: Env
  readonly directories: DataDirectories
  readonly image: MetadataImage
  /** Topics whose deletion metadata has. */
  readonly deletedTopics: ReadonlySet<Uuid>
  readonly log: Log
}

export class Strays {
  readonly #options: StraysOptions
  #isClosed = false
  /** Paths of those whose day began in this run. The clock may have been wrong then, as it often is after a boot. */
  readonly #begun = new Set<string>()

  constructor(options: StraysOptions) {
    this.#options = options
  }

  /** Removes leftovers of deleted topics, sets aside partitions that metadata lacks, and puts back those that it has again. */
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
        onUnknown: (directory) => this.requireOwnMetadata(`${directory} is`),
      })
    })
    if (removed > 0) log.info({ directories: removed }, 'what was left of deleted topics is removed')
  }

  /** Metadata that has never heard of this broker is not what its partitions are judged by. */
  requireOwnMetadata(what: string): void {
    const { image, directories } = this.#options
    if (image.brokers.get(directories.metadata.nodeId) !== undefined) return
    throw new Error(`${what} of a topic that metadata does not have, nor has it this broker: is its log lost?`)
  }

  /** Says what is kept, and has it go when its day is over. */
  async keep(): Promise<void> {
    const { env, directories, deletedTopics, log } = this.#options
    let areThere = false
    await directories.each(async ({ path: directory }) => {
      const kept: StrayDirectory[] = []
      for (const stray of await listStrays(env.disk, directory)) {
        if (stray.sinceMs !== null) kept.push(stray)
        else if (deletedTopics.has(stray.topicId)) await removeDirectory(env.disk, stray.path, stray.topicId)
        else {
          kept.push(await beginDay(env.disk, stray, env.clock.wallMs(), (count) => env.random.bytes(count)))
          this.#begun.add(kept.at(-1)!.path)
        }
      }
      if (kept.length === 0) return
      areThere = true
      let bytes = 0
      for (const stray of kept) bytes += await bytesIn(env.disk, stray)
      const lastMs = Math.max(...kept.slice(-NAMED_MAX).map(({ sinceMs }) => sinceMs! + STRAYS_KEPT_MS))
      const until = new Date(Math.max(lastMs, env.clock.wallMs() + LOOKED_AT_EVERY_MS)).toISOString()
      const names = kept.slice(0, NAMED_MAX).map(({ path }) => path.slice(directory.length + 1))
      log.warn({ directory, partitions: kept.length, bytes, until, names }, ADVICE)
    })
    if (areThere) this.#removeInTime().catch((error) => log.warn({ err: error }, 'strays could not be removed'))
  }

  close(): void {
    this.#isClosed = true
  }

  async #removeInTime(): Promise<void> {
    const { env, directories, log } = this.#options
    for (let left = 1, sleptMs = 0; left > 0; ) {
      await env.clock.sleep(LOOKED_AT_EVERY_MS)
      if (this.#isClosed) return
      left = 0
      sleptMs += LOOKED_AT_EVERY_MS
      await directories.each(async ({ path: directory }) => {
        for (const { path, topicId, sinceMs } of await listStrays(env.disk, directory)) {
          const isYoung = this.#begun.has(path) && sleptMs < STRAYS_KEPT_MS
          if (isYoung || sinceMs === null || sinceMs + STRAYS_KEPT_MS > env.clock.wallMs()) left++
          else {
            await removeDirectory(env.disk, path, topicId)
            log.info({ path }, 'a partition that metadata does not have was kept for a day, and is removed')
          }
        }
      })
    }
  }
}
