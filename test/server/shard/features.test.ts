// A shard builds a feature's parts only when the feature is in use, which may begin at any time.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { SHARE_STATE_TOPIC } from '../../../src/base/model/ids.ts'
import { LATEST, LATEST_TIERED, MAX_TIMESTAMP } from '../../../src/base/model/offset-marks.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { PartList } from '../../../src/server/shard/shard-part.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { LoneNode } from '../../simulation/small-node.ts'

let node: LoneNode
const started: LoneNode[] = []
afterEach(() => started.pop()?.discard())

async function start(): Promise<void> {
  const records = [topicRecord('t', 1), partitionRecord(1, 0)]
  node = new LoneNode(new FakeDisk(), 2, 1, 128 << 10, { offset: 10, epoch: 1, records }, null)
  started.push(node)
  await node.start()
  await node.settle(node.append(0, 't', 0, batchOf(['a', 'b'])))
}

function apply(...records: MetadataRecord[]): void {
  for (const shard of node.shards) shard.applyMetadata({ offset: 20, epoch: 1, records })
}

const built = () =>
  node.shards.flatMap(({ replication, logs, shareGroups }) =>
    [replication && 'replication', logs.manager.tiered.size > 0 && 'tier', shareGroups.built && 'shares'].filter(
      Boolean,
    ),
  )

test('a single node with a plain topic builds no feature, from its start to its shutdown', async () => {
  await start()
  for (const timestamp of [0, LATEST, LATEST_TIERED, MAX_TIMESTAMP])
    expect((await node.settle(node.offsetFor(1, 't', 0, timestamp))).error).toBe(ErrorCode.None)
  expect(await node.settle(node.move('t', 0, 1))).toBe(true)
  for (const { reports } of node.shards) expect(reports.queueNotices).toEqual([])
  await node.close()
  expect(built()).toEqual([])
})

test('a share coordinator builds the share groups of its shard', async () => {
  await start()
  apply(topicRecord(SHARE_STATE_TOPIC, 2), partitionRecord(2, 0))
  expect(built()).toEqual(['shares'])
})

test('a call from another shard builds the share groups that serve it', async () => {
  await start()
  const counts = node.shards[1]!.shareGroups.get().shares.shards.call(0, 'counts', { groupId: 'g', handle: 0 })
  expect(await node.settle(counts)).toMatchObject({ inFlightCount: 0 })
  expect(built()).toEqual(['shares', 'shares'])
})

test('a part that joins during a shutdown goes through each step once', async () => {
  const steps: string[][] = [[], [], []]
  const parts = steps.map((own) => ({ beginClose: () => own.push('begin'), close: () => void own.push('close') }))
  const list = new PartList()
  list.set(parts.slice(0, 1))
  list.beginClose()
  list.set(parts.slice(0, 2))
  await list.close()
  list.set(parts)
  expect(steps).toEqual(Array(3).fill(['begin', 'close']))
})
