// Decides AlterClientQuotas (KIP-546). Pure.
import { addressToBytes } from '../../../base/lib/ip-address.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { EntityType, entityKey, formatEntity, type QuotaEntity, QuotaKey } from '../../../base/model/quota.ts'
import type { AlteredEntry, OpData } from '../../../base/wire/generated/49-alter-client-quotas.ts'
import type { ClientQuotaRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { CommandOf, ResultOf } from '../commands.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'

/** The largest value of each key, and whether it must be a whole number. */
const CLIENT_KEYS: ReadonlyMap<string, Bounds> = new Map([
  [QuotaKey.Produce, { max: 2 ** 63, isWhole: true }],
  [QuotaKey.Fetch, { max: 2 ** 63, isWhole: true }],
  [QuotaKey.Request, { max: Number.MAX_VALUE, isWhole: false }],
  [QuotaKey.Mutation, { max: Number.MAX_VALUE, isWhole: false }],
])
const ADDRESS_KEYS: ReadonlyMap<string, Bounds> = new Map([[QuotaKey.Connection, { max: 2 ** 31 - 1, isWhole: true }]])

interface Bounds {
  readonly max: number
  readonly isWhole: boolean
}

/** An entity that has an error changes nothing. */
export function alterClientQuotas(
  state: ControllerState,
  { entries, validateOnly }: CommandOf<'alter-client-quotas'>,
): Outcome<ResultOf<'alter-client-quotas'>> {
  const judged = new Map<string, { entry: AlteredEntry; problem: string | null }>()
  for (const entry of entries) {
    const key = entityKey(entry.entity)
    const problem = judged.has(key) ? `Ignoring duplicate entity ${formatEntity(entry.entity)}` : validateEntry(entry)
    judged.set(key, { entry, problem })
  }
  const room = new Room(state)
  const records: ClientQuotaRecord[] = []
  const result = Array.from(judged.values(), ({ entry, problem }) => {
    const { entity } = entry
    if (problem !== null) return { entity, error: { code: ErrorCode.InvalidRequest, message: problem } }
    const changes = changesOf(state, entry)
    const error = room.take(changes)
    if (error === null && !validateOnly) records.push(...changes)
    return { entity, error }
  })
  return { records, result }
}

function changesOf({ image }: ControllerState, { entity, ops }: AlteredEntry): ClientQuotaRecord[] {
  const current = image.security.quotas.get(entityKey(entity))?.values
  return ops
    .filter(({ key, value, remove }) => current?.get(key) !== (remove ? undefined : value))
    .map(({ key, value, remove }) => ({ type: 'ClientQuotaRecord', entity, key, value: remove ? 0 : value, remove }))
}

function validateEntry({ entity, ops }: AlteredEntry): string | null {
  if (new Set(ops.map(({ key }) => key)).size < ops.length) return `Duplicate quota key for ${formatEntity(entity)}`
  const keys = entity.some(({ entityType }) => entityType === EntityType.Ip) ? ADDRESS_KEYS : CLIENT_KEYS
  return validateEntity(entity) ?? ops.map((op) => validateValue(op, keys)).find((problem) => problem !== null) ?? null
}

function validateEntity(entity: QuotaEntity): string | null {
  if (entity.length === 0) return 'Invalid empty client quota entity'
  const types = new Set<string>()
  for (const { entityType, entityName } of entity) {
    if (!Object.values<string>(EntityType).includes(entityType))
      return `Unhandled client quota entity type: ${entityType}`
    if (types.has(entityType)) return `Invalid client quota entity, duplicate entity entry ${entityType}`
    types.add(entityType)
    if (entityName === '') return `Empty ${entityType} not supported`
    if (entityType !== EntityType.Ip) continue
    if (entity.length > 1)
      return 'Invalid quota entity combination: an IP cannot be combined with a user or a client id'
    // A quota for a host name would match no connection.
    if (entityName !== null && addressToBytes(entityName) === null) return `${entityName} is not a valid IP address.`
  }
  return null
}

function validateValue({ key, value, remove }: OpData, keys: ReadonlyMap<string, Bounds>): string | null {
  if (remove) return null
  const bounds = keys.get(key)
  if (bounds === undefined) return `Invalid configuration key ${key}`
  if (!(value > 0)) return `Quota ${key} must be greater than 0`
  if (value > bounds.max) return `Proposed value for ${key} is too large.`
  return bounds.isWhole && value % 1 > 1e-6 ? `${key} cannot be a fractional value.` : null
}
