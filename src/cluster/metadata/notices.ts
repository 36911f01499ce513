// Names the stored ACLs and configs that this release does not understand, for the log and for `millrace status`. They
// stay stored. Pure.
//
// No notice has the value of a config, since an unknown one may be a secret.
import { changeableDefaults } from '../../base/config/changeable-defaults.ts'
import { validateConfigValue } from '../../base/config/config-value.ts'
import { factsOf } from '../../base/config/given.ts'
import { isSetterConfig } from '../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS, type GroupConfigName } from '../../base/config/groups/group-configs.ts'
import { offsetResetOf } from '../../base/config/groups/offset-reset.ts'
import { SUBSCRIPTION_CONFIGS } from '../../base/config/metric-subscriptions.ts'
import { topicConfigs } from '../../base/config/topic-configs.ts'
import { type KeyFacts, parseValue } from '../../base/config/values.ts'
import { formatAcl } from '../../base/model/acl.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { RESOURCE_BROKER, RESOURCE_CLIENT_METRICS, RESOURCE_GROUP, RESOURCE_KINDS, RESOURCE_TOPIC } from './configs.ts'
import type { MetadataImage } from './image.ts'
import { isHiddenResource } from './typed-state.ts'

/** ACLs and configs get this many notices each, so that neither hides the other. */
const NOTICES_MAX = 10
const NAMED_MAX = 3

export function metadataNotices({ security, configs }: MetadataImage): string[] {
  const resources = new Map<string, string[]>()
  for (const { type, name: resource, configs: stored } of configs.all()) {
    for (const [name, value] of stored) {
      const part = unknownPartOf(type, resource, name, value)
      if (part === null) continue
      const text = `this release does not know the ${part} of the ${RESOURCE_KINDS[type] ?? `type ${type}`} config ${name}`
      resources.getOrInsert(text, []).push(resource || 'all brokers')
    }
  }
  const ofAcls = Array.from(security.acls.warnings, ([acl, warning]) => `the ACL "${formatAcl(acl)}" ${warning}`)
  const ofConfigs = Array.from(
    resources,
    ([text, names]) =>
      `${text}: it is kept, but not applied, for ${firstOf(names.sort(), NAMED_MAX, 'more').join(', ')}`,
  )
  return [
    ...firstOf(ofAcls.sort(), NOTICES_MAX, 'more ACLs do not do what they say'),
    ...firstOf(ofConfigs.sort(), NOTICES_MAX, 'more configs are not known'),
  ]
}

export function isUnknownConfig(record: AnyMetadataRecord): boolean {
  return (
    record.type === 'ConfigRecord' &&
    record.value !== null &&
    unknownPartOf(record.resourceType, record.resourceName, record.name, record.value) !== null
  )
}

function unknownPartOf(type: number, resource: string, name: string, value: string): 'name' | 'value' | null {
  const byFacts = (facts: KeyFacts | undefined) =>
    facts === undefined ? 'name' : 'problem' in parseValue(value, facts) ? 'value' : null
  switch (type) {
    case RESOURCE_TOPIC: {
      const config = topicConfigs.get(name)
      if (config === undefined) return 'name'
      return validateConfigValue(name, config.type, config.rule, value) === null ? null : 'value'
    }
    case RESOURCE_BROKER:
      return isHiddenResource(type, resource) ? null : byFacts(changeableDefaults.get(name) ?? factsOf(name))
    case RESOURCE_GROUP:
      if (name === 'share.auto.offset.reset' && offsetResetOf(value.trim()) === null) return 'value'
      return isSetterConfig(name) ? null : byFacts(GROUP_CONFIGS.get(name as GroupConfigName))
    default:
      return type === RESOURCE_CLIENT_METRICS && Object.hasOwn(SUBSCRIPTION_CONFIGS, name) ? null : 'name'
  }
}

function firstOf(all: readonly string[], count: number, rest: string): readonly string[] {
  return all.length <= count ? all : [...all.slice(0, count), `and ${all.length - count} ${rest}`]
}
