// The entry of the console's thread, which broker/http/console-thread.ts starts and stops.
import { parentPort, workerData } from 'node:worker_threads'
import type { ConsoleApi, ConsoleStart } from '../broker/http/console-thread.ts'
import { ThreadCalls } from '../lib/thread-calls.ts'
import { ConsolePages } from './console.ts'

const pages = new ConsolePages(workerData as ConsoleStart)

new ThreadCalls<object, ConsoleApi>(parentPort!, pages, { rejecting: ['respond'] })
