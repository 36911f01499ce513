// Defines the topic configs of tiered storage: Kafka's, and those that a restore sets. Pure data.

import type { Rule, TopicConfig } from '../../../base/config/config-value.ts'
import { atLeast, between, topicConfig } from '../../../base/config/config-value.ts'
import { TIER_FIRST_EPOCH, TIER_FOLDER, TIER_PAUSED } from './topic-tiering.ts'

const folderName: Rule = (value) =>
  /^([\w.-]{1,200}-[\w-]{22})?$/.test(value.trim()) ? null : 'Value must be a folder that `millrace tier list` shows'

const OF_RESTORE = [
  topicConfig(
    TIER_PAUSED,
    'BOOLEAN',
    'false',
    null,
  )(
    'Whether retention and compaction leave a tiered topic alone. A restore sets it, and `millrace tier resume` ends it.',
  ),
  topicConfig(
    TIER_FIRST_EPOCH,
    'INT',
    '0',
    between(0, 2 ** 30),
  )('The leader epoch with which a restored topic begins. `millrace tier restore` sets it.'),
  topicConfig(
    TIER_FOLDER,
    'STRING',
    '',
    folderName,
  )('The folder of a restored topic in the store. `millrace tier restore` sets it.'),
]

export const TIER_TOPIC_CONFIGS: readonly TopicConfig[] = [
  topicConfig(
    'local.retention.bytes',
    'LONG',
    '-2',
    atLeast(-2),
    'log.local.retention.bytes',
  )('In a tiered topic, uploaded segments leave the disk above this partition size. -2 means retention.bytes.'),
  topicConfig(
    'local.retention.ms',
    'LONG',
    '-2',
    atLeast(-2),
    'log.local.retention.ms',
  )('In a tiered topic, uploaded segments leave the disk at this age. -2 means retention.ms.'),
  ...OF_RESTORE.map((config) => ({ ...config, isManaged: true as const })),
  topicConfig(
    'remote.copy.lag.bytes',
    'LONG',
    '-1',
    atLeast(-1),
    'log.remote.copy.lag.bytes',
  )(
    'A segment that waits for remote.copy.lag.ms is uploaded once this many bytes follow it. -1 means local.retention.bytes, which also caps it.',
  ),
  topicConfig(
    'remote.copy.lag.ms',
    'LONG',
    '0',
    atLeast(-1),
    'log.remote.copy.lag.ms',
  )(
    'A sealed segment is uploaded once its latest record has this age. -1 means local.retention.ms, which also caps it.',
  ),
  topicConfig(
    'remote.log.copy.disable',
    'BOOLEAN',
    'false',
    null,
  )('Stops uploads and eviction. The records in the tier stay readable.'),
  topicConfig(
    'remote.log.delete.on.disable',
    'BOOLEAN',
    'false',
    null,
  )('Allows remote.storage.enable to be switched off, which deletes the records in the tier.'),
  topicConfig(
    'remote.storage.enable',
    'BOOLEAN',
    'false',
    null,
  )('Whether sealed segments are uploaded to the store of millrace.tier.url.'),
]
