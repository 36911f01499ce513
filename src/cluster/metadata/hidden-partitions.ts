// Stores that clients are not told of a topic's last partitions yet, which are being filled for a growth. Pure.
//
// It is a config of the hidden broker, and comes before the records of those partitions.

import type { Uuid } from '../../base/model/uuid.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import { type ConfigsImage, HIDDEN_BROKER, hiddenRecord, RESOURCE_BROKER } from './configs.ts'

export interface Hiding {
  /** The number of partitions that clients are told. */
  readonly shownCount: number
  /** The growth's `Addition` gets this when the partitions are shown. */
  readonly awaitsReconnects: boolean
}

const NAME = /^millrace\.growth\.([^.]+)\.hidden$/

/** Returns the id of the topic that the hidden config is about, or undefined for any other config. */
export function hidingTopicIdOf(configName: string): Uuid | undefined {
  return NAME.exec(configName)?.[1]
}

export function hidingOf(configs: ConfigsImage, topicId: Uuid): Hiding | null {
  return JSON.parse(configs.of(RESOURCE_BROKER, HIDDEN_BROKER)?.get(nameOf(topicId)) ?? 'null')
}

/** With null the partitions are shown. */
export function hidingRecord(topicId: Uuid, hiding: Hiding | null): MetadataRecord {
  return hiddenRecord(nameOf(topicId), hiding && JSON.stringify(hiding))
}

function nameOf(topicId: Uuid): string {
  return `millrace.growth.${topicId}.hidden`
}
