// Tables while responses are lost, leaders fail, logs lose their ends, the cleaner runs, and rights are missing.
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { Cluster, connect, upTo } from '../../apps/node-api/package.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { FIELD, flipBit, storedBatchAt } from '../../kit/damage.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { Relay } from '../../kit/relay.ts'
import { aclOf, createAcls, deleteAcls, logIn } from '../../kit/security.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { all, raise, untilState, valuesOf } from './tables.ts'

const JSON_VALUES = { json: true } as const
const LACKING = 'private: a right is lacking. A table needs Read and DescribeConfigs on the topic, Write to put'

async function logAt(bootstrap: string, options = {}) {
  const notices: string[] = []
  const log = await connect({ bootstrap, onNotice: (notice) => notices.push(notice), ...options })
  onTestFinished(() => log.close({ timeoutMs: 1000 }))
  return { log, notices }
}

/** The client reaches the only broker where it has found it, so all its connections pass the relay. */
async function behindRelay(settings = {}) {
  const broker = await TestBroker.start(settings)
  onTestFinished(() => broker.destroy())
  const relay = await Relay.to(broker.port)
  onTestFinished(() => relay.close())
  const cut = () => {
    relay.target = 1
    relay.disconnect()
  }
  const direct = async () => (await logAt(`127.0.0.1:${broker.port}`)).log
  return { broker, relay, cut, direct, ...(await logAt(relay.address)) }
}

/** Resolves to the function that restores the backup. Both restart the broker. */
async function backUp(broker: TestBroker) {
  const backup = temporaryDirectory('backup')
  onTestFinished(() => removeDirectory(backup))
  await broker.stop()
  cpSync(broker.directory, backup, { recursive: true })
  await broker.start()
  return async () => {
    await broker.stop()
    rmSync(broker.directory, { recursive: true })
    cpSync(backup, broker.directory, { recursive: true })
    await broker.start()
  }
}

test('a lost response is no conflict', async () => {
  const { relay, log, direct } = await behindRelay()
  const table = await log.table<number>('lost', JSON_VALUES)
  const witness = await (await direct()).table<number>('lost', JSON_VALUES)
  await table.put('a', 1)

  relay.dropsResponses = true
  const putting = table.put('a', 2, { lastOffset: 0 })
  await until(() => witness.get('a')?.value === 2)
  await witness.put('a', 3, { lastOffset: 1 })
  relay.dropsResponses = false
  relay.disconnect()
  expect(await putting).toEqual({ offset: 1, isDuplicate: false })

  const impatient = await log.table<number>('lost', { json: true, timeoutMs: 500 })
  await impatient.put('b', 0)
  relay.dropsResponses = true
  await expect(impatient.put('a', 4, { id: 'x' })).rejects.toMatchObject({
    name: 'SendTimeoutError',
    mayBeWritten: true,
  })
  await expect(impatient.refresh()).rejects.toMatchObject({ name: 'TableError' })
  relay.dropsResponses = false
  relay.disconnect()
  expect(await table.put('a', 4, { id: 'x' })).toEqual({ offset: 4, isDuplicate: true })
})

test('counters end exact while leaders move and are killed', async () => {
  const cluster = await Cluster.start({ nodes: 3, memory: true })
  onTestFinished(() => cluster.close())
  const open = async () =>
    (await logAt(cluster.bootstrap)).log.table<number>('failover', { json: true, partitions: 2, replicas: 3 })
  const tables = [await open(), await open()]
  let count = 0
  let isDone = false
  const raising = upTo(4).map(async (writer) => {
    while (!isDone) {
      const id = `${count++}`
      await Promise.all(tables.map((table) => raise(table, `c${writer % 3}`, id)))
    }
  })
  const untilProgress = (wanted = count + 20) => until(() => count > wanted, 60_000)

  for (const _ of upTo(2)) {
    await untilProgress()
    await cluster.moveLeader('failover')
    await untilProgress()
    const leader = await cluster.leaderOf('failover')
    await cluster.kill(leader)
    await untilProgress()
    await cluster.restart(leader)
  }
  isDone = true
  await Promise.all(raising)
  expect(Object.values(valuesOf(await open())).reduce((sum, value) => sum + value)).toBe(count)
})

