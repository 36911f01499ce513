// Replicas move between the log directories of brokers in a cluster: as leaders, as followers, and by `mv`.
import { rename, rm, truncate } from 'node:fs/promises'
import { afterAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { DESCRIBE_DAMAGE } from '../../src/base/model/private-calls.ts'
import { callBroker } from '../../src/client/admin/private-calls.ts'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics, reassign } from '../kit/admin.ts'
import { segmentsIn } from '../kit/damage.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { moveOn, placeOf, requestMove } from '../kit/log-dirs.ts'
import { QUICK_SETTINGS } from '../kit/settings.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const LARGE_VALUES = [...'abcd'].map((letter) => letter.repeat(300_000))

class TwoDisks extends SmallCluster {
  readonly disksOf = (id: number) => [`${this.dataOf(id)}/a`, `${this.dataOf(id)}/b`]

  override settingsOf(id: number) {
    return { ...super.settingsOf(id), 'log.dirs': this.disksOf(id).join() }
  }
}
const cluster = await new TwoDisks(temporaryDirectory('relocations'), { settings: QUICK_SETTINGS }).startAll()
afterAll(() => cluster.close())
const at = (id: number) => cluster.clients.get(id)!

test('a leader and a follower move while acks=all is written, and no record is refused', async () => {
  await cluster.create('orders', [1, 2, 3])
  await cluster.write('orders', '0')
  const values = ['0']
  let isMoving = true
  const writing = cluster.withClient(1, async (client) => {
    for (; isMoving; values.push(`${values.length}`))
      await produceRecords(client, 'orders', 0, [{ value: `${values.length}` }])
  })
  for (const id of [1, 2, 1, 2]) await moveOn(at(id), 'orders')
  isMoving = false
  await writing
  expect(await cluster.stateOf('orders')).toMatchObject({ leader: 1, isr: '1,2,3' })
  await reassign(at(1), 'orders', [2])
  await cluster.untilReplicas('orders', [2])
  expect(await cluster.valuesIn('orders', values.length)).toEqual(values)
})

test('a replica that a reassignment brings goes to the directory that was asked for', async () => {
  await cluster.create('later', [1])
  await cluster.write('later', 'a')
  for (const path of cluster.disksOf(3)) {
    await until(async () => (await requestMove(at(3), 'later', path)) === ErrorCode.ReplicaNotAvailable)
    await reassign(at(1), 'later', [1, 3])
    await cluster.untilReplicas('later', [1, 3])
    await until(async () => (await placeOf(at(3), 'later')).current === path)
    await reassign(at(1), 'later', [1])
    await until(async () => (await placeOf(at(3), 'later')).current === undefined)
  }
})

/** Creates a topic that has a sealed segment on node 1, and resolves to that segment's path. */
async function withSealedSegment(name: string, replicas: number[]): Promise<string> {
  await createTopics(at(1), [{ name, assignments: [replicas], configs: { 'segment.bytes': `${1 << 20}` } }])
  for (const value of LARGE_VALUES) await cluster.write(name, value)
  // A move leaves all records in segments.
  return segmentsIn(`${await moveOn(at(1), name)}/${name}-0`)[0]!
}

test.each([
  ['missing', (path: string) => rm(path)],
  ['short', (path: string) => truncate(path, 1000)],
])('a move that meets a %s segment goes on after its repair', async (topic, damage) => {
  await damage(await withSealedSegment(topic, [1, 2]))
  await moveOn(at(1), topic)
  await reassign(at(1), topic, [1])
  await cluster.untilReplicas(topic, [1])
  expect(await cluster.valuesIn(topic, LARGE_VALUES.length)).toEqual(LARGE_VALUES)
})

test('a move that meets damage beyond repair ends, and the replica is reported as damaged', async () => {
  await rm(await withSealedSegment('lost', [1]))
  await expect(moveOn(at(1), 'lost')).rejects.toThrow('the replica is damaged, and no other has its missing records')
  expect(await callBroker(at(1), DESCRIBE_DAMAGE, { isComplete: false })).toMatchObject({
    replicas: [{ topic: 'lost', state: 'lost' }],
  })
})

test('an only replica that is moved by hand after a kill is served whole from its new directory', async () => {
  await cluster.create('only', [3])
  await cluster.write('only', 'in a segment')
  const from = await moveOn(at(3), 'only')
  await cluster.write('only', 'in the journal')
  await cluster.kill(3)
  const to = cluster.disksOf(3).find((path) => path !== from)!
  await rename(`${from}/only-0`, `${to}/only-0`)
  await cluster.start(3)
  expect(await cluster.valuesIn('only', 2)).toEqual(['in a segment', 'in the journal'])
  expect(await placeOf(at(3), 'only')).toEqual({ current: to })
})
