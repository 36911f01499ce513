// IncrementalAlterConfigs (key 44), versions 0-1: changes single configs of a resource (KIP-339). Runs on the control
// thread, and responds when the change is committed.
import { incrementalAlterConfigsCodec } from '../../base/wire/generated/44-incremental-alter-configs.ts'
import { alterConfigs, rejectProtective } from './alter-configs.ts'
import { serveControllerCall } from './controller-calls.ts'
import { defineControlApi } from './define-api.ts'
import { serveMirrorChanges } from './mirrors.ts'

export const incrementalAlterConfigs = defineControlApi(
  incrementalAlterConfigsCodec,
  async ({ resources, validateOnly, mirrorChanges, call }, context) => {
    if (call) return { responses: [], callResult: await serveControllerCall(call, context) }
    if (mirrorChanges) return { responses: await serveMirrorChanges(mirrorChanges, validateOnly, context) }
    return { responses: await alterConfigs(resources, false, validateOnly, context) }
  },
  { rejectForwarding: (request, context) => rejectProtective(request, false, context) },
)
