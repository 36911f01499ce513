// What a start and a clean stop do with the shards that a run had.
import { expect, onTestFinished, test } from 'vitest'
import { divideDrains } from '../../../src/server/shard/reports/closed-logs.ts'
import { firstShards } from '../../../src/storage/shard-storage/placement.ts'
import { heirsOf } from '../../../src/storage/shard-storage/recovery/survey.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
const RECORDS = [topicRecord('t', 1), partitionRecord(1, 0, { replicas: [1], isr: [1], leader: 1 })]

async function started(disk: FakeDisk, runEpoch: number): Promise<SmallNode> {
  const node = new SmallNode(disk, 1, runEpoch, JOURNAL_BYTES, { offset: 10, epoch: 1, records: RECORDS })
  onTestFinished(() => node.discard())
  await node.start()
  return node
}

test('a start notices that the files of a shard are gone, also if that shard began during the run', async () => {
  const node = await started(new FakeDisk(), 1)
  await node.settle(node.beginShard())
  expect(await node.settle(node.move('t', 0, 1))).toBe(true)
  await node.settle(node.append(0, 't', 0, batchOf(['only in the second journal'])))

  expect((await started(node.disk.afterProcessKill(), 2)).logOf('t', 0).endOffset).toBe(1)
  const robbed = node.disk.afterProcessKill()
  for (const path of [...robbed.names.keys()]) if (path.includes('millrace-shard-1.')) await robbed.remove(path)
  await expect(started(robbed, 2)).rejects.toThrow(/of the last run are missing or damaged/)
})

test('every journal has an heir and every shard a journal, and together they read fewer than there are of both', () => {
  for (let journals = 1; journals <= 40; journals++) {
    for (let count = 1; count <= 40; count++) {
      const { running } = firstShards(count)
      const heirs = Array.from({ length: journals }, (_, position) => heirsOf(position, journals, running))
      expect(heirs.every((each) => each.length > 0)).toBe(true)
      expect(new Set(heirs.flat()).size).toBe(count)
      expect(heirs.flat().length).toBeLessThan(journals + count)
    }
  }
})

test('a clean stop drains every log that the limit of the node allows, however the shards share them', () => {
  const counts = [900, 0, 0, 0, 0, 0, 0, 100]
  expect(divideDrains(1000, counts).every((limit, shard) => limit >= counts[shard]!)).toBe(true)
  const limits = divideDrains(1000, [5000, 100, 0])
  expect(limits.map((limit, shard) => Math.min(limit, [5000, 100, 0][shard]!))).toEqual([900, 100, 0])
})