test('leases that have expired during an outage of all nodes are over when two of them return', async () => {
  const cluster = await Cluster.start({ nodes: 3, memory: true })
  onTestFinished(() => cluster.close())
  const open = async () => (await logAt(cluster.bootstrap)).log.table('locks', { partitions: 1, ttlMs: 3000 })
  const holder = await open()
  const { offset } = await holder.put('renewed', 'holder')
  await holder.put('taken', 'holder')
  const { expiresAt } = holder.get('taken')!
  await holder.close()

  await Promise.all([1, 2, 3].map((node) => cluster.stop(node)))
  await until(() => Date.now() > expiresAt!)
  await Promise.all([1, 2].map((node) => cluster.restart(node)))
  const table = await open()
  expect(table.get('taken')).toBeUndefined()
  await expect(table.put('renewed', 'holder', { lastOffset: offset })).rejects.toMatchObject({
    code: 'ERR_KEY_CONFLICT',
  })
  await table.put('taken', 'successor', { lastOffset: null })
})

test('a table whose log has lost its end loads anew, and judges no put by the lost rows', async () => {
  const { broker, relay, cut, log, direct, notices } = await behindRelay()
  const table = await log.table<number>('shorter', JSON_VALUES)
  await table.put('kept', 1)
  const restore = await backUp(broker)
  relay.target = broker.port
  const lost = await table.put('a', 1)
  await table.put('gone', 1)

  cut()
  await restore()
  // Each start has a new leader epoch, so this second one has one that the table has not seen.
  await broker.restart()
  const other = await (await direct()).table<number>('shorter', JSON_VALUES)
  for (const key of ['b', 'c', 'd']) await other.put(key, 2)

  const changed: string[] = []
  table.on('change', ({ key }) => changed.push(`${key}`))
  const putting = table.put('a', 2, { lastOffset: lost.offset })
  relay.target = broker.port
  await expect(putting).rejects.toMatchObject({ name: 'KeyConflictError', row: undefined })
  expect(valuesOf(table)).toEqual({ kept: 1, b: 2, c: 2, d: 2 })
  expect(changed.sort()).toEqual(['a', 'b', 'c', 'd', 'gone'])
  expect(notices).toContainEqual(expect.stringMatching(/loads anew.*truncated/))
})

test('counters end exact beside the cleaner, and a table that has missed a deletion loads anew', async () => {
  const { broker, relay, cut, log, direct, notices } = await behindRelay({ 'log.cleaner.backoff.ms': 50 })
  const config = {
    'segment.ms': 50,
    'min.cleanable.dirty.ratio': 0,
    'min.compaction.lag.ms': 1000,
    'delete.retention.ms': 1000,
  }
  const options = { json: true, idWindowMs: 1000, config }
  const away = await log.table<number>('cleaned', options)
  await away.put('deleted', 1)
  cut()

  const near = await direct()
  const tables = [await near.table<number>('cleaned', options), await near.table<number>('cleaned', options)]
  await tables[0]!.delete('deleted')
  let count = 0
  await until(async () => {
    const id = `${count++}`
    await Promise.all(tables.map((table) => raise(table, 'counter', id)))
    return (await all(tables[0]!.history('deleted'))).length === 0
  }, 60_000)

  relay.target = broker.port
  await away.refresh()
  expect(valuesOf(away)).toEqual({ counter: count })
  expect(notices).toContainEqual(expect.stringContaining('by more than delete.retention.ms'))
})

test('a damaged batch fails the opening, and is not skipped', async () => {
  const { broker, direct } = await behindRelay()
  const log = await direct()
  const table = await log.table<number>('damaged', JSON_VALUES)
  for (const value of upTo(3)) await table.put(`${value}`, value)
  await log.close()
  await broker.stop()
  const { path, position } = storedBatchAt(join(broker.directory, 'damaged-0'), 1)
  flipBit(path, position + FIELD.crc)
  await broker.start()
  await expect((await direct()).table('damaged')).rejects.toThrow(/damaged-0: the batch at offset 1 cannot be read/)
})

