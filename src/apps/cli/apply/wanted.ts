// Reads the state that a topics.yaml asks for. The keys are named as the options of `topic create`, `acl add` and
// `quota set`.
import { InvalidArgumentError } from 'commander'
import { KnownNames } from '../../../base/config/names.ts'
import { topicConfigs } from '../../../base/config/topic-configs.ts'
import type { Acl } from '../../../base/model/acl.ts'
import { EntityType, entityKey, formatEntity, type QuotaEntity, QuotaKey } from '../../../base/model/quota.ts'
import { aclsOf, checkNewAcl, collectOperations } from '../security/acl-options.ts'
import { InputError } from '../terminal.ts'
import { quoted, type Value } from './yaml-value.ts'

/** A controller takes no more in one request. */
const ACLS_MAX = 10_000
const ACL_LISTS = ['principal', 'host', 'topic', 'group', 'transactional-id', 'delegation-token', 'user-principal']
const ACL_KEYS = [...ACL_LISTS, 'operation', 'cluster', 'producer', 'consumer', 'prefixed', 'deny']
const ENTITY_TYPES = Object.values(EntityType)
const QUOTA_KEYS: readonly string[] = Object.values(QuotaKey)

export interface WantedTopic {
  readonly source: string
  readonly name: string
  readonly partitions: number | undefined
  readonly replicationFactor: number | undefined
  readonly configs: ReadonlyMap<string, string>
}

export interface WantedQuotas {
  readonly source: string
  readonly entity: QuotaEntity
  readonly values: ReadonlyMap<string, number>
}

/** A section that the file does not have is undefined. */
export interface Wanted {
  readonly topics: readonly WantedTopic[] | undefined
  readonly acls: readonly Acl[] | undefined
  readonly quotas: readonly WantedQuotas[] | undefined
}

/** Throws an `InputError` with the line and the cause. */
export function wantedOf(file: Value): Wanted {
  const sections = file.map(['topics', 'acls', 'quotas'])
  if (sections.size === 0) file.refuse('the file has none of topics, acls and quotas')
  const read = <Section>(name: string, reader: (section: Value) => Section) => {
    const section = sections.get(name)
    // A file that was cut off must not read as the wish to have none.
    if (section?.content === null)
      section.refuse(`${name} is empty: for none, write ${name === 'topics' ? '{}' : '[]'}`)
    return section && reader(section)
  }
  return { topics: read('topics', topicsOf), acls: read('acls', allAclsOf), quotas: read('quotas', quotasOf) }
}

function topicsOf(section: Value): WantedTopic[] {
  const byMetricName = new Map<string, string>()
  return Array.from(section.map(), ([name, topic]) => {
    if (!/^[\w.-]{1,249}$/.test(name))
      topic.refuse(`${quoted(name)} is no topic name: it has up to 249 of a-z, A-Z, 0-9, ".", "_" and "-"`)
    const twin = byMetricName.get(name.replaceAll('.', '_'))
    if (twin !== undefined) topic.refuse(`${name} collides with ${twin}: "." and "_" count as the same`)
    byMetricName.set(name.replaceAll('.', '_'), name)
    const keys = topic.map(['partitions', 'replication-factor', 'configs'])
    return {
      source: topic.source,
      name,
      partitions: countOf(keys.get('partitions'), 2 ** 31 - 1),
      replicationFactor: countOf(keys.get('replication-factor'), 2 ** 15 - 1),
      configs: new Map(Array.from(keys.get('configs')?.map() ?? [], ([key, value]) => [key, configOf(value)])),
    }
  })
}

function countOf(value: Value | undefined, max: number): number | undefined {
  if (value === undefined) return undefined
  const count = Number(value.number(true))
  return count >= 1 && count <= max ? count : value.refuse(`${value.name} must be 1 to ${max}`)
}

/** The broker judges the bounds, and names that only it may know. */
function configOf(value: Value): string {
  const type = topicConfigs.get(value.name)?.type
  const meant = type === undefined && new KnownNames(topicConfigs.keys()).likelyMeant(value.name)
  if (meant) value.refuse(`${quoted(value.name)} is no topic config; did you mean ${meant}?`)
  if (type === 'BOOLEAN') return `${value.boolean()}`
  if (type === 'INT' || type === 'LONG' || type === 'DOUBLE') return value.number(type !== 'DOUBLE')
  return type === 'LIST' ? value.texts().join() : value.text()
}

