// Reads the stalls and heaps of a broker's threads from outside, through thread-probe.mjs.
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeProcess } from '../../kit/node-process.ts'
import { until } from '../../kit/until.ts'

const TIMEOUT_MS = 30_000

export interface ThreadReading {
  /** The longest stall of the event loop since the last reading, in CPU time. */
  readonly stallMs: number
  /** It is 0 without `withHeap`. */
  readonly heapBytes: number
}

let readings = 0

/** Returns options for `startBroker`. Each broker needs a separate directory. */
export function watched(directory: string) {
  mkdirSync(directory, { recursive: true })
  const probe = new URL('./thread-probe.mjs', import.meta.url).href
  return { nodeArguments: ['--expose-gc', '--import', probe], environment: { MILLRACE_WATCH: directory } }
}

/** Resolves to the reading of the control thread, followed by those of the shards. */
export async function readThreads(
  broker: NodeProcess,
  directory: string,
  shards: number,
  withHeap = false,
): Promise<ThreadReading[]> {
  const id = ++readings
  // A thread that nobody waits for may still be reading the last request.
  writeFileSync(join(directory, 'request.part'), JSON.stringify({ id, withHeap }))
  renameSync(join(directory, 'request.part'), join(directory, 'request'))
  broker.signal('SIGUSR2')
  // Another worker may begin before a shard, so the thread ids give only the order.
  const pattern = new RegExp(`^result-${id}-(control|shard)-\\d+$`)
  const list = () => readdirSync(directory).filter((name) => pattern.test(name))
  await until(() => list().length >= 1 + shards, TIMEOUT_MS, `${1 + shards} results of reading ${id} in ${directory}`)
  const names = list().sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return names.slice(0, 1 + shards).map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')))
}
