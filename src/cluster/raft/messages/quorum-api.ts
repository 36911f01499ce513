// Defines how a quorum request and its response are encoded, in each version that Kafka has. Each kind of request has
// its own file.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC, NO_BROKER } from '../../../base/model/ids.ts'
import type { Api } from '../../../base/wire/generated/apis.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import type { Writer } from '../../../base/wire/writer.ts'
import type { QuorumRequest, QuorumResponse, ResponseBase } from '../machine/quorum-messages.ts'
import type { Endpoint } from '../machine/replicas.ts'

/** Messages carry these fields besides those that the machine needs. */
export interface Cluster {
  readonly clusterId: string
  /** The name of the controllers' listener. */
  readonly listenerName: string
}

/** The server's side of the API. */
export interface ServedQuorumApi<Request extends QuorumRequest, Response extends QuorumResponse> {
  readonly api: Api
  /** Returns an error code if the request is about another cluster or partition. */
  readRequest(reader: Reader, version: number, cluster: Cluster): Request | ErrorCode
  writeResponse(writer: Writer, version: number, response: Response): void
  /** Writes the response to a request that did not reach the machine. */
  writeError(writer: Writer, version: number, error: ErrorCode): void
}

export interface QuorumApi<Request extends QuorumRequest, Response extends QuorumResponse>
  extends ServedQuorumApi<Request, Response> {
  writeRequest(writer: Writer, version: number, request: Request, cluster: Cluster): void
  readResponse(reader: Reader, version: number, cluster: Cluster): Response
}

/** The quorum has one partition. Requests and responses name it, each in its own shape. */
export const metadataTopic = <Partition>(partition: Partition): { topicName: string; partitions: Partition[] }[] => [
  { topicName: METADATA_TOPIC, partitions: [partition] },
]

export function metadataPartition<Partition extends { partitionIndex: number }>(
  topics: readonly { topicName: string; partitions: Partition[] }[],
): Partition | undefined {
  const topic = topics.length === 1 && topics[0]!.topicName === METADATA_TOPIC ? topics[0] : undefined
  return topic?.partitions.find(({ partitionIndex }) => partitionIndex === METADATA_PARTITION)
}

/** Validates the cluster id and the partition of a request. An old version, or a tool, may leave the cluster id out. */
export function validateClusterId(clusterId: string | null, cluster: Cluster): ErrorCode {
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

/** A response names one address of the leader: that of the listener on which it is sent. */
export function nodeEndpointsOf({ leaderId, leaderEndpoints }: ResponseBase): NodeEndpoint[] {
  const endpoint = leaderEndpoints[0]
  return leaderId === NO_BROKER || endpoint === undefined
    ? []
    : [{ nodeId: leaderId, host: endpoint.host, port: endpoint.port }]
}

export function endpointsIn(nodes: readonly NodeEndpoint[], leaderId: number, { listenerName }: Cluster): Endpoint[] {
  const node = nodes.find(({ nodeId }) => nodeId === leaderId)
  return node === undefined ? [] : [{ name: listenerName, host: node.host, port: node.port }]
}
