// The entry of the console's thread, which broker/http/console-thread.ts starts and stops.
import { parentPort, workerData } from 'node:worker_threads'
import type { ConsoleApi, ConsoleStart } from '../broker/http/console-thread.ts'
import { ThreadCalls } from '../lib/thread-calls.ts'
import { lowerThreadPriority } from '../lib/thread-priority.ts'
import type { RegistryApi } from '../registry/contract.ts'
import { ConsolePages } from './console.ts'

lowerThreadPriority()

const pages: ConsolePages = new ConsolePages(workerData as ConsoleStart, (path, authorization) =>
  control.call.get(path, authorization),
)

const control = new ThreadCalls<Pick<RegistryApi, 'get'>, ConsoleApi>(parentPort!, pages, { rejecting: ['respond'] })
