// The metadata events that a shard's coordinators receive.
import { expect, onTestFinished, test, vi } from 'vitest'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { GroupMachine } from '../../../src/groups/coordinator/groups/group-machine.ts'
import { partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { World } from './world.ts'

test('a batch of metadata is one event, with the topics that have grown and those that are deleted', async () => {
  const world = await new World({}, { topic: OFFSETS_TOPIC }).start()
  const step = vi.spyOn(GroupMachine.prototype, 'step')
  onTestFinished(() => step.mockRestore())
  world.apply(topicRecord('a', 2), partitionRecord(2, 0), partitionRecord(2, 1))
  world.configure('retention.ms', '1000')
  world.apply(topicRecord('b', 3), partitionRecord(3, 0))
  world.apply(partitionRecord(2, 2), { type: 'RemoveTopicRecord', topicId: uuid(3) })
  expect(step.mock.calls.map(([event]) => event)).toEqual([
    { type: 'metadata', grownTopicIds: [uuid(2)], deletedTopicIds: [], hiddenConfigNames: [] },
    { type: 'metadata', grownTopicIds: [uuid(3)], deletedTopicIds: [], hiddenConfigNames: [] },
    { type: 'metadata', grownTopicIds: [uuid(2)], deletedTopicIds: [uuid(3)], hiddenConfigNames: [] },
  ])
})
