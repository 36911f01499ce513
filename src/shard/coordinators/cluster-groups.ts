// Asks the coordinators of groups what the shard itself wants to know of them, on whichever broker of the cluster they are.
//
// Owner: the shard.
import { type CoordinatorAnswer, type CoordinatorCalls, coordinatorPartition } from '../../api/coordinator-calls.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../model/ids.ts'
import type { Codec } from '../../wire/codec.ts'
import type { BrokerRequests } from '../inter-broker/broker-requests.ts'

export interface ClusterGroupsOptions {
  nodeId: number
  image: MetadataImage
  /** Of the questions. */
  apiVersion: number
  /** For the groups that this broker coordinates. */
  own: () => CoordinatorCalls
  others: BrokerRequests
}

export class ClusterGroups implements Pick<CoordinatorCalls, 'ask'> {
  readonly #options: ClusterGroupsOptions

  constructor(options: ClusterGroupsOptions) {
    this.#options = options
  }

  /** Never rejects. */
  async ask<Request, Response>(
    codec: Codec<Request, Response>,
    groupId: string,
    request: Request,
  ): Promise<CoordinatorAnswer<Response>> {
    const { nodeId, image, apiVersion, own, others } = this.#options
    const partitions = image.topics.byName(OFFSETS_TOPIC)?.partitions ?? []
    const leader = partitions[coordinatorPartition(groupId, partitions.length)]?.leader ?? nodeId
    if (leader === nodeId) return own().ask(codec, groupId, request)
    const response = await others.ask(leader, {
      apiKey: codec.key,
      apiVersion,
      write: (writer) => codec.writeRequest(writer, apiVersion, request),
      read: (reader) => codec.readResponse(reader, apiVersion),
    })
    if (response === null) return { response: null, error: ErrorCode.CoordinatorNotAvailable }
    return { response, error: null }
  }
}
