// What recovery takes from the journal when little is left of a log's files.
import { expect, test } from 'vitest'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

async function startOn(disk: FakeDisk, run: number, durability: string): Promise<SmallNode> {
  const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
  const records = [topicRecord('t', 1), configRecord('t', 'millrace.durability', durability), partitionRecord(1, 0)]
  const node = new SmallNode(disk, 1, run, 4 * 16 * 1024, { offset: 10, epoch: 1, records }, starts)
  await node.start()
  return node
}

test('a log that starts within a batch recovers all of that batch, if its file was not durable', async () => {
  const disk = new FakeDisk()
  const node = await startOn(disk, 1, 'os')
  // A log that was direct a moment ago has a row that is walked, and uses the journal again.
  node.logOf('t', 0).beforeRowChange()
  await node.settle(node.shards[0]!.logs.storage.checkpointAgain())
  node.shards[0]!.applyMetadata({
    offset: 11,
    epoch: 1,
    records: [configRecord('t', 'millrace.durability', 'durable')],
  })
  await node.settle(node.append(0, 't', 0, batchOf(['one', 'two'])))
  // The batch is drained to a file that is not fsynced yet.
  await node.settle(node.deleteBefore(0, 't', 0, 1))
  expect(node.logOf('t', 0)).toMatchObject({ checkpoint: { hasWalkedRow: true }, drainedOffset: 2, logStartOffset: 1 })
  const left = disk.afterPowerCut(() => 0)
  expect([...left.names.keys()].filter((path) => path.endsWith('.log'))).toEqual([])
  const next = await startOn(left, 2, 'os')
  expect(next.logOf('t', 0)).toMatchObject({ logStartOffset: 1, endOffset: 2 })
})
