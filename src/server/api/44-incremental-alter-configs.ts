// IncrementalAlterConfigs (key 44), versions 0-1: changes single configs of a resource (KIP-339). Runs on the control
// thread, and responds when the change is committed.
import { requestBody, responseOf } from '../../base/wire/bodies.ts'
import {
  type IncrementalAlterConfigsRequest,
  incrementalAlterConfigsCodec,
} from '../../base/wire/generated/44-incremental-alter-configs.ts'
import { alterConfigs, rejectProtective } from './alter-configs.ts'
import { configsTunnelOf } from './api-feature.ts'
import { alterLoggers, isLogger } from './broker-loggers.ts'
import { serveControllerCall } from './controller-calls.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'

export const incrementalAlterConfigs = defineControlApi(
  incrementalAlterConfigsCodec,
  async (request, context) => {
    const { resources, validateOnly, call } = request
    if (call) return { responses: [], callResult: await serveControllerCall(call, context) }
    const tunnel = configsTunnelOf(request, context.features)
    if (tunnel) return { responses: await tunnel.serve(request, context) }
    const ofLoggers = alterLoggers(resources.filter(isLogger), validateOnly, context)
    const others = resources.filter((each) => !isLogger(each))
    return { responses: [...ofLoggers, ...(await alterStored({ ...request, resources: others }, context))] }
  },
  {
    isServedHere: (request, { features }) =>
      !request.call && !configsTunnelOf(request, features) && request.resources.some(isLogger),
    rejectForwarding: (request, context) => rejectProtective(request, false, context),
  },
)

/** Java's client sends the changes of a broker's logger and of its configs in one request. */
async function alterStored(request: IncrementalAlterConfigsRequest, context: ControlContext) {
  const { resources, validateOnly } = request
  if (resources.length === 0) return []
  if (context.forwardRest === undefined) return alterConfigs(resources, false, validateOnly, context)
  const body = await context.forwardRest(requestBody(incrementalAlterConfigsCodec, request))
  return responseOf(incrementalAlterConfigsCodec, body).responses
}
