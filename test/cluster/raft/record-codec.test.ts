// Records that say the same of neighbouring partitions take shortcuts through encoder, decoder and image. Random logs
// must come out as they would record by record.
import { expect, test } from 'vitest'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { MetadataDecoder, MetadataEncoder } from '../../../src/cluster/raft/store/record-codec.ts'
import { seededRandom } from '../../kit/random.ts'
import { partitionChange, partitionRecord, topicRecord } from '../metadata/records.ts'

const TOPICS = [1, 2]
const BATCHES = 40

/** Each batch has some runs. Runs overlap, skip partitions, add partitions, and may lie in a transaction. */
function randomBatches(random: () => number): MetadataRecord[][] {
  const counts = TOPICS.map(() => 0)
  const run = (): MetadataRecord[] => {
    const topic = random() % TOPICS.length
    const id = TOPICS[topic]!
    const first = random() % (counts[topic]! + 1)
    const numbers = Array.from({ length: 1 + (random() % 12) }, (_, i) => first + i)
    const fields = { leader: 1 + (random() % 2), ...(random() % 2 === 0 && { isr: [1, 2] }) }
    if (random() % 3 > 0) {
      const changed = numbers.filter((partition) => partition < counts[topic]! && random() % 8 > 0)
      return changed.map((partition) => partitionChange(id, partition, fields))
    }
    counts[topic] = Math.max(counts[topic]!, first + numbers.length)
    return numbers.map((partition) => partitionRecord(id, partition, fields))
  }
  const batch = (): MetadataRecord[] => {
    const records = Array.from({ length: 3 }, run).flat()
    if (random() % 4 > 0) return [...records, { type: 'NoOpRecord' }]
    return [{ type: 'BeginTransactionRecord', name: null }, ...records, { type: 'EndTransactionRecord' }]
  }
  return [TOPICS.map((id) => topicRecord(`topic-${id}`, id)), ...Array.from({ length: BATCHES }, batch)]
}

function listened(image: MetadataImage): string[] {
  const notices: string[] = []
  image.listen({
    partitionAdded: ({ name }, partition) => notices.push(`added ${name}-${partition}`),
    partitionChanged: ({ name }, partition) => notices.push(`changed ${name}-${partition}`),
  })
  return notices
}

test.each(Array.from({ length: 20 }, (_, seed) => seed))('alike records come out as they went in, seed %i', (seed) => {
  const encoder = new MetadataEncoder(() => 0)
  const decoder = new MetadataDecoder()
  const plain = new MetadataImage()
  const folded = new MetadataImage()
  const heard = new MetadataImage()
  const plainNotices = listened(plain)
  const heardNotices = listened(heard)
  let offset = 0
  let foldedCount = 0
  for (const records of randomBatches(seededRandom(seed))) {
    encoder.begin(offset, 1)
    for (const record of records) encoder.add(record, 0)
    const bytes = encoder.finish().slice()
    const view = new DataView(bytes.buffer)
    offset += records.length
    expect(decoder.decode(bytes, view, 0).records).toEqual(records)

    const batch = decoder.decode(bytes, view, 0, true)
    foldedCount += records.length - batch.records.length
    plain.apply({ offset: offset - 1, epoch: 1, records })
    folded.apply(batch)
    heard.apply(batch)
    expect(folded.copy()).toEqual(plain.copy())
    expect(folded.topics.partitionCount).toBe(plain.topics.partitionCount)
  }
  expect(heardNotices).toEqual(plainNotices)
  expect(foldedCount).toBeGreaterThan(0)
})
