// The entry of the registry's thread, which server/broker/http/registry-thread.ts starts and stops.

import { parentPort } from 'node:worker_threads'
import type { HttpServer } from '../../base/http/server.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { lowerThreadPriority } from '../../base/lib/thread-priority.ts'
import type { RegistryApi, RegistryHost } from './contract.ts'
import { Registry } from './registry.ts'
import { ALL_RIGHTS } from './rest/access.ts'
import { listen } from './rest/server.ts'

lowerThreadPriority()

let registry: Registry
let server: HttpServer

const api: RegistryApi = {
  async start(given) {
    registry = new Registry(given, host)
    server = await listen(given, registry)
    return server.port
  },
  renew({ broker, https }) {
    registry.topic.renew(broker)
    server.renew(https)
  },
  async get(path, authorization) {
    try {
      const rights = authorization === null ? ALL_RIGHTS : await registry.access.rightsOf(authorization, '127.0.0.1')
      return await registry.respond('GET', path, '', rights)
    } catch (error) {
      return registry.responseTo(error)
    }
  },
  areRegistered: (subject, ids) => registry.areRegistered(subject, ids),
}

const host = new ThreadCalls<RegistryHost, RegistryApi>(parentPort!, api, { rejecting: ['start'] })
