// The subscriptions to the metrics of clients (KIP-714), which are the configs of resource type 16. Pure.

import { type LinearPattern, linearPattern } from '../lib/linear-pattern.ts'
import { listOf, validateConfigValue } from './config-value.ts'

export const SUBSCRIPTION_CONFIGS = {
  metrics: { type: 'LIST', default: '', documentation: 'The prefixes of the metrics that clients push, or * for all.' },
  'interval.ms': { type: 'INT', default: '300000', documentation: 'The time between two pushes.' },
  match: {
    type: 'LIST',
    default: '',
    documentation: 'Pairs such as client_id=PATTERN, which a client must all match.',
  },
} as const

const ALL = '*'
const INTERVAL_MS_MIN = 100
const INTERVAL_MS_MAX = 3_600_000
const DEFAULT_INTERVAL_MS = Number(SUBSCRIPTION_CONFIGS['interval.ms'].default)
const TRAITS = [
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
] as const

/** A subscription selects clients by these traits. */
export type ClientTraits = Readonly<Record<(typeof TRAITS)[number], string>>

/** A client is asked for these metrics, at this interval. */
export interface Requested {
  readonly metrics: readonly string[]
  readonly intervalMs: number
}

export interface Subscription extends Requested {
  readonly patterns: readonly (readonly [keyof ClientTraits, LinearPattern])[]
}

/** Returns why the configs are no subscription, or the subscription. */
export function subscriptionOf(configs: ReadonlyMap<string, string>): Subscription | string {
  const unknown = [...configs.keys()].find((name) => !Object.hasOwn(SUBSCRIPTION_CONFIGS, name))
  if (unknown !== undefined) return `Unknown client metrics configuration: ${unknown}`
  const interval = configs.get('interval.ms') ?? `${DEFAULT_INTERVAL_MS}`
  const invalid = validateConfigValue('interval.ms', 'INT', null, interval)
  if (invalid !== null) return invalid
  const intervalMs = Number(interval)
  if (intervalMs < INTERVAL_MS_MIN || intervalMs > INTERVAL_MS_MAX)
    return `interval.ms must be between ${INTERVAL_MS_MIN} and ${INTERVAL_MS_MAX}`
  const patterns: [keyof ClientTraits, LinearPattern][] = []
  for (const pair of listOf(configs.get('match') ?? '')) {
    const [name, text, more] = pair.split('=').map((part) => part.trim())
    const trait = TRAITS.find((each) => each === name)
    const pattern = text && more === undefined ? linearPattern(text) : null
    if (trait === undefined || pattern === null) return `Illegal client matching pattern: ${pair}`
    patterns.push([trait, pattern])
  }
  return { metrics: listOf(configs.get('metrics') ?? ''), intervalMs, patterns }
}

/** The subscriptions that match add up, and the shortest interval wins. */
export function requestedOf(subscriptions: readonly Subscription[], traits: ClientTraits): Requested {
  const matching = subscriptions.filter(({ patterns }) =>
    patterns.every(([trait, pattern]) => pattern.matches(traits[trait])),
  )
  const metrics = [...new Set(matching.flatMap((each) => each.metrics))].sort()
  return {
    metrics: metrics.includes(ALL) ? [ALL] : metrics,
    intervalMs: matching.reduce((least, { intervalMs }) => Math.min(least, intervalMs), DEFAULT_INTERVAL_MS),
  }
}

export function isRequested({ metrics }: Requested, name: string): boolean {
  return metrics.some((prefix) => prefix === ALL || name.startsWith(prefix))
}
