// Runs brokers as on a host with many cores: see large-host.mjs.
import type { BrokerOptions } from './broker-process.ts'

const PRELOAD = new URL('./large-host.mjs', import.meta.url).href
const RESTLESS_CORES = 16
/** On two slow cores that is enough for the shards to double twice. */
const BUSY_MS = 2500
/** Within this time, a restless broker's shards have begun and ended. */
export const RESTLESS_PERIOD_MS = 2 * BUSY_MS

const CHANGES = {
  beginnings: /"shards have begun"/g,
  moves: /"the load is (spread|gathered)"/g,
  ends: /"shards have ended"/g,
}

/** While `isOn`, all brokers of this clone that the process starts are restless, and their changes are counted. */
export const restless = { isOn: false, counts: { beginnings: 0, moves: 0, ends: 0 } }

export function onHostWith(cores: number): Required<Pick<BrokerOptions, 'nodeArguments' | 'environment'>> {
  return { nodeArguments: ['--import', PRELOAD], environment: { HOST_CORES: `${cores}` } }
}

/** Returns the options of the same broker on 16 cores, with shards that come and go all the time. */
export function restlessOptions(options: BrokerOptions): BrokerOptions {
  const { nodeArguments, environment } = onHostWith(RESTLESS_CORES)
  const { 'millrace.shards': _, ...settings } = options.settings ?? {}
  return {
    ...options,
    shards: null,
    settings: { ...settings, 'millrace.shards.gather.ms': 100 },
    nodeArguments: [...nodeArguments, ...(options.nodeArguments ?? [])],
    environment: { ...options.environment, ...environment, HOST_BUSY_MS: `${BUSY_MS}` },
  }
}

export function countChanges(log: string): void {
  for (const [kind, line] of Object.entries(CHANGES))
    restless.counts[kind as keyof typeof CHANGES] += log.match(line)?.length ?? 0
}
