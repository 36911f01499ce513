// Decides AlterConfigs and IncrementalAlterConfigs for groups. Pure.
import { validateGroupConfig, validateGroupConfigs } from '../../config/group-configs.ts'
import { RESOURCE_GROUP } from '../../metadata/configs.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { MetadataRecord } from '../../wire/generated/metadata-records.ts'
import type { ApiError, CommandOf, ConfigChanges, ResultOf } from '../commands.ts'
import type { ControllerState, Outcome } from '../state.ts'
import { applyChange, configRecords } from './config-changes.ts'

export function alterGroupConfigs(
  { image }: ControllerState,
  { groups, settings, isWhole, validateOnly }: CommandOf<'alter-group-configs'>,
): Outcome<ResultOf<'alter-group-configs'>> {
  const records: MetadataRecord[] = []
  const settingOf = (name: string) => settings[name]!
  const alter = ({ name: groupId, changes }: ConfigChanges): ApiError | null => {
    const before = image.configs.of(RESOURCE_GROUP, groupId) ?? new Map<string, string>()
    const after = new Map(isWhole ? [] : before)
    const error = changes.map((change) => applyChange(change, after, undefined)).find((each) => each !== null)
    if (error !== undefined) return error
    const changed = [...configRecords(RESOURCE_GROUP, groupId, before, after)]
    if (changed.length === 0) return null
    const problems = changed.map(({ name, value }) =>
      value === null ? null : validateGroupConfig(name, value, settingOf),
    )
    const message = problems.find((each) => each !== null) ?? validateGroupConfigs(after, settingOf)
    if (message !== null) return { code: ErrorCode.InvalidConfig, message }
    records.push(...changed)
    return null
  }
  const result = groups.map((group) => ({ name: group.name, error: alter(group) }))
  return { records: validateOnly ? [] : records, result }
}
