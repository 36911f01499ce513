// A whole shard of broker 1 has a replica of one partition. The test is the controller, the clock, and brokers 2 and 3.
import { onTestFinished } from 'vitest'
import type { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { MetadataRecord, PartitionRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import type { FetchCall } from '../../../src/server/api/01-fetch.ts'
import { FetchPart } from '../../../src/server/api/fetch-part.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { LOG_END } from '../../../src/storage/log/read/commit-limit.ts'
import type { PartitionRoute } from '../../../src/storage/shard-storage/routes.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { brokerRecord, configRecord, partitionRecord, topicRecord } from '../metadata/records.ts'
import { FakeDisk } from '../raft/fake-disk.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
export const LAG_MS = 30_000

export const epochOf = (brokerId: number) => 10 + brokerId

export class Play {
  readonly node: SmallNode
  #offset = 10

  constructor(partition: Partial<PartitionRecord>, inSyncMin: number) {
    const records = [
      ...[1, 2, 3].map((id) => brokerRecord(id)),
      topicRecord('t', 1),
      configRecord('t', 'min.insync.replicas', `${inSyncMin}`),
      partitionRecord(1, 0, { replicas: [1, 2, 3], isr: [1, 2, 3], ...partition }),
    ]
    this.node = new SmallNode(new FakeDisk(), 1, 1, JOURNAL_BYTES, { offset: this.#offset, epoch: 1, records })
  }

  static async start(partition: Partial<PartitionRecord> = {}, inSyncMin = 1): Promise<Play> {
    const play = new Play(partition, inSyncMin)
    onTestFinished(() => play.node.discard())
    await play.node.start()
    return play
  }

  get route(): PartitionRoute {
    return this.node.shards[0]!.routes.topicByName('t')!.partitions[0]!
  }

  get log(): PartitionLog {
    return this.node.logOf('t', 0)
  }

  apply(...records: MetadataRecord[]): void {
    this.node.shards[0]!.applyMetadata({ offset: ++this.#offset, epoch: 1, records })
  }

  /** Appends a record and has it fsynced. `acks` decides when the response comes. */
  async write(acks = 1): Promise<{ readonly error: () => number | null }> {
    let error: number | null = null
    const end = this.log.endOffset + 1
    this.node.append(0, 't', 0, batchOf(['x']), acks, 10 * LAG_MS).then((result) => {
      error = result.error
    })
    while (this.log.durableOffset < end) await this.node.tick()
    await this.node.tick()
    return { error: () => error }
  }

  /** Fetches at `offset` as a follower. Returns the ISR changes that are proposed to the controller. */
  fetch(replicaId: number, offset: number, replicaEpoch = epochOf(replicaId)): Promise<IsrChange[]> {
    this.read(replicaId, offset, { replicaEpoch })
    return this.proposals()
  }

  /** Returns the result of a follower's fetch, without its records. */
  read(
    replicaId: number,
    offset: number,
    { replicaEpoch = epochOf(replicaId), lastFetchedEpoch = -1 } = {},
  ): FetchPart {
    const { fetches } = this.node.shards[0]!.reading
    const call = { replicaId, request: { replicaState: { replicaEpoch } }, onRead: () => undefined }
    const part = new FetchPart(call as unknown as FetchCall)
    part.route = this.route
    part.fetchOffset = offset
    part.lastFetchedEpoch = lastFetchedEpoch
    part.isolation = LOG_END
    fetches.read(part, 1 << 20)
    fetches.release(part)
    return part
  }

  async proposals(): Promise<IsrChange[]> {
    await this.node.tick()
    return this.node.isrChanges.splice(0)
  }

  respond(
    change: IsrChange,
    error: ErrorCode,
    isr: readonly number[] = [],
    partitionEpoch = change.partitionEpoch + 1,
  ) {
    const { leaderEpoch } = change
    this.node.shards[0]!.replication!.isrChanges.onResponses([{ change, error, leaderEpoch, partitionEpoch, isr }])
  }
}
