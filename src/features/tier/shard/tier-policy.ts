// Reads the configs of tiered storage into the settings of a topic's logs. Pure.

import type { BrokerSettingLookup } from '../../../base/config/topic-configs.ts'
import { topicValues } from '../../../base/config/topic-configs.ts'
import type { TopicTiering } from '../../../base/model/tiering.ts'
import type { LogPolicy } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { AS_TOTAL, TIER_FIRST_EPOCH, TIER_FOLDER, TIER_PAUSED, TIERED } from '../config/topic-tiering.ts'

/** A paused tier keeps all its records. */
const NO_RETENTION = { retentionMs: Number.POSITIVE_INFINITY, retentionBytes: Number.POSITIVE_INFINITY }
const CONFIG_OF_TIER = /^(remote|millrace\.tier)\./

/** Returns null for a topic that sets no config of tiered storage. */
export function tierPolicyOf(
  own: ReadonlyMap<string, string> | undefined,
  server: BrokerSettingLookup,
  hasStore: boolean,
): LogPolicy<PartitionLog> | null {
  if (own === undefined || ![...own.keys()].some((name) => CONFIG_OF_TIER.test(name))) return null
  const { text, number, limit } = topicValues(own, server)
  const localLimit = (name: string): number => limit(number(`local.${name}`) === AS_TOTAL ? name : `local.${name}`)
  const isOn = text(TIERED) === 'true'
  const isPaused = text(TIER_PAUSED) === 'true' && isOn
  const tiering: TopicTiering = {
    isOn,
    hasStore,
    copies: text('remote.log.copy.disable') !== 'true' && isOn,
    isCleared: !isOn && text('remote.log.delete.on.disable') === 'true',
    mayTruncate: !isPaused && text('unclean.leader.election.enable') === 'true',
    isPaused,
    localRetentionBytes: localLimit('retention.bytes'),
    localRetentionMs: localLimit('retention.ms'),
    copyLagBytes: Math.min(limit('remote.copy.lag.bytes'), localLimit('retention.bytes')),
    copyLagMs: Math.min(limit('remote.copy.lag.ms'), localLimit('retention.ms')),
    folder: text(TIER_FOLDER),
    firstEpoch: number(TIER_FIRST_EPOCH),
  }
  return { settings: { tiering, ...(isPaused && NO_RETENTION) } }
}
