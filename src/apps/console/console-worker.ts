// The entry of the console's thread, which server/broker/http/console-thread.ts starts and stops.
import { parentPort, workerData } from 'node:worker_threads'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { lowerThreadPriority } from '../../base/lib/thread-priority.ts'
import type { ConsoleApi, ConsoleHost, ConsoleStart } from '../../server/broker/http/console-thread.ts'
import { ConsolePages } from './console.ts'

lowerThreadPriority()

const api: ConsoleApi = {
  respond: (request) => pages.respond(request),
  setRoutes: (routes) => pages.setRoutes(routes),
}
const control = new ThreadCalls<ConsoleHost, ConsoleApi>(parentPort!, api, { rejecting: ['respond'] })
const pages = new ConsolePages(workerData as ConsoleStart, control.call)
