// Chooses configs and their values from the product's own definitions.
import { brokerStates } from '../../../src/base/config/balance-definitions.ts'
import { changeableDefaults } from '../../../src/base/config/changeable-defaults.ts'
import { isConnectionLimit } from '../../../src/base/config/connection-limits.ts'
import { GROUP_CONFIGS } from '../../../src/base/config/groups/group-configs.ts'
import { SUBSCRIPTION_CONFIGS } from '../../../src/base/config/metric-subscriptions.ts'
import { topicConfigs } from '../../../src/base/config/topic-configs.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../../src/cluster/metadata/configs.ts'
import type { Random } from '../../kit/random.ts'
import { oddText } from './odd-values.ts'

interface Definition {
  readonly type: string
  readonly default: string | null
  readonly values?: readonly string[]
}

export type Config = readonly [name: string, definition: Definition]

/**
 * A broker's state removes it on purpose, and a limit of connections shuts clients out on purpose. A log level would
 * hide what the test looks for.
 */
const OF_BROKERS = [...changeableDefaults].filter(
  ([name]) => !brokerStates.has(name) && !isConnectionLimit(name) && name !== 'millrace.log.level',
)

const CONFIGS: Readonly<Record<number, readonly Config[]>> = {
  [RESOURCE_TOPIC]: [...topicConfigs],
  [RESOURCE_BROKER]: OF_BROKERS,
  [RESOURCE_CLIENT_METRICS]: Object.entries(SUBSCRIPTION_CONFIGS),
  [RESOURCE_GROUP]: [...GROUP_CONFIGS],
}

const INTEGERS = ['0', '1', '-1', '2', '1000', '30000', '1048576', '2147483647', ' 5 ', '+7']
const VALUES: Readonly<Record<string, readonly string[]>> = {
  BOOLEAN: ['true', 'false', ' TRUE '],
  SHORT: INTEGERS,
  INT: INTEGERS,
  LONG: [...INTEGERS, '9223372036854775807', '-9223372036854775808'],
  DOUBLE: ['0', '1', '0.5', '1e-320', '1e999', 'NaN'],
}
const WORDS = ['', 'compact', 'delete', 'gzip', 'zstd', 'os', 'LogAppendTime', 'earliest', 'dlq.letters', 'header', '*']

/** Lists are few, and only they can grow, so half of the choices are lists. */
export function chooseConfig(resourceType: number, random: Random): Config {
  const all = CONFIGS[resourceType]!
  return random.oneOf(random.chance(2) ? all.filter(([, { type }]) => type === 'LIST') : all)
}

export function configValue([name, definition]: Config, random: Random): string {
  if (random.chance(12)) return oddText(random)
  if (definition.type === 'LIST' && !random.chance(4)) return listValue(name, random)
  if (definition.default !== null && random.chance(6)) return definition.default
  const value = random.oneOf(definition.values ?? VALUES[definition.type] ?? WORDS)
  // Values are trimmed before they are parsed, and stored as they came.
  return random.chance(8) ? value.padEnd(32_767) : value
}

/** The items are new each time, so an append makes the list longer. */
function listValue(name: string, random: Random): string {
  const first = random.below(90_000)
  const itemOf = (number: number) => {
    if (name.includes('throttled')) return `${number}:1`
    return name === 'match' ? `client_id=${number}` : `item-${number}`
  }
  return Array.from({ length: random.oneOf([1, 3, 1900, 1900]) }, (_, i) => itemOf(first + i)).join()
}
