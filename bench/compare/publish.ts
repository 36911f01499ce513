// A closed loop of producers for a peer that does not speak Kafka's protocol, through the `producer` of its module. It
// runs in a child process, which takes the peer's name and the load as arguments and prints one line of JSON.
import { fileURLToPath } from 'node:url'
import { runToEnd } from '../../test/kit/run.ts'
import type { LoadSummary } from './load.ts'
import type { SimpleLoad } from './peer.ts'
import type { Server } from './server.ts'
import { quantile } from './statistics.ts'

const PROGRAM = fileURLToPath(import.meta.url)
const LOADER = new URL('../../scripts/typescript.mjs', import.meta.url).href
const SPARE_SECONDS = 60

/** One connection. `send` resolves when its record is acknowledged. */
export interface Publisher {
  send(): Promise<unknown>
  close(): Promise<unknown>
}

export async function publish(peer: string, { ports }: Server, load: SimpleLoad): Promise<LoadSummary> {
  const command = [process.execPath, '--import', LOADER, PROGRAM, peer, JSON.stringify({ port: ports[0], ...load })]
  return JSON.parse(await runToEnd(command, { timeoutSeconds: Math.ceil(load.seconds + SPARE_SECONDS) }))
}

async function main(peer: string, { port, topic, connections, inflight, recordBytes, seconds }: SimpleLoad) {
  const { producer } = await import(`../peers/${peer}.ts`)
  const value = Buffer.alloc(recordBytes, 'x')
  const producers: Publisher[] = await Promise.all(
    Array.from({ length: connections }, () => producer(port, topic, value)),
  )
  const latencies: number[] = []
  const cpuBefore = process.cpuUsage()
  const startedAt = performance.now()
  const sendUntilEnd = async ({ send }: Publisher) => {
    for (let sentAt = startedAt; sentAt < startedAt + seconds * 1000; ) {
      sentAt = performance.now()
      await send()
      latencies.push(performance.now() - sentAt)
    }
  }
  await Promise.all(producers.flatMap((each) => Array.from({ length: inflight }, () => sendUntilEnd(each))))
  const took = (performance.now() - startedAt) / 1000
  const { user, system } = process.cpuUsage(cpuBefore)
  const ms = (fraction: number) => quantile(latencies, fraction)
  const result: LoadSummary = {
    seconds: took,
    requests: latencies.length,
    records: latencies.length,
    bytes: latencies.length * recordBytes,
    cpuSeconds: (user + system) / 1e6,
    latencyMs: { p50: ms(0.5), p99: ms(0.99), p999: ms(0.999), max: ms(1) },
  }
  await Promise.all(producers.map(({ close }) => close()))
  process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0))
}

// This is not awaited: the peer's module imports this one, which would then wait for itself.
if (process.argv[1] === PROGRAM) main(process.argv[2]!, JSON.parse(process.argv[3]!))
