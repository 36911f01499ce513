// Sends an internal request to the coordinator of a group, on whichever broker of the cluster that is.
//
// Owner: the shard.

import { coordinatorPartition } from '../../../base/model/coordinator-partition.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../base/model/ids.ts'
import type { Codec } from '../../../base/wire/codec.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { CoordinatorCalls, CoordinatorResult } from '../../../groups/coordinator/coordinator-calls.ts'
import { type Brokers, inVersion } from '../inter-broker/broker-requests.ts'

export interface ClusterGroupsOptions {
  nodeId: number
  image: ImageView
  apiVersion: number
  brokerRequests: Brokers
}

export class ClusterGroups implements Pick<CoordinatorCalls, 'send'> {
  readonly #options: ClusterGroupsOptions

  constructor(options: ClusterGroupsOptions) {
    this.#options = options
  }

  /** Never rejects. `NOT_COORDINATOR` and the like arrive as error codes within the response. */
  async send<Request, Response>(
    codec: Codec<Request, Response>,
    groupId: string,
    request: Request,
  ): Promise<CoordinatorResult<Response>> {
    const { nodeId, image, apiVersion, brokerRequests } = this.#options
    const partitions = image.topics.internalPartitions(OFFSETS_TOPIC)
    const leader = partitions[coordinatorPartition(groupId, partitions.length)]?.leader ?? nodeId
    const response = await brokerRequests.send(leader, inVersion(codec, apiVersion), request)
    if (response === null) return { response: null, error: ErrorCode.CoordinatorNotAvailable }
    return { response, error: null }
  }
}
