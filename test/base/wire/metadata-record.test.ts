import { expect, test } from 'vitest'
import { DecodeError } from '../../../src/base/wire/errors.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { readMetadataRecord, writeMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { brokerRecord } from '../../cluster/metadata/records.ts'
import { readerOf } from './support/messages.ts'

const topicId = 'AAECAwQFBgcICQoLDA0ODw'

/** Framed by Kafka 4.3.0's MetadataRecordSerde. */
const framed: readonly [string, MetadataRecord, string][] = [
  [
    'a topic',
    { type: 'TopicRecord', name: 'events', topicId },
    '010200076576656e7473000102030405060708090a0b0c0d0e0f00',
  ],
  [
    'a partition change',
    {
      type: 'PartitionChangeRecord',
      partitionId: 4,
      topicId,
      isr: [1, 2],
      leader: 2,
      replicas: null,
      removingReplicas: null,
      addingReplicas: null,
      leaderRecoveryState: -1,
      directories: null,
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
    },
    '01050200000004000102030405060708090a0b0c0d0e0f020009030000000100000002010400000002',
  ],
  ['nothing', { type: 'NoOpRecord' }, '01140000'],
]

test.each(framed)('%s in its frame', (_name, record, hex) => {
  const writer = new Writer()
  writeMetadataRecord(writer, record)
  expect(Buffer.from(writer.written()).toString('hex')).toBe(hex)
  expect(readMetadataRecord(readerOf(writer.written()))).toEqual(record)
})

test('a kept record is written as it was read', () => {
  const bytes = Buffer.from('0115000102030405', 'hex')
  const record = readMetadataRecord(readerOf(bytes))
  expect(record).toEqual({ type: 'KeptRecord', key: 21, version: 0, fields: Uint8Array.of(1, 2, 3, 4, 5) })
  const writer = new Writer()
  writeMetadataRecord(writer, record)
  expect(Buffer.compare(writer.written(), bytes)).toBe(0)
})

test('a broker record is written as of metadata.version 4.0, or in the version that its fields need', () => {
  const change: MetadataRecord = {
    type: 'BrokerRegistrationChangeRecord',
    brokerId: 1,
    brokerEpoch: 2,
    fenced: -1,
    inControlledShutdown: 1,
    logDirs: [topicId],
    cordonedLogDirs: null,
  }
  const records: [MetadataRecord, number][] = [
    [change, 2],
    [{ ...change, cordonedLogDirs: [topicId] }, 3],
    [brokerRecord(1), 3],
    [brokerRecord(1, { cordonedLogDirs: [] }), 4],
  ]
  for (const [record, version] of records) {
    const writer = new Writer()
    writeMetadataRecord(writer, record)
    expect(writer.written()[2]).toBe(version)
    expect(readMetadataRecord(readerOf(writer.written()))).toEqual(record)
  }
})

test.each([
  ['a frame of another version', [2, 2, 0]],
  ['a key that is none', [1, 99, 0]],
  ['a version to come', [1, 2, 1, 1]],
  ['nothing at all', []],
])('%s is a DecodeError', (_name, bytes) => {
  expect(() => readMetadataRecord(readerOf(Uint8Array.from(bytes)))).toThrow(DecodeError)
})
