// Finds metadata that protects data in a way that this node cannot enforce: ACLs without an authorizer, and
// some stored broker settings. A node refuses to run on such metadata. Pure.

import { CORDONED, validateCordoned } from '../../base/config/cordoned-directories.ts'
import { quote } from '../../base/config/given.ts'
import { validateStoredSetting } from '../../base/config/protective-settings.ts'
import { STANDARD_AUTHORIZER } from '../../base/config/security/classes.ts'
import { validateStoredSecurity } from '../../base/config/security/stored-stores.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { RESOURCE_BROKER } from './configs.ts'
import type { MetadataImage } from './image.ts'
import { isHiddenResource } from './typed-state.ts'

export type JudgedSettings = Pick<
  Settings,
  'node.id' | 'given' | 'millrace.metadata.ignore' | 'security' | 'cluster' | 'log.dirs'
>

/**
 * Says whether the record may change the result of `validateProtections`. The end of a transaction applies all its
 * records.
 */
export function mayProtect(record: AnyMetadataRecord): boolean {
  if (record.type === 'ConfigRecord')
    return record.resourceType === RESOURCE_BROKER && !isHiddenResource(RESOURCE_BROKER, record.resourceName)
  return record.type.endsWith('AccessControlEntryRecord') || record.type === 'EndTransactionRecord'
}

/** Returns why the node must not run on this metadata, and what to do about it; null if it may run. */
export function validateProtections(image: MetadataImage, settings: JudgedSettings): string | null {
  const ignored = settings['millrace.metadata.ignore']
  const errors = [
    ...(ignored.includes('acls') || settings.security.authorizer !== null ? [] : aclErrors(image)),
    ...storedSettingErrors(image, settings),
    ...cordonErrors(image, settings),
  ]
  return errors.length === 0 ? null : errors.join('. Also, ')
}

/** Returns the settings that the metadata has for a broker. Those for this broker override those for all brokers. */
export function storedSettingsOf({ configs }: MetadataImage, nodeId: number): ReadonlyMap<string, string> {
  return new Map(['', `${nodeId}`].flatMap((name) => [...(configs.of(RESOURCE_BROKER, name) ?? [])]))
}

function cordonErrors(image: MetadataImage, settings: JudgedSettings): string[] {
  const text = storedSettingsOf(image, settings['node.id']).get(CORDONED) ?? settings.given[CORDONED] ?? ''
  const message = validateCordoned(text, settings, image.features.get('metadata.version'))
  return message === null ? [] : [`${CORDONED}=${text} ${message}`]
}

function aclErrors({ security }: MetadataImage): string[] {
  const { count } = security.acls
  if (count === 0) return []
  return [
    `the metadata has ACLs (${count}), and this node has no authorizer: every client could read and write all. Set ` +
      `authorizer.class.name=${STANDARD_AUTHORIZER}, or accept that with millrace.metadata.ignore=acls`,
  ]
}

function storedSettingErrors(image: MetadataImage, { given, security, 'node.id': nodeId }: JudgedSettings): string[] {
  return [...storedSettingsOf(image, nodeId)].flatMap(([key, text]) => {
    const message =
      validateStoredSetting(key, text, given[key]) ?? validateStoredSecurity(key, text, given[key], security)
    if (message === null) return []
    return `${quote({ key, text, source: 'stored in the metadata' })} ${message}. kafka-configs.sh --delete-config removes it`
  })
}
