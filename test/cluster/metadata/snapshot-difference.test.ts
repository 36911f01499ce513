import { expect, test } from 'vitest'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { loadSnapshot } from '../../../src/cluster/metadata/snapshot-difference.ts'
import { brokerRecord, configRecord, partitionRecord, topicRecord } from './records.ts'

const feature = (name: string, featureLevel: number): MetadataRecord => ({
  type: 'FeatureLevelRecord',
  name,
  featureLevel,
})
const migration = (field: number): AnyMetadataRecord => ({
  type: 'KeptRecord',
  key: 21,
  version: 0,
  fields: Uint8Array.of(field),
})

function imageOf(records: AnyMetadataRecord[]): MetadataImage {
  const image = new MetadataImage()
  image.apply({ offset: 10, epoch: 1, records: structuredClone(records) })
  return image
}

function snapshotOf(offset: number, epoch: number, records: AnyMetadataRecord[]) {
  return { offset, epoch, records, outline: records.filter(({ type }) => type !== 'PartitionRecord') }
}

const before = [
  feature('metadata.version', 25),
  feature('gone', 1),
  brokerRecord(1),
  brokerRecord(2),
  brokerRecord(3),
  topicRecord('same', 1),
  configRecord('same', 'retention.ms', '1'),
  partitionRecord(1, 0),
  topicRecord('changed', 2),
  configRecord('changed', 'retention.ms', '1'),
  configRecord('changed', 'segment.ms', '1'),
  partitionRecord(2, 0),
  partitionRecord(2, 1),
  topicRecord('gone', 3),
  configRecord('gone', 'retention.ms', '1'),
  partitionRecord(3, 0),
  topicRecord('made-again', 4),
  configRecord('made-again', 'retention.ms', '1'),
  partitionRecord(4, 0),
  migration(1),
]
const snapshot = [
  feature('metadata.version', 30),
  brokerRecord(1),
  brokerRecord(3, { fenced: true }),
  topicRecord('same', 1),
  partitionRecord(1, 0),
  topicRecord('changed', 2),
  partitionRecord(2, 0),
  partitionRecord(2, 1, { leader: 2, leaderEpoch: 1, partitionEpoch: 4 }),
  partitionRecord(2, 2),
  topicRecord('made-again', 5),
  partitionRecord(5, 0),
  topicRecord('new', 6),
  partitionRecord(6, 0),
  configRecord('same', 'retention.ms', '1'),
  configRecord('changed', 'retention.ms', '2'),
  configRecord('made-again', 'retention.ms', '1'),
  migration(2),
  { type: 'ProducerIdsRecord', brokerId: 1, brokerEpoch: 11, nextProducerId: 3000 } as const,
]

test('a snapshot takes the place of everything, and listeners hear only what it changes', () => {
  const image = imageOf(before)
  const other = new MetadataImage()
  other.begin(structuredClone(image.copy()))
  const heard: string[] = []
  other.listen({
    topicCreated: ({ name }) => heard.push(`created ${name}`),
    topicDeleted: ({ name }) => heard.push(`deleted ${name}`),
    partitionAdded: ({ name }, partition) => heard.push(`added ${name}-${partition}`),
    partitionChanged: ({ name }, partition) => heard.push(`changed ${name}-${partition}`),
    configsChanged: (_, name) => heard.push(`configs ${name}`),
    batchApplied: (offset) => heard.push(`offset ${offset}`),
  })
  const [batch] = loadSnapshot(image, snapshotOf(90, 3, structuredClone(snapshot)))
  other.apply(structuredClone(batch!))
  const sorted = (each: MetadataImage) => [...imageRecords(each)].map((record) => JSON.stringify(record)).sort()
  expect(sorted(image)).toEqual(sorted(imageOf(snapshot)))
  expect([image.offset, image.epoch]).toEqual([90, 3])
  expect([...imageRecords(other)].filter(({ type }) => type !== 'KeptRecord')).toEqual(
    [...imageRecords(image)].filter(({ type }) => type !== 'KeptRecord'),
  )
  expect(heard).toEqual([
    'deleted gone',
    'deleted made-again',
    'configs changed',
    'changed changed-1',
    'added changed-2',
    'created made-again',
    'added made-again-0',
    'created new',
    'added new-0',
    'configs changed',
    'configs made-again',
    'offset 90',
  ])
})

test('a snapshot of what is there already changes nothing', () => {
  const image = imageOf(before)
  const records = [...imageRecords(image)]
  expect([...loadSnapshot(image, snapshotOf(11, 1, records))]).toEqual([{ offset: 11, epoch: 1, records: [] }])
  expect([...imageRecords(image)]).toEqual(records)
})

test('a transaction that a snapshot interrupts is forgotten', () => {
  const image = imageOf(before)
  image.apply({
    offset: 12,
    epoch: 1,
    records: [{ type: 'BeginTransactionRecord', name: null }, topicRecord('half', 9)],
  })
  expect([...loadSnapshot(image, snapshotOf(20, 1, snapshot))]).toHaveLength(1)
  expect([image.inTransaction, image.topics.byName('half'), image.topics.byName('new')?.partitions.length]).toEqual([
    false,
    undefined,
    1,
  ])
})

test('a snapshot with many differences is taken in parts, on all threads alike', () => {
  const image = imageOf(before)
  const other = new MetadataImage()
  other.begin(structuredClone(image.copy()))
  const many = [...snapshot, topicRecord('many', 20), ...Array.from({ length: 1250 }, (_, i) => partitionRecord(20, i))]
  const versions: number[][] = []
  for (const batch of loadSnapshot(image, snapshotOf(90, 3, many))) {
    other.apply(structuredClone(batch))
    versions.push([image.version, other.version, other.offset])
  }
  expect(versions).toEqual([
    [2, 2, 10],
    [3, 3, 10],
    [4, 4, 90],
  ])
  expect(other.topics.byName('many')?.partitions).toHaveLength(1250)

  const more = [...many, ...Array.from({ length: 5000 }, (_, i) => partitionRecord(20, 1250 + i))]
  expect([...loadSnapshot(image, snapshotOf(91, 3, more))].length).toBeGreaterThan(10)
  const [compared, last] = loadSnapshot(image, snapshotOf(92, 3, more))
  expect([compared!.isPart, compared!.records, last!.records]).toEqual([true, [], []])
})
