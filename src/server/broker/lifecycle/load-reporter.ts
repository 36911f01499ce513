// Gathers what this broker's heartbeats tell the balancer: its disks, the partitions that it leads or copies, the peers
// that it reaches, and a slow one.
//
// Owner: the control thread. A heartbeat never waits for a shard or a disk: it takes the last report, and starts the
// next.
//
// A new report calls every shard, and visits the open logs there. So a broker with many logs makes fewer reports, and
// an idle one hardly any. Every heartbeat still has the disks looked at, and one that fills causes a report at once.

import { CORDONED } from '../../../base/config/cordoned-directories.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { COUNTER, type TotalCounters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { LoadReport, ReportedDisk } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { dynamicSetting } from '../../../cluster/metadata/topic-defaults.ts'
import { joinTraffic, type ShardTraffic } from '../../shard/reports/led-traffic.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { DiskUsage } from './disk-usage.ts'
import { LedPartitions } from './led-partitions.ts'
import type { LinkWatch } from './link-watch.ts'

// The times below were chosen, not measured.

/** News sends heartbeats more often than their interval, and those take the last report. */
const INTERVAL_MS_MIN = 1000
/** This keeps the share of the shards' time that the reports take the same, however many logs are open. */
const INTERVAL_MS_PER_LOG = 0.2
/** Retention, compaction and the tier change the sizes of logs without any traffic. */
const IDLE_INTERVAL_MS = 30_000
/** A shard repeats its finding every few rounds, for as long as it holds. */
const SUSPICION_ROUNDS = 10

export interface LoadReporterOptions {
  readonly clock: Clock
  readonly settings: Settings
  readonly image: MetadataImage
  readonly directories: DataDirectories
  readonly peers: Pick<LinkWatch, 'reachedIds' | 'unreachedIds'>
  readonly log: Log
  /** Resolves to a report for each shard. */
  readonly ledTraffic: () => Promise<ShardTraffic[]>
  /** Returns a number that grows whenever a log of this broker is written or read. */
  readonly trafficBytes: () => number
  /** See `FeatureService.missingSources`. */
  readonly missingSources: () => string[]
  /** Lets the disks relieve each other, and resolves to them as they will be then. */
  readonly relieveDisks: (measured: readonly ReportedDisk[]) => Promise<ReportedDisk[]>
}

/** The report's fields that need no shard. */
type Surroundings = Pick<LoadReport, 'reachedBrokers' | 'unreachedBrokers' | 'missingSources'>

interface Measurement {
  readonly atMs: number
  readonly offset: number
  readonly trafficBytes: number
  /** This is the text of the surroundings, which is only compared. */
  readonly surroundings: string
  /** Neither traffic nor a change of the metadata has come between the measurement before and this one. */
  readonly wasIdle: boolean
}

export class LoadReporter {
  readonly #options: LoadReporterOptions
  readonly #disks: DiskUsage
  readonly #ledPartitions: LedPartitions
  #report: LoadReport | null = null
  #last: Measurement | null = null
  #intervalMs = INTERVAL_MS_MIN
  #checkedMs = Number.NEGATIVE_INFINITY
  /** The traffic of the next report has all come after this time. */
  #countedSinceMs = 0
  #isChecking = false
  #suspect = { id: NO_BROKER, untilMs: 0 }

  constructor(options: LoadReporterOptions) {
    const { image, settings, directories } = options
    this.#options = options
    this.#disks = new DiskUsage(directories, settings['millrace.journal.bytes'])
    this.#ledPartitions = new LedPartitions(image, settings['node.id'])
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
    return directories.cordonedIds(dynamicSetting(image.configs, settings, CORDONED))
  }

  /**
   * Returns the last report, which is the same object until there is a new one. The shards must be open, and have the
   * metadata up to `offset`.
   */
  loads(offset: number): LoadReport[] {
    const { clock, image, settings, log } = this.#options
    if (balanceSettings(image, settings).mode === 'off') {
      this.#report = null
      this.#last = null
    } else if (!this.#isChecking && clock.nowMs() - this.#checkedMs >= INTERVAL_MS_MIN) {
      this.#isChecking = true
      this.#checkedMs = clock.nowMs()
      void this.#reportIfDue(offset)
        .catch((error) => log.debug({ err: error }, 'the load could not be measured'))
        .then(() => (this.#isChecking = false))
    }
    return this.#report === null ? [] : [this.#report]
  }

  async #reportIfDue(offset: number): Promise<void> {
    const { clock, peers, missingSources } = this.#options
    const last = this.#last
    const atMs = clock.nowMs()
    const trafficBytes = this.#options.trafficBytes()
    const surroundings = {
      reachedBrokers: peers.reachedIds,
      unreachedBrokers: peers.unreachedIds,
      missingSources: missingSources(),
    }
    const isIdle = last?.offset === offset && last.trafficBytes === trafficBytes
    const next = { atMs, offset, trafficBytes, surroundings: JSON.stringify(surroundings), wasIdle: isIdle }

    // An idle broker makes one more report, which says that its traffic has ended, and covers its newest leaderships.
    const intervalMs = isIdle && last.wasIdle ? Math.max(this.#intervalMs, IDLE_INTERVAL_MS) : this.#intervalMs
    const isDue = last?.surroundings !== next.surroundings || atMs - last.atMs >= intervalMs
    if (isDue || (await this.#disks.hasChanged())) await this.#measure(next, surroundings)
    else if (isIdle && last.wasIdle) this.#countedSinceMs = atMs
  }

  async #measure(measurement: Measurement, surroundings: Surroundings): Promise<void> {
    const { atMs, offset } = measurement
    const before = this.#last
    const seconds = before === null ? Number.POSITIVE_INFINITY : (atMs - this.#countedSinceMs) / 1000
    this.#last = measurement
    this.#countedSinceMs = atMs

    const shards = await this.#options.ledTraffic()
    const logCount = shards.reduce((sum, each) => sum + each.logCount, 0)
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, INTERVAL_MS_PER_LOG * logCount)

    const { listed, rest, copies } = joinTraffic(shards)
    const meansOf = ({ sizeBytes, evictableBytes, inBytes, outBytes }: typeof rest, count: number) => ({
      sizeBytes: Math.round(sizeBytes / count),
      evictableBytes: Math.round(evictableBytes / count),
      inRate: Math.round(inBytes / seconds / count),
      outRate: Math.round(outBytes / seconds / count),
    })
    this.#report = {
      fromOffset: before?.offset ?? -1,
      toOffset: offset,
      ...meansOf(rest, Math.max(1, this.#ledPartitions.count - listed.length)),
      ...surroundings,
      copies,
      partitions: listed.map((each) => ({ topicId: each.topicId, partition: each.partition, ...meansOf(each, 1) })),
      disks: await this.#options.relieveDisks(await this.#disks.measure(shards, atMs)),
    }
  }
}

/** Followers and coordinators do not count their batches as appended, but those pass the journal or go around it. */
export function trafficBytesOf(totals: TotalCounters): number {
  const { appendedBytes, journalBytes, directBytes, fetchedMemoryBytes, fetchedFileBytes } = COUNTER
  const counters = [appendedBytes, journalBytes, directBytes, fetchedMemoryBytes, fetchedFileBytes]
  return counters.reduce((sum, counter) => sum + totals.get(counter), 0)
}
