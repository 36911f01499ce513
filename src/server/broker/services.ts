// The list of a broker's services. One that is off is null: nothing of it is built, and no thread loads its program.

import { NodeMirrors } from '../../features/mirror/control/node-mirrors.ts'
import { NodeTier } from '../../features/tier/control/node-tier.ts'
import type { ControlRequests } from './control/control-requests.ts'
import { MetricsPort } from './http/metrics-port.ts'
import { RegistryThread } from './http/registry-thread.ts'
import type { NodeSecurity } from './security/node-security.ts'
import type { Service } from './service.ts'

export type Services = ReturnType<typeof servicesOf>

/**
 * The broker takes each step of its start in the order of the entries, and each step of its shutdown with all at once.
 */
export function servicesOf(security: NodeSecurity, holds: SharedArrayBuffer, onFatal: (error: Error) => void) {
  const { env, settings, log } = security.options
  const registry = settings['millrace.schema.registry.listener'] && new RegistryThread(security)
  const tier = settings.tier && new NodeTier({ env, settings, log, holds, onFatal })
  const mirrors = new NodeMirrors(security.options)
  const http = settings['millrace.http.listener'] && new MetricsPort(security, registry, tier, mirrors)
  return { registry, mirrors, http, tier } satisfies Record<string, Service | null>
}

/** Returns the methods that each feature serves to its part on the shards. */
export function shardCallsOf({ mirrors, tier }: Services, requests: ControlRequests): Record<string, object> {
  return {
    growth: requests,
    mirror: { charge: mirrors.charge },
    tier: { connect: tier?.connect ?? (() => Promise.reject(new Error('millrace.tier.url is not set'))) },
  }
}