function allAclsOf(section: Value): Acl[] {
  const acls: Acl[] = []
  for (const entry of section.list()) {
    acls.push(...entryAclsOf(entry))
    if (acls.length > ACLS_MAX) entry.refuse(`the file makes more than ${ACLS_MAX} ACLs`)
  }
  return acls
}

function entryAclsOf(entry: Value): Acl[] {
  const keys = entry.map(ACL_KEYS)
  const [principal, host, ...resources] = ACL_LISTS.map((key) => (keys.has(key) ? namesOf(keys.get(key)!) : undefined))
  const [topic, group, transactionalId, delegationToken, userPrincipal] = resources
  if (principal === undefined) return entry.refuse('an ACL needs a principal')
  if (principal.length * (host?.length ?? 1) * resources.flatMap((each) => each ?? []).length > ACLS_MAX)
    entry.refuse(`the file makes more than ${ACLS_MAX} ACLs`)
  const isSet = (key: string) => keys.get(key)?.boolean() ?? false
  const flags = { cluster: isSet('cluster'), prefixed: isSet('prefixed'), deny: isSet('deny') }
  const roles = { producer: isSet('producer'), consumer: isSet('consumer') }
  const operations = keys.get('operation')?.texts() ?? []
  try {
    const operation = [...new Set(operations.flatMap((each) => collectOperations(each)))]
    const names = { principal, host, topic, group, transactionalId, delegationToken, userPrincipal }
    const acls = aclsOf({ ...names, ...flags, ...roles, operation })
    acls.forEach(checkNewAcl)
    return acls
  } catch (error) {
    if (!(error instanceof InputError || error instanceof InvalidArgumentError)) throw error
    return entry.refuse(error.message.replace(', or another of --help', ', or another').replace(/(?<=^| )--/g, ''))
  }
}

/** The subject of a certificate has commas, but no second `User:`. */
function namesOf(value: Value): string[] {
  const names = value.texts()
  if (names.length === 0 || names.includes('')) value.refuse(`${value.name} is empty`)
  if (typeof value.content === 'string' && (value.name.endsWith('principal') ? /[, ]User:/ : /,/).test(value.content))
    value.refuse(`write ${value.name} as a list: [a, b] for several names, or ["a,b"] for one with a comma`)
  return names
}

function quotasOf(section: Value): WantedQuotas[] {
  const sources = new Map<string, string>()
  return section.list().map((entry) => {
    const keys = entry.map([...ENTITY_TYPES.flatMap((type) => [type, `default-${type}`]), ...QUOTA_KEYS])
    const entity = ENTITY_TYPES.flatMap((entityType) => {
      const entityName = keys.get(entityType)?.text() ?? null
      const isDefault = keys.get(`default-${entityType}`)?.boolean() ?? false
      if (isDefault && entityName !== null) entry.refuse(`${entityType} and default-${entityType} exclude each other`)
      if (entityName === '*') entry.refuse(`a quota has no wildcard: write default-${entityType}: true`)
      if (entityType === EntityType.User && entityName?.startsWith('User:'))
        entry.refuse('a quota names its user without User:')
      return isDefault || entityName !== null ? [{ entityType, entityName }] : []
    })
    if (entity.length === 0) entry.refuse('a quota needs a user, a client-id or an ip, or the default of one')
    const earlier = sources.get(entityKey(entity))
    if (earlier !== undefined) entry.refuse(`${formatEntity(entity)} is there twice: see ${earlier}`)
    sources.set(entityKey(entity), entry.source)
    const values = new Map(
      [...keys].flatMap(([key, value]) => (QUOTA_KEYS.includes(key) ? [[key, rateOf(value)]] : [])),
    )
    if (values.size === 0) entry.refuse(`a quota needs one of ${QUOTA_KEYS.join(', ')}`)
    return { source: entry.source, entity, values }
  })
}

function rateOf(value: Value): number {
  const rate = Number(value.number(false))
  return rate > 0 && Number.isSafeInteger(Math.ceil(rate))
    ? rate
    : value.refuse(`${value.name} must be above 0 and below 2^53`)
}
