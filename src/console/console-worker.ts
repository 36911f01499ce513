// The entry of the console's thread, which broker/http/console-thread.ts starts and stops.
import { getPriority, setPriority } from 'node:os'
import { parentPort, workerData } from 'node:worker_threads'
import type { ConsoleApi, ConsoleStart } from '../broker/http/console-thread.ts'
import { isLinux } from '../lib/platform.ts'
import { ThreadCalls } from '../lib/thread-calls.ts'
import { ConsolePages } from './console.ts'

// On Linux a nice value belongs to one thread. With this one, a search gives way to the shards on a machine without a spare core.
if (isLinux) setPriority(Math.min(19, getPriority() + 10))

const pages = new ConsolePages(workerData as ConsoleStart)

new ThreadCalls<object, ConsoleApi>(parentPort!, pages, { rejecting: ['respond'] })
