// Applies config changes of a topic or a broker, and turns them into records. Pure.
import { listOf, validateValueSize } from '../../../base/config/config-value.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ConfigRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { ResourceConfigs } from '../../metadata/configs.ts'
import type { ApiError, ConfigChange } from '../commands.ts'

interface Definition {
  readonly type: string
  readonly default: string | null
}

/** Applies one change to `configs`, or returns the error. `definition` is undefined for an unknown config. */
export function applyChange(
  { name, operation, value, ifUnset }: ConfigChange,
  configs: Map<string, string>,
  definition: Definition | undefined,
): ApiError | null {
  switch (operation) {
    case 'set':
      if (ifUnset && (configs.get(name) ?? value) !== value)
        return { code: ErrorCode.InvalidUpdateVersion, message: `${name} has been set meanwhile.` }
      return set(configs, name, value)
    case 'delete':
      configs.delete(name)
      return null
    case 'append':
    case 'subtract': {
      if (definition?.type !== 'LIST') {
        const message = `Can't ${operation.toUpperCase()} to key ${name} because its type is not LIST.`
        return { code: ErrorCode.InvalidConfig, message }
      }
      const items = listOf(configs.get(name) ?? definition.default ?? '')
      const changed = new Set(listOf(value))
      const after =
        operation === 'append' ? [...new Set([...items, ...changed])] : items.filter((item) => !changed.has(item))
      return set(configs, name, after.join(','))
    }
  }
}

/** The limit applies to the result, since appends of any size add up. */
function set(configs: Map<string, string>, name: string, value: string): ApiError | null {
  const message = validateValueSize(value)
  if (message !== null) return { code: ErrorCode.InvalidConfig, message }
  configs.set(name, value)
  return null
}

/** Yields the records that turn `before` into `after`. */
export function* configRecords(
  resourceType: number,
  resourceName: string,
  before: ResourceConfigs,
  after: ResourceConfigs,
): Generator<ConfigRecord> {
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const value = after.get(name) ?? null
    if (value === (before.get(name) ?? null)) continue
    yield { type: 'ConfigRecord', resourceType, resourceName, name, value }
  }
}
