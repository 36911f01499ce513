// A partition is reassigned to this node and away again while the node runs.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { partitionChange, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
const BATCH = batchOf(['x'])

let node: SmallNode
afterEach(() => node.discard())

test('a partition costs nothing while it is elsewhere, and its leftovers are removed before it returns', async () => {
  const disk = new FakeDisk()
  const records = [topicRecord('t', 1), partitionRecord(1, 0, { replicas: [2], isr: [2], leader: 2 })]
  node = new SmallNode(disk, 2, 1, JOURNAL_BYTES, { offset: 10, epoch: 1, records })
  await node.start()
  let offset = 10
  const change = (replica: number) => {
    const record = partitionChange(1, 0, { replicas: [replica], isr: [replica], leader: replica })
    for (const shard of node.shards) shard.applyMetadata({ offset: offset + 1, epoch: 1, records: [record] })
    offset++
  }
  const logs = () => node.shards.flatMap(({ routes }) => routes.topicByName('t')!.partitions.map((route) => route!.log))
  const append = () => node.settle(node.append(0, 't', 0, BATCH))
  expect([(await append()).error, logs()]).toEqual([ErrorCode.NotLeaderOrFollower, [null, null]])

  change(1)
  expect(await append()).toEqual({ error: ErrorCode.None, baseOffset: 0 })
  expect(await append()).toEqual({ error: ErrorCode.None, baseOffset: 1 })
  change(2)
  expect([(await append()).error, logs()]).toEqual([ErrorCode.NotLeaderOrFollower, [null, null]])
  change(1)
  let appended = await append()
  for (let i = 0; i < 1000 && appended.error !== ErrorCode.None; i++) {
    expect(appended.error).toBe(ErrorCode.NotLeaderOrFollower)
    await node.tick()
    appended = await append()
  }
  expect(appended).toEqual({ error: ErrorCode.None, baseOffset: 0 })
})