test('a table needs Read and DescribeConfigs, and Write to put', async () => {
  const authority = new TestAuthority()
  onTestFinished(() => authority.remove())
  const settings = { ...authority.brokerSettings('SASL_PLAINTEXT'), ...AUTHORIZER_SETTINGS }
  const broker = await TestBroker.start(settings)
  onTestFinished(() => broker.destroy())
  const as = async (username: 'admin' | 'alice') =>
    (await logAt(`127.0.0.1:${broker.port}`, { sasl: { mechanism: 'PLAIN', username, password: PASSWORDS[username] } }))
      .log
  await (await (await as('admin')).table('private')).put('a', '1')
  const admin = await broker.connect()
  await logIn(admin, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
  const allow = (operation: number) => createAcls(admin, [aclOf('alice', operation, ResourceType.Topic, 'private')])

  const alice = await as('alice')
  await allow(Operation.Read)
  await expect(alice.table('private')).rejects.toThrow(LACKING)
  await allow(Operation.DescribeConfigs)
  const table = await alice.table('private')
  await table.refresh()
  await expect(table.put('a', '2')).rejects.toThrow(LACKING)
  await allow(Operation.Write)
  expect(await table.put('a', '2', { lastOffset: 0 })).toMatchObject({ offset: 1 })

  const errors: Error[] = []
  table.on('error', (error) => errors.push(error))
  await deleteAcls(admin, [aclOf('alice', Operation.Read, ResourceType.Topic, 'private')])
  await expect(table.put('a', '3', { lastOffset: 1 })).rejects.toThrow(LACKING)
  await until(() => errors.length > 0)
  expect(table.status).toEqual({ state: 'stale', reason: expect.stringContaining(LACKING) })
  expect(`${table.get('a')?.value}`).toBe('2')
  await allow(Operation.Read)
  await untilState(table, 'current')
  await table.put('b', '1', { lastOffset: null })
  await table.close()
  expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining(LACKING)])
})

test("a quota's pauses do not count toward a timeout", async () => {
  const { broker, direct } = await behindRelay()
  const filled = await (await direct()).table('slow')
  await Promise.all(upTo(15).map((i) => filled.put(`${i}`, Buffer.alloc(100_000))))
  const bootstrap = `127.0.0.1:${broker.port}`
  expect(await millrace('quota set --client-id slow consumer_byte_rate=100000', bootstrap)).toContain('exit 0')
  const table = await (await logAt(bootstrap, { clientId: 'slow' })).log.table('slow', { timeoutMs: 1500 })
  await table.put('large', Buffer.alloc(500_000), { lastOffset: null })
  expect(table.size).toBe(16)
})

test('a table opens on a log with the longest sendTimeoutMs', async () => {
  const { relay } = await behindRelay()
  const { log } = await logAt(relay.address, { sendTimeoutMs: 2 ** 31 - 1 })
  expect((await log.table('patient')).size).toBe(0)
})

test('an opening gives up while the broker is away', async () => {
  const { cut, log } = await behindRelay()
  cut()
  await expect(log.table('away', { timeoutMs: 300 })).rejects.toThrow('away: gave up opening after 0.3 s')
})

test('a table loads anew when the broker has returned to an earlier leader epoch', async () => {
  const { broker, relay, cut, log } = await behindRelay()
  const table = await log.table<number>('restored', JSON_VALUES)
  const failed = new Promise((resolve) => table.on('error', resolve))
  await table.put('a', 1)
  const restore = await backUp(broker)
  for (const _ of upTo(2)) await broker.restart()
  relay.target = broker.port
  await table.put('a', 2)

  cut()
  await restore()
  relay.target = broker.port
  expect(await failed).toHaveProperty('message', expect.stringContaining('as after a restore'))
  await untilState(table, 'current')
  expect(valuesOf(table)).toEqual({ a: 1 })
})
