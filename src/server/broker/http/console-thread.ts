// The console's thread, as the control thread sees it. The first request starts it, and it ends when it has been idle
// for a while.
//
// Thread: control, which passes requests and responses on without reading them. If the console's thread dies, its
// requests in flight fail, and the next request starts a new thread.

import type { Console, ConsoleRequest, ConsoleResponse } from '../../../base/http/operator-port.ts'
import { threadProgram } from '../../../base/lib/package-folder.ts'
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'
import type { AuditedChange } from '../../../base/model/audited-change.ts'
import type { Proof } from '../../../base/model/caller.ts'
import type { Who } from '../../../cluster/security/audit-limits.ts'
import type { Sessions } from '../../../cluster/security/sessions.ts'
import type { RegistryApi } from '../../../services/registry/contract.ts'
import type { ThreadSecurity } from '../security/thread-security.ts'
import { ServiceThread } from '../threads/service-thread.ts'
import type { ConsoleNode, ConsoleRoutes } from './console-node.ts'
import type { RegistryThread } from './registry-thread.ts'

const IDLE_MS = 60_000
const HEAP_MEGABYTES_MAX = 256
/**
 * Frequent scavenges free the buffers of a search before they add up to a full collection: see base/lib/free-now.ts.
 */
const YOUNG_MEGABYTES_MAX = 3

/** The `workerData` of the console's thread. */
export interface ConsoleStart {
  readonly node: ConsoleNode
  readonly routes: ConsoleRoutes
}

export interface ConsoleApi extends Pick<Console, 'respond'> {
  setRoutes(routes: ConsoleRoutes): void
}

/** The console's thread calls these. */
export interface ConsoleHost extends Pick<RegistryApi, 'get'> {
  /** A session notes this before its login. */
  groundsOf: Sessions['groundsOf']
  /** Returns null if the login no longer stands, and otherwise a number that changes with every ACL. */
  rightsVersionOf(principal: string, proof: Proof): number | null
  audit(who: Who, change: AuditedChange): void
}

export class ConsoleThread implements Console {
  readonly #thread: ServiceThread<ConsoleApi, Partial<ConsoleHost>>
  readonly #routes: () => ConsoleRoutes
  #idle: NodeJS.Timeout | undefined

  constructor(
    node: ConsoleNode,
    registry: RegistryThread | null,
    { sessions, audit }: ThreadSecurity,
    routes: () => ConsoleRoutes,
  ) {
    this.#routes = routes
    this.#thread = new ServiceThread<ConsoleApi, Partial<ConsoleHost>>({
      name: 'the console',
      program: threadProgram('apps/console/console-worker'),
      workerData: (): ConsoleStart => ({ node, routes: routes() }),
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES_MAX, maxYoungGenerationSizeMb: YOUNG_MEGABYTES_MAX },
      host: {
        ...(registry && { get: registry.get }),
        groundsOf: (listenerName, login) => sessions.groundsOf(listenerName, login),
        rightsVersionOf: (principal, proof) => (sessions.isCurrent(principal, proof) ? sessions.aclsVersion : null),
        audit: (who, change) => audit.changed(who, change),
      },
    })
  }

  async respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    clearTimeout(this.#idle)
    try {
      return await this.#thread.use().call.respond(request)
    } finally {
      if (this.#thread.running?.isIdle) {
        clearTimeout(this.#idle)
        this.#idle = setTimeout(() => this.#thread.stop(new Error('the console is idle')), IDLE_MS).unref()
      }
    }
  }

  onRenewed(): void {
    this.#thread.running?.notify.setRoutes(this.#routes())
  }

  close(): Promise<void> {
    clearTimeout(this.#idle)
    return this.#thread.close()
  }
}
