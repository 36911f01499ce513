import { expect, test } from 'vitest'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { RunRecordKeeper } from '../../../src/server/broker/directories/run-record.ts'
import type { RunRecord } from '../../../src/storage/shard-storage/recovery/last-run.ts'
import { brokerRecord, configRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'

test('a topic is recorded as unsynced, however soon it follows other metadata', async () => {
  const image = new MetadataImage()
  const stored: RunRecord[] = []
  const keeper = new RunRecordKeeper({
    settings: { 'node.id': 1, given: {} },
    incarnationId: uuid(7),
    bootId: 'boot',
    unsyncedTopics: [],
    lossMs: 4711,
    isAlone: false,
    store: async (record) => {
      stored.push(record)
    },
    onFailure: (error) => {
      throw error
    },
  })
  const apply = (...records: MetadataRecord[]) => {
    image.apply({ offset: image.offset + records.length, epoch: 1, records })
    keeper.onMetadata(image, records)
  }
  apply(brokerRecord(1, { incarnationId: uuid(7), brokerEpoch: 5 }))
  await keeper.settled()
  // All of this happens within one turn of the event loop.
  apply(configRecord('fast', 'millrace.durability', 'os'))
  apply(topicRecord('fast', 1))
  await keeper.settled()
  expect(stored.at(-1)).toEqual({ brokerEpoch: 5, bootId: 'boot', unsyncedTopics: [uuid(1)], lossMs: 4711 })
})
