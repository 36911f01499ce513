// Finds metadata that protects data in a way that millrace cannot: ACLs, tiered topics, and some stored settings of brokers. Apache Kafka
// has written it. A node refuses to run on it. Pure.
import { quote } from '../config/given.ts'
import { storedSettingRefusal } from '../config/protective-settings.ts'
import type { Settings } from '../config/settings.ts'
import { type AnyMetadataRecord, aclCount } from '../wire/metadata-record.ts'
import { RESOURCE_BROKER, RESOURCE_TOPIC } from './configs.ts'
import type { MetadataImage } from './image.ts'

export type JudgedSettings = Pick<Settings, 'node.id' | 'given' | 'millrace.metadata.ignore'>

const TIERED = 'remote.storage.enable'
const NAMED_MAX = 5

/** Whether `protectionsRefusal` may change with this record. The end of a transaction makes all its records count. */
export function mayProtect(record: AnyMetadataRecord): boolean {
  if (record.type === 'ConfigRecord') return record.resourceType === RESOURCE_BROKER || record.name === TIERED
  return record.type === 'KeptRecord' || record.type === 'EndTransactionRecord'
}

/** Says why the node must not run on this metadata, and how to go on. Null if it may. */
export function protectionsRefusal(image: MetadataImage, settings: JudgedSettings): string | null {
  const ignored = settings['millrace.metadata.ignore']
  const refusals = [
    ...(ignored.includes('acls') ? [] : aclRefusals(image)),
    ...(ignored.includes('tiering') ? [] : tieringRefusals(image)),
    ...storedRefusals(image, settings),
  ]
  return refusals.length === 0 ? null : refusals.join('. Also, ')
}

/** The settings that the metadata has for a broker. Its own win over those for all brokers. */
export function storedSettingsOf({ configs }: MetadataImage, nodeId: number): ReadonlyMap<string, string> {
  return new Map(['', `${nodeId}`].flatMap((name) => [...(configs.of(RESOURCE_BROKER, name) ?? [])]))
}

export function tieredTopics({ configs }: MetadataImage): string[] {
  return [...configs.all()]
    .filter((each) => each.type === RESOURCE_TOPIC && each.configs.get(TIERED)?.trim().toLowerCase() === 'true')
    .map(({ name }) => name)
}

function aclRefusals({ kept }: MetadataImage): string[] {
  const count = aclCount(kept)
  if (count === 0) return []
  return [
    `the metadata has ACLs (${count}), which millrace cannot enforce: every client could read and write all. Remove them with ` +
      "Apache Kafka's kafka-acls.sh, or accept that with millrace.metadata.ignore=acls",
  ]
}

function tieringRefusals(image: MetadataImage): string[] {
  const topics = tieredTopics(image)
  if (topics.length === 0) return []
  const more = topics.length > NAMED_MAX ? ` and ${topics.length - NAMED_MAX} more` : ''
  return [
    `the metadata has topics with ${TIERED}=true (${topics.slice(0, NAMED_MAX).join(', ')}${more}), and millrace has no tiered ` +
      'storage: their records in the remote tier would be lost. Delete these topics or switch their tiering off with Apache Kafka, ' +
      'or give those records up with millrace.metadata.ignore=tiering',
  ]
}

function storedRefusals(image: MetadataImage, { given, 'node.id': nodeId }: JudgedSettings): string[] {
  return [...storedSettingsOf(image, nodeId)].flatMap(([key, text]) => {
    const words = storedSettingRefusal(key, text, given[key])
    if (words === null) return []
    return `${quote({ key, text, source: 'stored in the metadata' })} ${words}. kafka-configs.sh --delete-config removes it`
  })
}
