// DescribeCluster (key 60), versions 0-2: the cluster id and the brokers. Runs on the connection's shard, from its
// image. On the controller listener it describes the controllers instead (`describeControllers`), and runs on the
// control thread.
//
//   v1  endpoint type       v2  fenced brokers may be included

import { OPERATIONS_OMITTED, Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import { BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS } from '../../base/model/protocol-values.ts'
import { describeClusterCodec } from '../../base/wire/generated/60-describe-cluster.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { clusterOperations } from './authorized-operations.ts'
import { controllerForClients } from './controller-for-clients.ts'
import { defineControlApi, defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeCluster = defineShardApi(describeClusterCodec, (request, context) => {
  const error = validateEndpointType(request.endpointType, BROKER_ENDPOINTS)
  if (error !== null) return errorResponse(error, BROKER_ENDPOINTS)
  const { brokers } = context.image
  const shown = [...brokers.all()].filter(({ fenced }) => !fenced || request.includeFencedBrokers)
  return {
    ...errorFields(null),
    endpointType: BROKER_ENDPOINTS,
    clusterId: context.clusterId,
    controllerId: controllerForClients(context),
    brokers: shown.flatMap(({ id, rack, fenced }) => {
      const endPoint = brokers.endPoint(id, context.caller.listenerName)
      if (endPoint === undefined) return []
      return { brokerId: id, host: endPoint.host, port: endPoint.port, rack, isFenced: fenced }
    }),
    clusterAuthorizedOperations: clusterOperations(request, context),
  }
})

/**
 * Tools that bootstrap from one controller use it to find the others and the active one (KIP-919). As in Kafka, it
 * requires Alter.
 */
export const describeControllers = defineControlApi(
  describeClusterCodec,
  (request, context) => {
    const error = validateEndpointType(request.endpointType, CONTROLLER_ENDPOINTS)
    if (error !== null) return errorResponse(error, CONTROLLER_ENDPOINTS)
    const { image, caller, clusterId } = context
    return {
      ...errorFields(null),
      endpointType: CONTROLLER_ENDPOINTS,
      clusterId,
      controllerId: context.quorum().leaderId,
      brokers: [...image.controllers.values()].flatMap(({ controllerId, endPoints }) => {
        const endPoint = endPoints.find(({ name }) => name === caller.listenerName)
        if (endPoint === undefined) return []
        return { brokerId: controllerId, host: endPoint.host, port: endPoint.port, rack: null, isFenced: false }
      }),
      clusterAuthorizedOperations: clusterOperations(request, context),
    }
  },
  { clusterOperation: Operation.Alter, errorResponse: (error) => errorResponse(error, CONTROLLER_ENDPOINTS) },
)

function errorResponse(error: ApiError, endpointType: number) {
  const nothing = { clusterId: '', controllerId: NO_BROKER, brokers: [] }
  return { ...errorFields(error), endpointType, ...nothing, clusterAuthorizedOperations: OPERATIONS_OMITTED }
}

function validateEndpointType(requested: number, served: number): ApiError | null {
  if (requested === served) return null
  const nameOf = (type: number) => (type === BROKER_ENDPOINTS ? 'BROKER' : 'CONTROLLER')
  if (requested === BROKER_ENDPOINTS || requested === CONTROLLER_ENDPOINTS) {
    return {
      code: ErrorCode.MismatchedEndpointType,
      message:
        `The request was sent to an endpoint of type ${nameOf(served)}, ` +
        `but we wanted an endpoint of type ${nameOf(requested)}`,
    }
  }
  return { code: ErrorCode.UnsupportedEndpointType, message: `Unsupported endpoint type ${requested}` }
}
