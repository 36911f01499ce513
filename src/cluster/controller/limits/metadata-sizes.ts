// Keeps the size of each kind of metadata that requests can add without end. Pure.
//
// Every thread of every node holds all of it, also after a restart. So room.ts refuses what would exceed a limit.
import { entityKey } from '../../../base/model/quota.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { RESOURCE_KINDS, RESOURCE_TOPIC } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isHiddenResource } from '../../metadata/typed-state.ts'

/** About this much of an image belongs to an entry beside its strings. */
const ENTRY_BYTES = 64
const FEATURE_PREFIX = /^millrace\.(copy\.)?[a-z]+/

/** Bytes by the plural name of a kind, such as `group configs`. */
export type Sizes = Map<string, number>

export class MetadataSizes {
  readonly #image: MetadataImage
  /** It is null until a command needs it, so that a new controller does not wait for the scan. */
  #sizes: Sizes | null = null

  constructor(image: MetadataImage) {
    this.#image = image
  }

  current(): ReadonlyMap<string, number> {
    if (this.#sizes !== null) return this.#sizes
    const sizes: Sizes = new Map()
    for (const { type, name, configs } of this.#image.configs.all()) {
      for (const [key, value] of configs) add(sizes, configKind(type, name, key), bytesOf(name, key, value))
    }
    for (const record of this.#image.security.records()) addSecurity(sizes, record, 1)
    this.#sizes = sizes
    return sizes
  }

  /** The image must not have these records yet. */
  beforeApplying(records: readonly AnyMetadataRecord[]): void {
    if (this.#sizes === null) return
    for (const [kind, bytes] of growthBy(records, this.#image)) add(this.#sizes, kind, bytes)
  }
}

/** Returns by how much the records would change each kind. No two of them may change the same entry. */
export function growthBy(records: readonly AnyMetadataRecord[], image: MetadataImage): Sizes {
  const growth: Sizes = new Map()
  for (const record of records) {
    if (record.type === 'ConfigRecord') {
      const { resourceType, resourceName, name, value } = record
      const before = image.configs.of(resourceType, resourceName)?.get(name) ?? null
      const sizeOf = (text: string | null) => (text === null ? 0 : bytesOf(resourceName, name, text))
      add(growth, configKind(resourceType, resourceName, name), sizeOf(value) - sizeOf(before))
    } else if (record.type === 'RemoveTopicRecord') {
      const topic = image.topics.byId(record.topicId)?.name ?? ''
      for (const [name, value] of image.configs.ofTopic(topic) ?? [])
        add(growth, configKind(RESOURCE_TOPIC, topic, name), -bytesOf(topic, name, value))
    } else {
      addSecurity(growth, record, 1)
      addSecurity(growth, replacedBy(record, image), -1)
    }
  }
  return growth
}

/** Returns the ACL, the credential or the quota that the record replaces or removes. */
function replacedBy(record: AnyMetadataRecord, { security }: MetadataImage): AnyMetadataRecord | undefined {
  switch (record.type) {
    case 'RemoveAccessControlEntryRecord':
      return security.acls.byId(record.id)
    case 'UserScramCredentialRecord':
    case 'RemoveUserScramCredentialRecord':
      return security.users.get(record.name)?.get(record.mechanism)
    case 'ClientQuotaRecord':
      return security.quotas.get(entityKey(record.entity))?.values.has(record.key)
        ? { ...record, remove: false }
        : undefined
    default:
      return undefined
  }
}

/** Delegation tokens have limits of their own, for each owner. */
function addSecurity(sizes: Sizes, record: AnyMetadataRecord | undefined, sign: 1 | -1): void {
  if (record?.type === 'AccessControlEntryRecord')
    add(sizes, 'ACLs', sign * bytesOf(record.resourceName, record.principal, record.host))
  else if (record?.type === 'UserScramCredentialRecord')
    add(sizes, 'SCRAM users', sign * bytesOf(record.name, record.salt, record.storedKey, record.serverKey))
  else if (record?.type === 'ClientQuotaRecord' && !record.remove)
    add(sizes, 'quotas', sign * bytesOf(entityKey(record.entity), record.key))
}

/** Tenants can add to the hidden state of features, which must not use up the room for an operator's broker configs. */
function configKind(resourceType: number, resourceName: string, name: string): string {
  if (isHiddenResource(resourceType, resourceName))
    return `the state of ${FEATURE_PREFIX.exec(name)?.[0] ?? 'other features'}`
  return `${RESOURCE_KINDS[resourceType] ?? 'other'} configs`
}

function bytesOf(...parts: readonly (string | Uint8Array)[]): number {
  return parts.reduce((sum, part) => sum + Buffer.byteLength(part), ENTRY_BYTES)
}

function add(sizes: Sizes, kind: string, bytes: number): void {
  sizes.set(kind, (sizes.get(kind) ?? 0) + bytes)
}
