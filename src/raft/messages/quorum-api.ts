// How a request of the quorum and its answer look on the wire, in each version that Kafka has. One file a kind.
import { ErrorCode } from '../../model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC, NO_BROKER } from '../../model/ids.ts'
import type { Api } from '../../wire/generated/apis.ts'
import type { Reader } from '../../wire/reader.ts'
import type { Writer } from '../../wire/writer.ts'
import type { QuorumRequest, QuorumResponse, Standing } from '../machine/quorum-messages.ts'
import type { Endpoint } from '../machine/replicas.ts'

/** Messages say this beside what the machine needs. */
export interface Cluster {
  readonly clusterId: string
  /** The name of the listener that controllers speak on. */
  readonly listenerName: string
}

/** The leader's side. */
export interface ServedQuorumApi<Request extends QuorumRequest, Answer extends QuorumResponse> {
  readonly api: Api
  /** Returns an error code if the request is about another cluster or partition. */
  readRequest(reader: Reader, version: number, cluster: Cluster): Request | ErrorCode
  writeAnswer(writer: Writer, version: number, answer: Answer): void
  /** The answer to a request that did not reach the machine. */
  writeRefusal(writer: Writer, version: number, error: ErrorCode): void
}

export interface QuorumApi<Request extends QuorumRequest, Answer extends QuorumResponse>
  extends ServedQuorumApi<Request, Answer> {
  writeRequest(writer: Writer, version: number, request: Request, cluster: Cluster): void
  readAnswer(reader: Reader, version: number, cluster: Cluster): Answer
}

/** The quorum has one partition. Requests and answers name it, each in its own shape. */
export const metadataTopic = <Partition>(partition: Partition): { topicName: string; partitions: Partition[] }[] => [
  { topicName: METADATA_TOPIC, partitions: [partition] },
]

export function metadataPartition<Partition extends { partitionIndex: number }>(
  topics: readonly { topicName: string; partitions: Partition[] }[],
): Partition | undefined {
  const topic = topics.length === 1 && topics[0]!.topicName === METADATA_TOPIC ? topics[0] : undefined
  return topic?.partitions.find(({ partitionIndex }) => partitionIndex === METADATA_PARTITION)
}

/** Why a request is refused that names this cluster, or a partition. An old version, or a tool, may leave the cluster out. */
export function refusalOf(clusterId: string | null, cluster: Cluster): ErrorCode {
  return clusterId === null || clusterId === cluster.clusterId
    ? ErrorCode.InvalidRequest
    : ErrorCode.InconsistentClusterId
}

export const isOfCluster = (clusterId: string | null, cluster: Cluster): boolean =>
  clusterId === null || clusterId === cluster.clusterId

interface NodeEndpoint {
  nodeId: number
  host: string
  port: number
}

/** Answers name one address of the leader: that of the listener they come from. */
export function nodeEndpointsOf({ leaderId, leaderEndpoints }: Standing): NodeEndpoint[] {
  const endpoint = leaderEndpoints[0]
  return leaderId === NO_BROKER || endpoint === undefined
    ? []
    : [{ nodeId: leaderId, host: endpoint.host, port: endpoint.port }]
}

export function endpointsIn(nodes: readonly NodeEndpoint[], leaderId: number, { listenerName }: Cluster): Endpoint[] {
  const node = nodes.find(({ nodeId }) => nodeId === leaderId)
  return node === undefined ? [] : [{ name: listenerName, host: node.host, port: node.port }]
}
