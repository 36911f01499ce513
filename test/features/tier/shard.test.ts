// A shard builds its parts of tiered storage with its first tiered log, which may come at any time.

import { expect, onTestFinished, test } from 'vitest'
import type { TierShardCalls } from '../../../src/features/tier/shard/feature.ts'
import { configRecord, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { LoneNode } from '../../simulation/small-node.ts'

const TIERED = configRecord('t', 'remote.storage.enable', 'true')
/** The node has no tier thread, so nothing opens this store, and every call to it fails. */
const WITH_STORE = ['millrace.tier.url=file:///store', 'remote.log.manager.task.interval.ms=10']

test.each(['from its creation', 'later'])('a topic that is tiered %s has rounds on its shard only', async (when) => {
  const records = [topicRecord('t', 1), partitionRecord(1, 0), ...(when === 'later' ? [] : [TIERED])]
  const node = new LoneNode(new FakeDisk(), 2, 1, 128 << 10, { offset: 10, epoch: 1, records }, null, WITH_STORE)
  onTestFinished(() => node.discard())
  await node.start()
  await node.settle(node.append(0, 't', 0, batchOf(['a', 'b'])))
  if (when === 'later')
    for (const shard of node.shards) shard.applyMetadata({ offset: 20, epoch: 1, records: [TIERED] })
  for (let round = 0; round < 3; round++) await node.pass(1000)
  const problems = node.shards.map(({ features }) => features.callsOf<TierShardCalls>('tier').report().problem)
  expect(problems).toEqual([expect.stringContaining('the tier is closed'), null])
  await node.close()
})
