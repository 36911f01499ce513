// Reads what the balancer keeps in the metadata. All of it is config records, so every release and Apache Kafka can
// replay it. Pure.

import { BROKER_STATE } from '../../base/config/balance-definitions.ts'
import type { Settings } from '../../base/config/settings.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import { HIDDEN_BROKER, RESOURCE_BROKER } from './configs.ts'
import type { ImageView } from './image.ts'
import { dynamicSetting, storedTopicDefault } from './topic-defaults.ts'

/** The mode of a cluster whose settings name none. */
export const DEFAULT_MODE = 'millrace.balance.default'
/** The id and epoch of the one slow broker. So the mark ends with its process, whichever release the controller has. */
export const SLOW_BROKER = 'millrace.balance.slow'
/** A leaving broker has been unregistered. The value has the ids of its log directories. */
export const REMOVED_PREFIX = 'millrace.balance.removed.'

export type BalanceSettings = Readonly<ReturnType<typeof balanceSettings>>

export function balanceSettings(image: ImageView, file: Settings) {
  const { configs } = image
  return {
    mode:
      dynamicSetting(configs, file, 'millrace.balance.mode') ??
      (hiddenConfigs(image).get(DEFAULT_MODE) === 'auto' ? 'auto' : 'plan'),
    paused: dynamicSetting(configs, file, 'millrace.balance.paused'),
    lostMs: dynamicSetting(configs, file, 'millrace.balance.lost.ms'),
    imbalanceMs: dynamicSetting(configs, file, 'millrace.balance.imbalance.ms'),
    diskShare: dynamicSetting(configs, file, 'millrace.balance.disk.percent') / 100,
    bytesPerSecond: dynamicSetting(configs, file, 'millrace.balance.bytes.per.second'),
    slowMs: dynamicSetting(configs, file, 'millrace.balance.slow.ms'),
    hasAutoLeaderRebalance: file['auto.leader.rebalance.enable'],
  }
}

const NONE: ReadonlyMap<string, string> = new Map()

export function hiddenConfigs({ configs }: ImageView): ReadonlyMap<string, string> {
  return configs.of(RESOURCE_BROKER, HIDDEN_BROKER) ?? NONE
}

export function slowBrokerOf(image: ImageView): number {
  const [id = NO_BROKER, epoch = -1] = hiddenConfigs(image).get(SLOW_BROKER)?.split(':').map(Number) ?? []
  return image.brokers.get(id)?.epoch === epoch ? id : NO_BROKER
}

/** Returns why the broker leads only where no other can; null for an ordinary broker. */
export function avoidanceOf(image: ImageView, id: number): 'drained' | 'leaving' | 'slow' | null {
  const state = storedTopicDefault(image.configs, id, BROKER_STATE)
  if (state?.isForThisBroker) return state.value as 'drained' | 'leaving'
  // Kafka's tools may unregister a broker before its removal has ended.
  if (image.brokers.get(id) === undefined && hiddenConfigs(image).has(`${REMOVED_PREFIX}${id}`)) return 'leaving'
  return id !== NO_BROKER && id === slowBrokerOf(image) ? 'slow' : null
}
