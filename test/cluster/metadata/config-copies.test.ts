// The copies from which millrace's own configs come back after a snapshot of Apache Kafka's.
import { expect, test } from 'vitest'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { droppedConfigsOf } from '../../../src/cluster/metadata/config-copies.ts'
import { RESOURCE_TOPIC } from '../../../src/cluster/metadata/configs.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { ClusterPlay } from '../controller/cluster-play.ts'
import { hiddenConfigs } from './records.ts'

const DURABILITY = 'millrace.durability'

const config = (value: string | null) =>
  ({ type: 'ConfigRecord', resourceType: RESOURCE_TOPIC, resourceName: 't1', name: DURABILITY, value }) as const

function playWithConfig(): ClusterPlay {
  const play = new ClusterPlay().join(1).topic(1, [1])
  const changes = [{ name: DURABILITY, operation: 'set', value: 'os' }] as const
  play.do('alter-topic-configs', { topics: [{ name: 't1', changes }], isWhole: false, validateOnly: false })
  return play
}

/** Kafka writes configs after topics, and only those that it knows. */
function kafkaSnapshotOf({ committed }: ClusterPlay): AnyMetadataRecord[] {
  const records = [...imageRecords(committed)]
  const configs = records.filter((each) => each.type === 'ConfigRecord' && each.name !== DURABILITY)
  return [...records.filter(({ type }) => type !== 'ConfigRecord'), ...configs]
}

/** Returns the records with which the next controller begins. */
function takeOver(play: ClusterPlay): readonly AnyMetadataRecord[] {
  play.failOver()
  return play.do('bootstrap', {}).records
}

test('a config comes back from its copy, and the copy goes with its topic', () => {
  const play = playWithConfig()
  expect(droppedConfigsOf(kafkaSnapshotOf(play))).toEqual([config('os')])
  expect(droppedConfigsOf([...imageRecords(play.committed)])).toEqual([])
  expect(takeOver(play)).toEqual([])

  play.do('delete-topics', { topics: [{ name: 't1', topicId: null }] })
  expect(hiddenConfigs(play.committed).size).toBe(0)
})

test('a config that an earlier release has deleted stays deleted, and the next controller removes its copy', () => {
  const play = playWithConfig()
  play.commit([config(null)])
  expect(droppedConfigsOf([...imageRecords(play.committed)])).toEqual([])

  takeOver(play)
  expect(droppedConfigsOf(kafkaSnapshotOf(play))).toEqual([])
})

test('a config that an earlier release has set is stored again, for the nodes that have lost it', () => {
  const play = new ClusterPlay().join(1).topic(1, [1])
  play.commit([config('os')])
  expect(takeOver(play)).toContainEqual(config('os'))
  expect(droppedConfigsOf(kafkaSnapshotOf(play))).toEqual([config('os')])
})
