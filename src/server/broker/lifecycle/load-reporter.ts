// Gathers what this broker's heartbeats tell the balancer: its disks, the partitions that it leads or copies, the peers
// that it reaches, and a slow one.
//
// Owner: the control thread. A heartbeat never waits for a shard or a disk: it takes the last report, and starts the
// next.

import { isCordoned } from '../../../base/config/cordoned-directories.ts'
import { diskReserveBytes } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { statfs } from '../../../base/lib/node-files.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { LoadReport } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { FreedSpace } from '../../../cluster/balance/freed-space.ts'
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { dynamicSetting } from '../../../cluster/metadata/topic-defaults.ts'
import { joinTraffic, type LedTraffic } from '../../shard/reports/led-traffic.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { PeerReach } from './peer-reach.ts'

const INTERVAL_MS_MIN = 1000
/** A report visits every partition, so a large cluster makes fewer. */
const INTERVAL_MS_PER_PARTITION = 0.2
/** A shard repeats its finding every few rounds, for as long as it holds. */
const SUSPICION_ROUNDS = 10

export interface LoadReporterOptions {
  readonly clock: Clock
  readonly settings: Settings
  readonly image: MetadataImage
  readonly directories: DataDirectories
  readonly peers: PeerReach
  readonly log: Log
  /** Resolves to a report for each shard. */
  readonly ledTraffic: () => Promise<LedTraffic[]>
  /** Returns the sources of mirror topics that this broker's settings lack. */
  readonly missingSources: () => string[]
}

export class LoadReporter {
  readonly #options: LoadReporterOptions
  readonly #freed: readonly FreedSpace[]
  #report: LoadReport | null = null
  #last: { readonly atMs: number; readonly offset: number } | null = null
  #isMeasuring = false
  #suspect = { id: NO_BROKER, untilMs: 0 }

  constructor(options: LoadReporterOptions) {
    this.#options = options
    this.#freed = options.directories.all.map(() => new FreedSpace())
  }

  /** Returns whether that is news, which must not wait for the next heartbeat. */
  onSlowBroker(id: number): boolean {
    const { clock, image, settings } = this.#options
    const isNews = this.slowBroker === NO_BROKER
    this.#suspect = { id, untilMs: clock.nowMs() + SUSPICION_ROUNDS * balanceSettings(image, settings).slowMs }
    return isNews
  }

  get slowBroker(): number {
    return this.#options.clock.nowMs() < this.#suspect.untilMs ? this.#suspect.id : NO_BROKER
  }

  get cordonedLogDirs(): Uuid[] {
    const { image, settings, directories } = this.#options
    const cordoned = dynamicSetting(image.configs, settings, 'cordoned.log.dirs')
    return directories.all.flatMap(({ path, identity }) =>
      identity !== null && isCordoned(cordoned, path) ? identity.directoryId : [],
    )
  }

  /** The shards must be open, and have the metadata up to `offset`. */
  loads(offset: number): LoadReport[] {
    const { clock, image, settings, log } = this.#options
    const intervalMs = Math.max(INTERVAL_MS_MIN, INTERVAL_MS_PER_PARTITION * image.topics.partitionCount)
    if (balanceSettings(image, settings).mode === 'off') this.#report = this.#last = null
    else if (!this.#isMeasuring && (this.#last === null || clock.nowMs() - this.#last.atMs >= intervalMs)) {
      this.#isMeasuring = true
      void this.#measure(offset)
        .catch((error) => log.debug({ err: error }, 'the load could not be measured'))
        .then(() => (this.#isMeasuring = false))
    }
    return this.#report === null ? [] : [this.#report]
  }

  async #measure(offset: number): Promise<void> {
    const { clock, image, settings, peers, ledTraffic, missingSources } = this.#options
    const before = this.#last
    const atMs = clock.nowMs()
    this.#last = { atMs, offset }
    const reach = peers.survey()
    const shards = await ledTraffic()
    const { listed, rest, copies } = joinTraffic(shards)
    let restCount = -listed.length
    for (const { partitions } of image.topics.all())
      for (const { leader } of partitions) if (leader === settings['node.id']) restCount++
    const seconds = before === null ? Number.POSITIVE_INFINITY : (atMs - before.atMs) / 1000
    const meansOf = ({ sizeBytes, evictableBytes, inBytes, outBytes }: typeof rest, count: number) => ({
      sizeBytes: Math.round(sizeBytes / count),
      evictableBytes: Math.round(evictableBytes / count),
      inRate: Math.round(inBytes / seconds / count),
      outRate: Math.round(outBytes / seconds / count),
    })
    this.#report = {
      fromOffset: before?.offset ?? -1,
      toOffset: offset,
      ...meansOf(rest, Math.max(1, restCount)),
      ...reach,
      missingSources: missingSources(),
      copies,
      partitions: listed.map((each) => ({ topicId: each.topicId, partition: each.partition, ...meansOf(each, 1) })),
      disks: await this.#disks(shards, atMs),
    }
  }

  async #disks(shards: readonly LedTraffic[], nowMs: number): Promise<LoadReport['disks']> {
    const { directories, settings } = this.#options
    const reserveBytes = diskReserveBytes(settings['millrace.journal.bytes'], shards.length)
    const disks: LoadReport['disks'] = []
    for (const [i, directory] of directories.all.entries()) {
      if (directory.failure !== null) continue
      const id = directory.identity!.directoryId
      const { blocks, bfree, bavail, bsize } = await statfs(directory.path)
      const itsShards = shards.filter((_, shard) => directories.ofShard(shard) === directory)
      const logBytes = itsShards.reduce((sum, each) => sum + each.logBytes, 0)
      const evictableBytes = itsShards.reduce((sum, each) => sum + each.evictableBytes, 0)
      const occupiedBytes = this.#freed[i]!.measure((blocks - bfree) * bsize, logBytes, nowMs)
      const usedBytes = Math.max(0, occupiedBytes - evictableBytes)
      // A disk is full where it refuses records, so neither root's blocks nor the journals' reserve count.
      disks.push({ id, totalBytes: Math.max(1, (blocks - bfree + bavail) * bsize - reserveBytes), usedBytes })
    }
    return disks
  }
}
