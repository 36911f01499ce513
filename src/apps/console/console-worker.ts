// The entry of the console's thread, which server/broker/http/console-thread.ts starts and stops.
import { parentPort, workerData } from 'node:worker_threads'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { lowerThreadPriority } from '../../base/lib/thread-priority.ts'
import type { ConsoleApi, ConsoleStart } from '../../server/broker/http/console-thread.ts'
import type { RegistryApi } from '../../services/registry/contract.ts'
import { ConsolePages } from './console.ts'

lowerThreadPriority()

const pages: ConsolePages = new ConsolePages(workerData as ConsoleStart, (path, authorization) =>
  control.call.get(path, authorization),
)

const control = new ThreadCalls<Pick<RegistryApi, 'get'>, ConsoleApi>(parentPort!, pages, { rejecting: ['respond'] })
