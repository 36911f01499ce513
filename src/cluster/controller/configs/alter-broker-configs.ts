// Decides AlterConfigs and IncrementalAlterConfigs for one broker or for all (KIP-226). Only `changeableDefaults` and
// stores are dynamic. A broker reads every other setting at its start, so a value that Apache Kafka's tools stored for
// one can only be deleted. Pure.

import { validateBalanceScope } from '../../../base/config/balance-definitions.ts'
import {
  changeableDefaults,
  problemOfDynamicValue,
  settingsWithoutEffect,
} from '../../../base/config/changeable-defaults.ts'
import { PROTECTED_DEFAULT } from '../../../base/config/protection/deletion-protection.ts'
import { isUnknownToKafka } from '../../../base/config/protection/own-configs.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { RESOURCE_BROKER, type ResourceConfigs } from '../../metadata/configs.ts'
import type { ApiError, CommandOf, ConfigChanges, ResultOf } from '../commands.ts'
import { validateProtecting } from '../deletion-protection.ts'
import { clearedBy, isElrEnabled } from '../eligible-replicas.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'
import { applyChange, configRecords } from './config-changes.ts'

export function alterBrokerConfigs(
  state: ControllerState,
  { brokers, isWhole, validateOnly }: CommandOf<'alter-broker-configs'>,
): Outcome<ResultOf<'alter-broker-configs'>> {
  const records: MetadataRecord[] = []
  const room = new Room(state)
  const result = brokers.map((broker) => ({ name: broker.name, error: alter(state, broker, isWhole, room, records) }))
  return { records: validateOnly ? [] : [...records, ...clearedBy(state, records)], result }
}

/** Adds the records of the changes, or returns the error. */
function alter(
  state: ControllerState,
  { name: resourceName, changes }: ConfigChanges,
  isWhole: boolean,
  room: Room,
  records: MetadataRecord[],
): ApiError | null {
  const before: ResourceConfigs = state.image.configs.of(RESOURCE_BROKER, resourceName) ?? new Map()
  const after = new Map(isWhole ? [...before].filter(([name]) => isUnknownToKafka(name)) : before)
  for (const change of changes) {
    const error = applyChange(
      change,
      after,
      changeableDefaults.get(change.name) ?? settingsWithoutEffect.get(change.name),
    )
    if (error !== null) return error
  }
  const changed = [...configRecords(RESOURCE_BROKER, resourceName, before, after)]
  for (const { name, value } of changed) {
    const message = value === null ? null : validateScope(name, resourceName)
    if (message !== null) return { code: ErrorCode.InvalidConfig, message }
    const error = validateValue(name, value) ?? validateMinIsr(state, resourceName, name, value)
    if (error !== null) return error
  }
  const refusal = validateProtecting(state, changed) ?? room.take(changed)
  if (refusal === null) records.push(...changed)
  return refusal
}

function validateScope(name: string, broker: string): string | null {
  if (name === PROTECTED_DEFAULT && broker !== '') return `${name} can only be set for all brokers`
  return validateBalanceScope(name, broker)
}

/** The caller has already rejected values for all other settings. */
function validateValue(name: string, value: string | null): ApiError | null {
  if (value === null || !(changeableDefaults.has(name) || settingsWithoutEffect.has(name))) return null
  const problem = problemOfDynamicValue(name, value)
  if (problem === null) return null
  const message = `Invalid value ${value} for configuration ${name}: it ${problem}`
  return { code: ErrorCode.InvalidConfig, message }
}

/** With eligible leader replicas (KIP-966), all brokers must use one `min.insync.replicas`. */
function validateMinIsr(
  state: ControllerState,
  resourceName: string,
  name: string,
  value: string | null,
): ApiError | null {
  if (name !== MIN_INSYNC_REPLICAS || !isElrEnabled(state) || (state.settings.cluster ?? null) === null) return null
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidConfig, message })
  if (resourceName !== '') return invalid(`Broker-level ${MIN_INSYNC_REPLICAS} cannot be altered while ELR is enabled.`)
  return value === null ? invalid(`Cluster-level ${MIN_INSYNC_REPLICAS} cannot be removed while ELR is enabled.`) : null
}
