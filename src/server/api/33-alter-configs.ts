// AlterConfigs (key 33), versions 0-2: replaces all configs of a resource. Runs on the control thread, and responds
// when the change is committed.

import { CONFIG_SET } from '../../base/model/protocol-values.ts'
import { alterConfigsCodec } from '../../base/wire/generated/33-alter-configs.ts'
import { alterConfigs as alter, rejectProtective } from './alter-configs.ts'
import { defineControlApi } from './define-api.ts'

export const alterConfigs = defineControlApi(
  alterConfigsCodec,
  async ({ resources, validateOnly }, context) => {
    const altered = resources.map((resource) => ({
      ...resource,
      configs: resource.configs.map((config) => ({ ...config, configOperation: CONFIG_SET })),
    }))
    return { responses: await alter(altered, true, validateOnly, context) }
  },
  { rejectForwarding: (request, context) => rejectProtective(request, true, context) },
)
