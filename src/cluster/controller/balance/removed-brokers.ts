// Remembers the brokers that an operator has removed, so that one that is started again is still leaving. Pure.
//
// The log directories tell that broker from a new one with the same id, which begins without a state.
import { BROKER_STATE, brokerStates } from '../../../base/config/balance-definitions.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { avoidanceOf, REMOVED_BROKER } from '../../metadata/balance-state.ts'
import type { BrokerImage } from '../../metadata/brokers.ts'
import { RESOURCE_BROKER } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { configRecords } from '../configs/config-changes.ts'

/** Returns the records that go with the broker's unregistration. */
export function forgetState(image: MetadataImage, { id, logDirs }: BrokerImage): MetadataRecord[] {
  const stored = image.configs.of(RESOURCE_BROKER, `${id}`) ?? new Map<string, string>()
  const kept = new Map([...stored].filter(([name]) => !brokerStates.has(name)))
  const records: MetadataRecord[] = [...configRecords(RESOURCE_BROKER, `${id}`, stored, kept)]

  if (avoidanceOf(image, id) === 'leaving') records.push(REMOVED_BROKER.record({ brokerId: id }, logDirs))
  return records
}

/** Returns the records that go with a broker's registration. */
export function restoreState(image: MetadataImage, brokerId: number, logDirs: readonly Uuid[]): MetadataRecord[] {
  const removedDirs = REMOVED_BROKER.get(image, { brokerId })
  if (removedDirs === null) return []

  const records = [REMOVED_BROKER.record({ brokerId }, null)]
  if (logDirs.some((directory) => removedDirs.includes(directory))) {
    const resourceName = `${brokerId}`
    records.push({
      type: 'ConfigRecord',
      resourceType: RESOURCE_BROKER,
      resourceName,
      name: BROKER_STATE,
      value: 'leaving',
    })
  }
  return records
}
