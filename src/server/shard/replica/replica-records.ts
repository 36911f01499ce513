// Sends the requests by which a replica repairs itself from the others, or questions its leader. It fetches as a
// consumer, which any replica serves (KIP-392).
//
// Owner: the shard.

import { isMarkedDamaged } from '../../../base/model/directory-ids.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { LOG_END_READER, NO_EPOCH } from '../../../base/model/ids.ts'
import { LATEST, LOG_END_TIMESTAMP, verifyMark } from '../../../base/model/offset-marks.ts'
import { FetchResponse, fetchApi, readFetchResponse, writeFetchRequest } from '../../../base/wire/generated/01-fetch.ts'
import { listOffsetsCodec } from '../../../base/wire/generated/02-list-offsets.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Peer, PeerRequests, Reach } from '../../../storage/upkeep/repair/repair-sources.ts'
import { type Brokers, inVersion } from '../inter-broker/broker-requests.ts'

/** The first version that names a topic by its id. */
const VERSION = 13
const codec = inVersion({ ...fetchApi, writeRequest: writeFetchRequest, readResponse: fetchedIn }, VERSION)
const BYTES_MAX = 1 << 20

export class ReplicaRecords implements PeerRequests {
  readonly #nodeId: number
  readonly #image: ImageView
  readonly #others: Brokers
  /** The logs whose last read an ACL has denied. */
  readonly #denied = new WeakSet<PartitionLog>()

  constructor(nodeId: number, image: ImageView, others: Brokers) {
    this.#nodeId = nodeId
    this.#image = image
    this.#others = others
  }

  peersOf({ identity }: PartitionLog): Peer[] {
    const partition = partitionOf(this.#image.topics.byId(identity.topicId), identity.partition)
    if (partition === undefined) return []
    const eligible = [...partition.isr, ...partition.eligibleLeaderReplicas]
    const isDamaged = (brokerId: number) => isMarkedDamaged(partition.directories[partition.replicas.indexOf(brokerId)])
    const rankOf = ({ isLeader, isInSync }: Peer) => Number(isLeader) + Number(isInSync)
    return partition.replicas
      .filter((brokerId) => brokerId !== this.#nodeId && this.#image.brokers.isAlive(brokerId))
      .map((brokerId) => ({
        brokerId,
        isLeader: brokerId === partition.leader,
        isInSync: partition.isr.includes(brokerId),
        isDamaged: isDamaged(brokerId),
        canLead: eligible.includes(brokerId) && !isDamaged(brokerId),
      }))
      .sort((a, b) => rankOf(b) - rankOf(a))
  }

  absentOf({ identity }: PartitionLog): number[] {
    const replicas = partitionOf(this.#image.topics.byId(identity.topicId), identity.partition)?.replicas ?? []
    return replicas.filter((brokerId) => brokerId !== this.#nodeId && !this.#image.brokers.isAlive(brokerId))
  }

  async endOffset(brokerId: number, log: PartitionLog): Promise<number | null> {
    const found = await this.#listOffset(brokerId, log, LOG_END_TIMESTAMP, NO_EPOCH)
    return found?.errorCode === ErrorCode.None && found.timestamp === LOG_END_TIMESTAMP ? found.offset : null
  }

  async read(brokerId: number, log: PartitionLog, offset: number, reach: Reach): Promise<Uint8Array | null> {
    const { identity } = log
    const request = fetchRequest(identity.topic, [[identity.partition, offset]], { maxBytes: BYTES_MAX })
    request.topics.at(0).topicId = identity.topicId
    if (reach === 'uncommitted') request.replicaId = LOG_END_READER
    const fetched = await this.#others.send(brokerId, codec, request)
    if (fetched === null) return null
    if (fetched.errorCode === ErrorCode.TopicAuthorizationFailed) this.#denied.add(log)
    else this.#denied.delete(log)
    return fetched.records
  }

  isDenied(log: PartitionLog): boolean {
    return this.#denied.has(log)
  }

  async verify(brokerId: number, log: PartitionLog, offset: number): Promise<number | null> {
    const mark = verifyMark(offset)
    const found = await this.#listOffset(brokerId, log, mark, NO_EPOCH)
    if (found?.errorCode === ErrorCode.None) return found.timestamp === mark ? found.offset : offset
    // Replication needs only ClusterAction, so it must not depend on this question.
    const isRefused =
      found?.errorCode === ErrorCode.UnsupportedVersion || found?.errorCode === ErrorCode.TopicAuthorizationFailed
    return isRefused ? offset : null
  }

  async leaderEndOffset(brokerId: number, log: PartitionLog): Promise<number | null> {
    const found = await this.#listOffset(brokerId, log, LATEST, log.partition.leaderEpoch)
    if (found?.errorCode === ErrorCode.TopicAuthorizationFailed) this.#denied.add(log)
    else if (found?.errorCode === ErrorCode.None) this.#denied.delete(log)
    return found?.errorCode === ErrorCode.None ? found.offset : null
  }

  async #listOffset(brokerId: number, { identity }: PartitionLog, timestamp: number, currentLeaderEpoch: number) {
    const partitions = [{ partitionIndex: identity.partition, currentLeaderEpoch, timestamp }]
    const topics = [{ name: identity.topic, partitions }]
    const request = { replicaId: this.#nodeId, isolationLevel: 0, topics, timeoutMs: 0 }
    return (await this.#others.send(brokerId, listOffsetsCodec, request))?.topics[0]?.partitions[0]
  }
}

/** Copies the records, because the response's memory is soon reused. */
function fetchedIn(reader: Reader): { readonly errorCode: number; readonly records: Uint8Array | null } {
  const { errorCode, responses } = readFetchResponse(reader, VERSION, new FetchResponse())
  if (errorCode !== ErrorCode.None || responses.count === 0 || responses.at(0).partitions.count === 0) {
    return { errorCode, records: null }
  }
  const data = responses.at(0).partitions.at(0)
  if (data.errorCode !== ErrorCode.None || data.recordsLength <= 0) return { errorCode: data.errorCode, records: null }
  return { errorCode, records: reader.bytes.slice(data.recordsOffset, data.recordsOffset + data.recordsLength) }
}
