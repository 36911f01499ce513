// The metadata that decides who may do what, and how much: ACLs, SCRAM credentials, delegation tokens and client
// quotas. Pure; a part of the image on every thread.
import { javaAddress } from '../../base/lib/ip-address.ts'
import { addTo, removeFrom } from '../../base/lib/sets-by-key.ts'
import { EntityType, entityKey, type QuotaEntity } from '../../base/model/quota.ts'
import type {
  ClientQuotaRecord,
  DelegationTokenRecord,
  MetadataRecord,
  UserScramCredentialRecord,
} from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { AclsImage } from './acls.ts'

const TYPES = [
  'AccessControlEntryRecord',
  'RemoveAccessControlEntryRecord',
  'UserScramCredentialRecord',
  'RemoveUserScramCredentialRecord',
  'DelegationTokenRecord',
  'RemoveDelegationTokenRecord',
  'ClientQuotaRecord',
] as const
const TYPE_SET: ReadonlySet<string> = new Set(TYPES)

export type SecurityRecord = Extract<MetadataRecord, { type: (typeof TYPES)[number] }>

export function isSecurityRecord(record: AnyMetadataRecord): record is SecurityRecord {
  return TYPE_SET.has(record.type)
}

export interface EntityQuotas {
  readonly entity: QuotaEntity
  readonly values: Map<string, number>
}

export class SecurityImage {
  readonly acls = new AclsImage()
  /** By user name, and then by the number of the mechanism. */
  readonly users = new Map<string, Map<number, UserScramCredentialRecord>>()
  /** By token id. */
  readonly tokens = new Map<string, DelegationTokenRecord>()
  /** By `entityKey`. */
  readonly quotas = new Map<string, EntityQuotas>()
  /** The quotas of addresses, by `javaAddress`, since one may have several spellings. The default's name is empty. */
  readonly addressQuotas = new Map<string, Set<EntityQuotas>>()
  /** It rises with every change of a quota. */
  quotasVersion = 0
  /** It rises with every token and every user that is removed. */
  removalCount = 0
  /** It caches `iterationsOf`. */
  private readonly iterations = new Map<number, readonly number[]>()

  apply(record: SecurityRecord): void {
    if ('mechanism' in record) this.iterations.delete(record.mechanism)
    switch (record.type) {
      case 'AccessControlEntryRecord':
        this.acls.add(record)
        break
      case 'RemoveAccessControlEntryRecord':
        this.acls.remove(record.id)
        break
      case 'UserScramCredentialRecord':
        this.users.set(record.name, (this.users.get(record.name) ?? new Map()).set(record.mechanism, record))
        break
      case 'RemoveUserScramCredentialRecord':
        this.users.get(record.name)?.delete(record.mechanism)
        if (this.users.get(record.name)?.size === 0 && this.users.delete(record.name)) this.removalCount++
        break
      case 'DelegationTokenRecord':
        this.tokens.set(record.tokenId, record)
        break
      case 'RemoveDelegationTokenRecord':
        this.tokens.delete(record.tokenId)
        this.removalCount++
        break
      case 'ClientQuotaRecord':
        this.setQuota(record)
    }
  }

  /** Returns the iteration counts that users of the mechanism have, each once and in order. */
  iterationsOf(mechanism: number): readonly number[] {
    if (!this.iterations.has(mechanism)) {
      const all = [...this.users.values()].flatMap((credentials) => credentials.get(mechanism)?.iterations ?? [])
      this.iterations.set(
        mechanism,
        [...new Set(all)].sort((a, b) => a - b),
      )
    }
    return this.iterations.get(mechanism)!
  }

  /** Yields the records that rebuild this state. */
  *records(): Generator<SecurityRecord> {
    yield* this.acls.all()
    for (const credentials of this.users.values()) yield* credentials.values()
    yield* this.tokens.values()
    for (const { entity, values } of this.quotas.values()) {
      for (const [key, value] of values)
        yield { type: 'ClientQuotaRecord', entity: [...entity], key, value, remove: false }
    }
  }

  /**
   * Returns the records that turn this state into the one that `wanted` rebuilds. They must be applied in one batch.
   */
  changesTo(wanted: readonly SecurityRecord[]): SecurityRecord[] {
    const present = new Map(Array.from(this.records(), (record) => [subjectOf(record), record]))
    const changes = wanted.filter((record) => {
      const before = present.get(subjectOf(record))
      present.delete(subjectOf(record))
      return JSON.stringify(before) !== JSON.stringify(record)
    })
    return [...changes, ...Array.from(present.values(), removalOf)]
  }

  private setQuota({ entity, key, value, remove }: ClientQuotaRecord): void {
    const name = entityKey(entity)
    const quotas = this.quotas.get(name) ?? { entity, values: new Map() }
    if (remove) quotas.values.delete(key)
    else quotas.values.set(key, value)
    if (quotas.values.size > 0) this.quotas.set(name, quotas)
    else this.quotas.delete(name)
    if (entity[0]?.entityType === EntityType.Ip) {
      const address = javaAddress(entity[0].entityName ?? '')
      if (quotas.values.size > 0) addTo(this.addressQuotas, address, quotas)
      else removeFrom(this.addressQuotas, address, quotas)
    }
    this.quotasVersion++
  }
}

/** Two records have the same subject if the later one replaces the earlier. */
function subjectOf(record: SecurityRecord): string {
  if (record.type === 'ClientQuotaRecord') return `quota ${record.key} ${entityKey(record.entity)}`
  if ('tokenId' in record) return `token ${record.tokenId}`
  return 'id' in record ? `acl ${record.id}` : `user ${record.mechanism} ${record.name}`
}

function removalOf(record: SecurityRecord): SecurityRecord {
  if (record.type === 'ClientQuotaRecord') return { ...record, value: 0, remove: true }
  if ('tokenId' in record) return { type: 'RemoveDelegationTokenRecord', tokenId: record.tokenId }
  if ('id' in record) return { type: 'RemoveAccessControlEntryRecord', id: record.id }
  return { type: 'RemoveUserScramCredentialRecord', name: record.name, mechanism: record.mechanism }
}
