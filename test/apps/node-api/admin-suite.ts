// The typed admin calls, on a millrace cluster, on the engine and on Apache Kafka.
import { describe, expect, test } from 'vitest'
import type { Log } from '../../../src/apps/node-api/index.ts'
import { until } from '../../kit/until.ts'
import { fill } from './package.ts'

export function testAdmin(
  logOf: () => Log,
  { clientId = 'millrace' as unknown, retentionMs = 604_800_000 } = {},
): void {
  describe.concurrent('admin calls', () => {
    test('a topic is created, configured, grown, trimmed and deleted', async ({ expect }) => {
      const log = logOf()
      const { admin } = log
      const topic = 'administered'
      expect(await admin.createTopic(topic, { partitions: 1, config: { 'retention.ms': 3_600_000 } })).toBe(true)
      expect(await admin.createTopic(topic)).toBe(false)
      await fill(await log.topic(topic), 5)
      await expect.poll(() => admin.listTopics()).toContain(topic)

      await admin.setConfig({ topic }, { 'segment.ms': 7_200_000 })
      await admin.deleteConfig({ topic }, ['retention.ms'])
      await expect
        .poll(() => admin.describeConfig({ topic }))
        .toMatchObject({ 'segment.ms': '7200000', 'retention.ms': `${retentionMs}` })
      await expect(admin.setConfig({ topic }, { 'segment.ms': 'soon' })).rejects.toThrow('segment.ms')

      expect(await admin.deleteRecords({ topic }, 2)).toEqual([{ topic, partition: 0, offset: 2 }])
      await admin.addPartitions(topic, 2)
      await expect.poll(() => admin.describeTopic(topic)).toMatchObject([{ partition: 0 }, { partition: 1 }])
      await expect
        .poll(() => admin.topicOffsets(topic))
        .toEqual([
          { partition: 0, start: 2, end: 5 },
          { partition: 1, start: 0, end: 0 },
        ])

      await admin.deleteTopic(topic)
      await expect(admin.deleteTopic('never-created')).rejects.toMatchObject({ code: 'ERR_TOPIC_NOT_FOUND' })
      await expect.poll(() => admin.listTopics()).not.toContain(topic)
    })

    test('a group is described, moved while it is empty, and deleted', async () => {
      const log = logOf()
      const { admin } = log
      const topic = 'followed'
      const group = 'followers'
      await fill(await log.topic(topic, { partitions: 1 }), 5)
      const consumer = log.consume({ group, topics: [topic] }, () => {})
      await until(async () => (await admin.describeGroup(group).catch(() => null))?.offsets[0]?.offset === 5)
      expect(await admin.describeGroup(group)).toMatchObject({
        members: [{ clientId, partitions: [{ topic, partition: 0 }] }],
        offsets: [{ topic, partition: 0, lag: 0 }],
      })
      expect(await admin.listGroups()).toContainEqual({ group, type: 'consumer', state: 'Stable' })
      await expect(admin.resetOffsets(group, { topic }, 'beginning')).rejects.toThrow(/member/)
      await expect(admin.deleteGroup(group)).rejects.toThrow()
      await consumer.close()

      expect(await admin.resetOffsets(group, { topic }, 3)).toEqual([{ topic, partition: 0, offset: 3 }])
      expect((await admin.describeGroup(group)).offsets).toEqual([{ topic, partition: 0, offset: 3, lag: 2 }])
      await admin.deleteGroup(group)
      expect((await admin.listGroups()).map((each) => each.group)).not.toContain(group)
    })
  })
}
