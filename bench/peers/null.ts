// The null broker (load/null_broker.cc) as a peer. It shows what a load reaches with no broker in the way, and lets the
// driver be tested without Kafka. It cannot run rows that restart a broker.
import type { Server } from '../compare/server.ts'
import { startNullBroker } from '../load/generator.ts'

export const settings = { default: {}, tuned: {} }

export const name = 'null'
export const title = 'null broker'
/** Every topic exists from the start, and all share one log that keeps the last 256 MB. */
export const forgets = true
export const warmUpSecondsMax = 1

export const install = () => 'the null broker'

export function start(): Promise<Server> {
  return startWith({ partitions: 100, keep: 1 })
}

/** The head of load/null_broker.cc lists the options. */
export async function startWith(options: { partitions: number; [name: string]: string | number }): Promise<Server> {
  const { partitions } = options
  const startedAt = performance.now()
  const { port, pid, stop } = await startNullBroker(options)
  const startMs = performance.now() - startedAt
  return { name: title, ports: [port], pids: [pid], settings: { partitions }, startedAt, startMs, stop, kill: stop }
}
