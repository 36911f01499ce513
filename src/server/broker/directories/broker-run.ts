// One run of a broker on its log directories: what it learns about earlier runs, and what it leaves for the next.
//
// Owner: the control thread.
// Order: `announce` before the broker registers, `begin` before a log is opened, `recovered` when all logs are fsynced,
//        `end` after a clean shutdown.
import type { Settings } from '../../../base/config/settings.ts'
import { bootId } from '../../../base/lib/boot-id.ts'
import type { Clock, Env } from '../../../base/lib/env.ts'
import { randomUuid, type Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { PartitionOffset } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import { type LastRun, UNKNOWN_RUN } from '../../../storage/shard-storage/recovery/last-run.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import type { DataDirectories } from './data-directories.ts'
import { RunRecordKeeper } from './run-record.ts'

export class BrokerRun {
  readonly incarnationId: Uuid
  /** The previous run, and what it may have lost. Known after `announce`. */
  last: LastRun = UNKNOWN_RUN
  readonly #settings: Pick<Settings, 'node.id' | 'given'>
  readonly #directories: DataDirectories
  readonly #log: Log
  readonly #clock: Clock
  /** The incarnation that was registered before this run, or null if there was none. */
  #predecessor: Uuid | null = null
  /** Null before `announce`, and after `end`. */
  #record: RunRecordKeeper | null = null
  /** The difference between the wall clock and the monotonic clock at `announce`. */
  #clockDistanceMs = 0

  constructor(env: Env, settings: Pick<Settings, 'node.id' | 'given'>, directories: DataDirectories, log: Log) {
    this.incarnationId = randomUuid((count) => env.random.bytes(count))
    this.#settings = settings
    this.#directories = directories
    this.#log = log
    this.#clock = env.clock
  }

  async announce(): Promise<void> {
    const machine = bootId()
    this.#clockDistanceMs = this.#clock.wallMs() - this.#clock.nowMs()
    this.last = await this.#directories.lastRun(machine, this.#clock.wallMs())
    const { isAlone } = this.#directories
    if (!isAlone) await this.#directories.announceRun(this.incarnationId)
    const first = this.#directories.all[0]!
    this.#record = new RunRecordKeeper({
      settings: this.#settings,
      incarnationId: this.incarnationId,
      bootId: machine,
      unsyncedTopics: this.last.unsyncedTopics,
      lossMs: this.last.lossMs,
      isAlone,
      store: (record) => this.#directories.recordRun(record),
      onFailure: (error) => this.#directories.lose(first, error),
    })
  }

  /**
   * `last.lossMs`, adjusted for steps of the wall clock. That clock is often set soon after a boot, while the node
   * waits for its cluster.
   */
  get lossMs(): number {
    const stepMs = this.#clock.wallMs() - this.#clock.nowMs() - this.#clockDistanceMs
    return this.last.lossMs < 0 ? this.last.lossMs : Math.max(0, this.last.lossMs + stepMs)
  }

  /** Called after the image has applied each batch. This run's registration may arrive at any time until `begin`. */
  onMetadata(image: MetadataImage, records: readonly AnyMetadataRecord[] = []): void {
    const registered = image.brokers.get(this.#directories.metadata.nodeId)?.incarnationId
    if (registered !== undefined && registered !== this.incarnationId) this.#predecessor = registered
    this.#record?.onMetadata(image, records)
  }

  /** Resolves to the recovery points of another broker that ran on these directories before, if there was one. */
  async begin(image: MetadataImage): Promise<readonly PartitionOffset[]> {
    const recoveryPoints = await this.#directories.beginRun(this.#predecessor, this.incarnationId)
    await this.#record?.begin(image)
    if (recoveryPoints !== null) this.#log.info('another broker has run here: its logs are read from end to end')
    return recoveryPoints ?? []
  }

  /** A log forgets a loss that is accepted. So this comes first, or half of a transaction could commit later. */
  async noteLoss(): Promise<void> {
    await this.#record?.noteLoss(this.#clock.wallMs())
  }

  async recovered(image: MetadataImage): Promise<void> {
    await this.#record?.recovered(image)
  }

  /**
   * Resolves when no write of this run is in flight, whatever its result, so that the next run has the files to itself.
   */
  async abandon(): Promise<void> {
    const record = this.#record
    this.#record = null
    await record?.settled().catch(() => undefined)
  }

  /**
   * Records the clean shutdown. If all acknowledged records are in segments, Apache Kafka can take over the
   * directories.
   */
  async end(closed: readonly ClosedLogs[], brokerEpoch: number): Promise<void> {
    const record = this.#record
    this.#record = null
    await record?.settled()
    const partitions = closed.reduce((sum, { logsLeft }) => sum + logsLeft, 0)
    if (partitions > 0) {
      this.#log.warn(
        { partitions },
        'the records of some partitions stay in the journals, for a quick shutdown: the next start of millrace finds them, but ' +
          'Apache Kafka would not. With millrace.stop.drains.max=-1 a shutdown leaves none',
      )
      await this.#directories.endRunWithJournals(brokerEpoch)
      return
    }
    await this.#directories.endRun(brokerEpoch, closed)
  }
}
