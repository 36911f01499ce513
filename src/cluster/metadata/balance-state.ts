// Reads what the balancer keeps in the metadata. Pure.

import { BROKER_STATE } from '../../base/config/balance-definitions.ts'
import type { Settings } from '../../base/config/settings.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { ImageView } from './image.ts'
import { dynamicSetting, storedTopicDefault } from './topic-defaults.ts'
import { INTEGER, separated, TEXT, TypedState } from './typed-state.ts'

/** The mode of a cluster whose settings name none. */
export const DEFAULT_MODE = new TypedState({ name: 'millrace.balance.default', key: {}, value: TEXT })
/** The id and epoch of the one slow broker. So the mark ends with its process, whichever release the controller has. */
export const SLOW_BROKER = new TypedState({ name: 'millrace.balance.slow', key: {}, value: separated(':', INTEGER) })
/** A leaving broker has been unregistered. The value has the ids of its log directories. */
export const REMOVED_BROKER = new TypedState({
  name: 'millrace.balance.removed.<brokerId>',
  key: { brokerId: INTEGER },
  value: separated(',', { ...TEXT, pattern: '[^,]*' }),
})

export type BalanceSettings = Readonly<ReturnType<typeof balanceSettings>>

export function balanceSettings(image: ImageView, file: Settings) {
  const { configs } = image
  return {
    mode:
      dynamicSetting(configs, file, 'millrace.balance.mode') ??
      (DEFAULT_MODE.get(image, {}) === 'auto' ? 'auto' : 'plan'),
    paused: dynamicSetting(configs, file, 'millrace.balance.paused'),
    lostMs: dynamicSetting(configs, file, 'millrace.balance.lost.ms'),
    imbalanceMs: dynamicSetting(configs, file, 'millrace.balance.imbalance.ms'),
    diskShare: dynamicSetting(configs, file, 'millrace.balance.disk.percent') / 100,
    bytesPerSecond: dynamicSetting(configs, file, 'millrace.balance.bytes.per.second'),
    slowMs: dynamicSetting(configs, file, 'millrace.balance.slow.ms'),
    hasAutoLeaderRebalance: file['auto.leader.rebalance.enable'],
  }
}

export function slowBrokerOf(image: ImageView): number {
  const [id = NO_BROKER, epoch = -1] = SLOW_BROKER.get(image, {}) ?? []
  return image.brokers.get(id)?.epoch === epoch ? id : NO_BROKER
}

/** Returns why the broker leads only where no other can; null for an ordinary broker. */
export function avoidanceOf(image: ImageView, id: number): 'drained' | 'leaving' | 'slow' | null {
  const state = storedTopicDefault(image.configs, id, BROKER_STATE)
  if (state?.isForThisBroker) return state.value as 'drained' | 'leaving'
  // Kafka's tools may unregister a broker before its removal has ended.
  if (image.brokers.get(id) === undefined && REMOVED_BROKER.has(image, { brokerId: id })) return 'leaving'
  return id !== NO_BROKER && id === slowBrokerOf(image) ? 'slow' : null
}
