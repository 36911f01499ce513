// Reads a partition's committed records from another replica, to repair corruption in this one. It fetches as a consumer, which any replica
// serves (KIP-392).
//
// Owner: the shard.
import { fetchRequest } from '../../client/record-requests.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { FetchResponse, fetchApi, readFetchResponse, writeFetchRequest } from '../../wire/generated/01-fetch.ts'
import type { Reader } from '../../wire/reader.ts'
import { type Brokers, inVersion } from '../inter-broker/broker-requests.ts'

/** The first version that names a topic by its id. */
const VERSION = 13
const codec = inVersion({ ...fetchApi, writeRequest: writeFetchRequest, readResponse: recordsIn }, VERSION)
const BYTES_MAX = 1 << 20

export class ReplicaRecords {
  readonly #nodeId: number
  readonly #image: MetadataImage
  readonly #others: Brokers

  constructor(nodeId: number, image: MetadataImage, others: Brokers) {
    this.#nodeId = nodeId
    this.#image = image
    this.#others = others
  }

  /** Returns the other replicas in the ISR, the leader first. */
  holdersOf({ identity }: PartitionLog): number[] {
    const partition = this.#image.topics.byId(identity.topicId)?.partitions[identity.partition]
    if (partition === undefined) return []
    const others = partition.isr.filter((id) => id !== this.#nodeId)
    return others.sort((a, b) => Number(b === partition.leader) - Number(a === partition.leader))
  }

  /** Fetches whole batches from the one that holds `offset` on. Resolves to null if the broker returns none. */
  async read(brokerId: number, { identity }: PartitionLog, offset: number): Promise<Uint8Array | null> {
    const request = fetchRequest(identity.topic, [[identity.partition, offset]], { maxBytes: BYTES_MAX })
    request.topics.at(0).topicId = identity.topicId
    const records = await this.#others.send(brokerId, codec, request)
    return records === null || records.length === 0 ? null : records
  }
}

/** Copies the records, because the response's memory is soon reused. */
function recordsIn(reader: Reader): Uint8Array {
  const { errorCode, responses } = readFetchResponse(reader, VERSION, new FetchResponse())
  const none = new Uint8Array()
  if (errorCode !== ErrorCode.None || responses.count === 0 || responses.at(0).partitions.count === 0) return none
  const data = responses.at(0).partitions.at(0)
  if (data.errorCode !== ErrorCode.None || data.recordsLength <= 0) return none
  return reader.bytes.slice(data.recordsOffset, data.recordsOffset + data.recordsLength)
}
