// Replicas move between the log directories of brokers in a cluster: as leaders, as followers, and by `mv`.
import { rename } from 'node:fs/promises'
import { afterAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { produceRecords } from '../../src/client/records.ts'
import { reassign } from '../kit/admin.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { moveOn, placeOf, requestMove } from '../kit/log-dirs.ts'
import { QUICK_SETTINGS } from '../kit/settings.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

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
