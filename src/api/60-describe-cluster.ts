// DescribeCluster (key 60), versions 0-2: the cluster's id, and its brokers. Runs on the shard, from its image. On the controllers'
// listener it tells of the controllers (`describeControllers`), and runs on the control thread.
//
//   v1  brokers or controllers may be asked for       v2  fenced brokers may be included

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { NO_BROKER } from '../model/ids.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../security/authorizer.ts'
import { type DescribeClusterResponse, describeClusterCodec } from '../wire/generated/60-describe-cluster.ts'
import { authorizedOperations, OPERATIONS_NOT_ASKED } from './authorized-operations.ts'
import { controllerForClients } from './controller-for-clients.ts'
import { defineControlApi, defineShardApi, type RequestContext } from './define-api.ts'
import { errorFields } from './errors.ts'
import { isClusterAllowed } from './permissions.ts'

const BROKERS = 1
const CONTROLLERS = 2

export const describeCluster = defineShardApi(describeClusterCodec, (request, context): DescribeClusterResponse => {
  const { brokers } = context.image
  const refusal = endpointTypeRefusal(request.endpointType, BROKERS)
  const shown = [...brokers.all()].filter(({ fenced }) => !fenced || request.includeFencedBrokers)
  const describes = refusal === null
  return {
    throttleTimeMs: 0,
    ...errorFields(refusal),
    endpointType: BROKERS,
    clusterId: describes ? context.clusterId : '',
    controllerId: describes ? controllerForClients(context) : NO_BROKER,
    brokers: (describes ? shown : []).flatMap(({ id, rack, fenced }) => {
      const endPoint = brokers.endPoint(id, context.caller.listenerName)
      return endPoint === undefined
        ? []
        : [{ brokerId: id, host: endPoint.host, port: endPoint.port, rack, isFenced: fenced }]
    }),
    clusterAuthorizedOperations:
      describes && request.includeClusterAuthorizedOperations ? clusterOperations(context) : OPERATIONS_NOT_ASKED,
  }
})

/** Tools that are given the address of a controller find the others, and the active one, by it. */
export const describeControllers = defineControlApi(
  describeClusterCodec,
  (request, context): DescribeClusterResponse => {
    const { image, caller, clusterId } = context
    const refusal = endpointTypeRefusal(request.endpointType, CONTROLLERS)
    const controllers = refusal === null ? [...image.controllers.values()] : []
    return {
      throttleTimeMs: 0,
      ...errorFields(refusal),
      endpointType: CONTROLLERS,
      clusterId: refusal === null ? clusterId : '',
      controllerId: refusal === null ? context.quorum().leaderId : NO_BROKER,
      brokers: controllers.flatMap(({ controllerId, endPoints }) => {
        const endPoint = endPoints.find(({ name }) => name === caller.listenerName)
        if (endPoint === undefined) return []
        return { brokerId: controllerId, host: endPoint.host, port: endPoint.port, rack: null, isFenced: false }
      }),
      clusterAuthorizedOperations:
        refusal === null && request.includeClusterAuthorizedOperations
          ? clusterOperations(context)
          : OPERATIONS_NOT_ASKED,
    }
  },
)

function clusterOperations(context: RequestContext): number {
  if (!isClusterAllowed(context, Operation.Describe)) return 0
  return authorizedOperations(context, ResourceType.Cluster, CLUSTER_NAME)
}

function endpointTypeRefusal(asked: number, served: number): ApiError | null {
  if (asked === served) return null
  const nameOf = (type: number) => (type === BROKERS ? 'BROKER' : 'CONTROLLER')
  if (asked === BROKERS || asked === CONTROLLERS) {
    return {
      error: ErrorCode.MismatchedEndpointType,
      message:
        `The request was sent to an endpoint of type ${nameOf(served)}, ` +
        `but we wanted an endpoint of type ${nameOf(asked)}`,
    }
  }
  return { error: ErrorCode.UnsupportedEndpointType, message: `Unsupported endpoint type ${asked}` }
}
