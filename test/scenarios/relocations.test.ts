// Replicas move between the log directories of a single node: by request, by the command, and by an operator's `mv`.
// The storage simulation has the crashes at each step.
import { cp, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { reportOf } from '../../src/apps/cli/disk/moves.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { shareGroupHeartbeatApi } from '../../src/base/wire/generated/76-share-group-heartbeat.ts'
import { logDirsOf } from '../../src/client/admin/disks.ts'
import type { Client as Admin } from '../../src/client/client.ts'
import { connect } from '../kit/admin.ts'
import { batchOf } from '../kit/batches.ts'
import { type BrokerProcess, millraceCommand, startBroker } from '../kit/broker-process.ts'
import { alterGroup, Client, createTopic, deleteTopic, metadata, produce, readAll } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { DiskFaults, FULL_DISK } from '../kit/disk-faults.ts'
import { commit, committed, findCoordinators } from '../kit/group-client.ts'
import { moveOn, placeOf, requestMove, throttleMoves, whenMovesEnd } from '../kit/log-dirs.ts'
import { run } from '../kit/run.ts'
import { acknowledged, recordsOf, ShareSession } from '../kit/share-client.ts'
import { endTransaction, initProducer, readCommitted, write } from '../kit/transaction-client.ts'
import { retry, until } from '../kit/until.ts'

const { None } = ErrorCode
const ACCEPT = 1
const root = temporaryDirectory('relocations')
const [FIRST, SECOND, THIRD] = ['first', 'second', 'third'].map((name) => join(root, name)) as [string, string, string]
const faults = new DiskFaults(root, root)
let broker: BrokerProcess
let client: Client
let admin: Admin

async function start(paths = [FIRST, SECOND, THIRD]): Promise<void> {
  const settings = {
    'log.dirs': paths.join(),
    'millrace.journal.bytes': 4 << 20,
    'message.max.bytes': 400_000,
    'millrace.tier.url': `file://${root}/tier`,
    'remote.log.manager.task.interval.ms': 100,
    'log.retention.check.interval.ms': 100,
    'log.initial.task.delay.ms': 0,
    'log.retention.ms': -1,
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
  }
  broker = await startBroker({ directory: join(root, 'broker'), shards: 4, settings, environment: faults.environment })
  client = await Client.connect(broker.port)
  admin = await connect(broker)
}

async function end(how: 'stop' | 'kill'): Promise<void> {
  client.close()
  admin.close()
  await broker[how]()
}

beforeAll(() => mkdir(join(root, 'tier')).then(() => start()))
afterAll(() => end('kill').then(() => removeDirectory(root)))

const millrace = async (words: string) => {
  const { code, stdout, stderr } = await run(millraceCommand([...words.split(' '), '-b', `127.0.0.1:${broker.port}`]))
  return `${code} ${stdout}${stderr}`.replaceAll(`${root}/`, '')
}

/** Resolves to what the directories have of the topic, and to the notes of relocations. */
async function entriesOf(topic: string): Promise<string[]> {
  const inRoot = async (path: string) => (await readdir(path)).map((name) => join(path, name))
  const paths = (await Promise.all([FIRST, SECOND, THIRD].map(inRoot))).flat()
  return paths.filter((path) => path.includes(`/${topic}-`) || path.includes('/millrace.relocations'))
}

/** Creates a topic with some segments in that directory, and resolves to its values. */
async function filled(topic: string, path: string, configs = {}): Promise<string[]> {
  await createTopic(client, topic, 1, { 'segment.bytes': `${1 << 20}`, ...configs })
  await requestMove(admin, topic, path)
  await whenMovesEnd(admin)
  const values = Array.from({ length: 24 }, (_, i) => `${i}`.padEnd(100_000))
  for (const value of values) await produce(client, topic, 0, batchOf([value]))
  return values
}

/** Begins a move that would take an hour, and resolves when its copy has a first byte. */
async function beginSlowMove(topic: string, to: string): Promise<void> {
  await throttleMoves(admin, 1, 1000)
  expect(await requestMove(admin, topic, to)).toBe(None)
  await until(async () => (await logDirsOf(admin)).some(({ futures }) => futures.some(({ bytes }) => bytes > 0)))
}

test.each(['durable', 'os'])('a %s partition moves to and fro, and refuses no record', async (durability) => {
  const values = await filled(durability, FIRST, { 'millrace.durability': durability })
  let isMoving = true
  const writers = (await Promise.all([1, 2, 3, 4].map(() => Client.connect(broker.port)))).map(
    async (writer, number) => {
      for (let i = 0; isMoving; i++) {
        const { errorCode, baseOffset } = await produce(writer, durability, 0, batchOf([`${number}.${i}`]))
        expect(errorCode).toBe(None)
        values[baseOffset] = `${number}.${i}`
      }
      writer.close()
    },
  )
  for (const path of [SECOND, THIRD, FIRST, SECOND]) expect(await moveOn(admin, durability)).toBe(path)
  isMoving = false
  await Promise.all(writers)
  expect(await readAll(client, durability, 0)).toEqual(values)
  expect(await entriesOf(durability)).toEqual([join(SECOND, `${durability}-0`)])
})

test('a tiered partition is read from its first offset after a move, and goes on evicting', async () => {
  const values = await filled('tiered', FIRST, { 'remote.storage.enable': 'true', 'local.retention.bytes': '1' })
  const segmentsIn = async (path: string) =>
    (await readdir(join(path, 'tiered-0'))).filter((name) => name.endsWith('.log'))
  await until(async () => Number.parseInt((await segmentsIn(FIRST))[0]!, 10) > 0)
  await moveOn(admin, 'tiered')
  for (const value of values) await produce(client, 'tiered', 0, batchOf([value]))
  await until(async () => Number.parseInt((await segmentsIn(SECOND))[0]!, 10) > values.length)
  expect(await readAll(client, 'tiered', 0)).toEqual([...values, ...values])
})

test('a move leaves no copy behind, although the tier has lost some of the records', async () => {
  const values = await filled('lossy', FIRST, { 'remote.storage.enable': 'true' })
  const objects = async () =>
    (await readdir(join(root, 'tier'), { recursive: true })).filter((key) => /^lossy.*\.log$/.test(key))
  await until(async () => (await objects()).length > 1)
  await rm(join(root, 'tier', (await objects()).sort()[0]!))
  await moveOn(admin, 'lossy')
  await expect.poll(() => entriesOf('lossy')).toEqual([join(SECOND, 'lossy-0')])
  expect(await readAll(client, 'lossy', 0)).toEqual(values)
  await deleteTopic(client, 'lossy')
})

test('a request is refused as by Apache Kafka, and a replica that comes later goes where it was wanted', async () => {
  expect(await requestMove(admin, 'durable', '/nowhere')).toBe(ErrorCode.LogDirNotFound)
  expect(await requestMove(admin, 'durable', `${SECOND}/`)).toBe(None)
  for (const partition of [0, 1, 2])
    expect(await requestMove(admin, 'later', THIRD, partition)).toBe(ErrorCode.UnknownTopicOrPartition)
  await createTopic(client, 'later', 3)
  await whenMovesEnd(admin)
  for (const partition of [0, 1, 2]) expect((await placeOf(admin, 'later', partition)).current).toBe(THIRD)
})

test('a throttled move shows its future replica, and leaves nothing when it is cancelled or its topic deleted', async () => {
  const values = await filled('slow', FIRST)
  await beginSlowMove('slow', SECOND)
  expect(await placeOf(admin, 'slow')).toEqual({ current: FIRST, future: SECOND })
  expect(await millrace('disk list')).toMatch(/\nslow +0 +second +\S+ +copying/)
  expect(await millrace('disk cancel')).toBe('0 1 moves are cancelled\n')
  expect(await millrace('disk list')).not.toContain('slow')
  expect(await whenMovesEnd(admin)).toMatchObject({ failures: [] })
  expect([await entriesOf('slow'), await readAll(client, 'slow', 0)]).toEqual([[join(FIRST, 'slow-0')], values])

  await beginSlowMove('slow', THIRD)
  await deleteTopic(client, 'slow')
  await until(async () => (await entriesOf('slow')).length === 0)
  await throttleMoves(admin, 1, null)
})

test('a quota on the new disk ends the move, and is named', async () => {
  await filled('quota', FIRST)
  faults.arm({ ...FULL_DISK, action: 'EDQUOT', calls: ['write'], path: 'second/*-future/*', nth: 2 })
  expect(await millrace(`disk move quota 0 ${SECOND}`)).toMatch(/^1 millrace: quota-0 has not moved: write .* EDQUOT/)
  faults.disarm()
})

test('a full disk ends the move, and neither directory fails', async () => {
  const values = await filled('full', FIRST)
  faults.arm({ ...FULL_DISK, calls: ['write'], path: 'second/*-future/*', nth: 2 })
  expect(await millrace(`disk move full 0 ${SECOND}`)).toMatch(/^1 millrace: full-0 has not moved: write .* ENOSPC/)
  faults.disarm()
  expect(await entriesOf('full')).toEqual([join(FIRST, 'full-0')])
  expect(await millrace(`disk move full 0 ${SECOND}`)).toBe('0 full-0 is in second\n')
  expect(await readAll(client, 'full', 0)).toEqual(values)
})

test('a group keeps its offsets, and a transaction stays open, while their internal topics move', async () => {
  await createTopic(client, 'ledger', 1)
  await until(async () => (await findCoordinators(client, ['readers'])).coordinators[0]!.errorCode === None)
  await until(async () => (await commit(client, 'readers', 'ledger', { 0: 7 }))[0] === None)
  const producer = await initProducer(client, 'writer')
  await write(client, producer, 'ledger', [[0, 'entry']])
  for (const topic of ['__consumer_offsets', '__transaction_state', 'ledger']) await moveOn(admin, topic)
  await retry(async () =>
    expect(await committed(client, 'readers', 'ledger', [0])).toMatchObject({ offsets: { 0: 7 } }),
  )
  expect((await endTransaction(client, producer, true)).errorCode).toBe(None)
  await retry(async () => expect(await readCommitted(client, 'ledger', 0)).toEqual(['entry']))
})

test('a queue moves while a member holds a record, and the member keeps it', async () => {
  await createTopic(client, 'jobs', 1)
  await alterGroup(client, 'workers', { 'share.auto.offset.reset': 'earliest' })
  const jobs = { topicId: (await metadata(client, ['jobs'])).topics[0]!.topicId, partition: 0 }
  await findCoordinators(client, ['workers'])
  const member = {
    groupId: 'workers',
    memberId: 'member',
    memberEpoch: 0,
    rackId: null,
    subscribedTopicNames: ['jobs'],
  }
  await until(async () => (await client.call(shareGroupHeartbeatApi, member)).assignment?.topicPartitions.length === 1)
  const session = await ShareSession.connect(broker.port, 'workers', 'member')
  const next = () =>
    retry(async () => {
      const offsets = recordsOf(await session.fetch([jobs], { maxWaitMs: 100 })).map(({ offset }) => offset)
      expect(offsets).not.toEqual([])
      return offsets
    })
  await produce(client, 'jobs', 0, batchOf(['done', 'held']))
  expect(await next()).toEqual([0, 1])
  await session.acknowledge([acknowledged(jobs, 0, 0, ACCEPT)])
  for (const topic of ['__share_group_state', 'jobs']) await moveOn(admin, topic)
  await produce(client, 'jobs', 0, batchOf(['new']))
  expect(await next()).toEqual([2])
  expect(await session.acknowledge([acknowledged(jobs, 1, 2, ACCEPT)])).toMatchObject({
    partitions: [{ errorCode: None }],
  })
  session.client.close()
})

test('a start removes the copy that a kill has interrupted, and serves what an operator has moved or copied', async () => {
  const moved = await filled('moved', SECOND)
  const copied = await filled('copied', FIRST)
  await beginSlowMove('copied', SECOND)
  // Only the journal of the second directory has this one.
  await produce(client, 'moved', 0, batchOf(['last']))
  await end('kill')
  await rename(join(SECOND, 'moved-0'), join(THIRD, 'moved-0'))
  await cp(join(FIRST, 'copied-0'), join(THIRD, 'copied-0'), { recursive: true })
  const check = async (...words: string[]) => {
    const { code, stdout } = await run(millraceCommand(['log', 'check', '--first', FIRST, ...words]))
    return `${code}\n${stdout}`.replaceAll(`${root}/`, '')
  }
  expect(await check(SECOND)).toMatch(/^moved-0: moved: if it is in another of log.dirs/m)
  expect(await check(THIRD)).toMatch(/^moved-0: moved: .* name that with --other/m)
  expect(await check(SECOND, '--other', THIRD)).toMatch(/^0\n.*\nmoved-0: whole: offsets 0 to 25,/s)
  const ofThird = await check(THIRD, '--other', SECOND)
  expect(ofThird).toContain('moved-0: moved: the next start serves it from here: a check of second verifies it')
  expect(ofThird).toContain('copied-0: stray: copied-0 is served from first/copied-0')
  await start()
  expect(await millrace('disk cancel')).toBe('0 1 moves are cancelled\n')
  await whenMovesEnd(admin)
  await throttleMoves(admin, 1, null)
  expect(await readAll(client, 'moved', 0)).toEqual([...moved, 'last'])
  expect(await placeOf(admin, 'moved')).toEqual({ current: THIRD })
  expect(await readAll(client, 'copied', 0)).toEqual(copied)
  expect(await entriesOf('copied')).toEqual([join(FIRST, 'copied-0'), join(THIRD, 'copied-0')])
  expect(await millrace('status')).toContain('copied-0 is served from first/copied-0, and has other files in third/')
  expect(await millrace(`disk move copied 0 ${THIRD}`)).toMatch(/^1 .* third\/copied-0 has other files of it/)
  await removeDirectory(join(THIRD, 'copied-0'))
})

test('a directory that fails during the switch leaves the partition where it was, and its copy goes later', async () => {
  const values = await filled('stays', FIRST)
  // The first two fsyncs are those of the checkpoint before the switch.
  faults.arm({ action: 'EIO', calls: ['sync'], path: 'second/*.checkpoint-*', nth: 3, lasting: true })
  await requestMove(admin, 'stays', SECOND)
  expect((await whenMovesEnd(admin)).failures.at(-1)).toMatchObject({ reason: 'a log directory has failed' })
  faults.disarm()
  expect((await produce(client, 'stays', 0, batchOf(['more']))).errorCode).toBe(None)
  expect(await requestMove(admin, 'stays', SECOND)).toBe(ErrorCode.KafkaStorageError)
  // A shutdown removes the copy, and needs no start to tidy up after it.
  await beginSlowMove('stays', THIRD)
  await end('stop')
  expect((await entriesOf('stays')).filter((path) => path.startsWith(THIRD))).toEqual([])
  await start()
  await throttleMoves(admin, 1, null)
  await whenMovesEnd(admin)
  expect(await readAll(client, 'stays', 0)).toEqual([...values, 'more'])
  expect(await entriesOf('stays')).toEqual([join(THIRD, 'stays-0')])
})

test('a move that has passed its switch and is not undone does not count as cancelled', async () => {
  const values = await filled('late', FIRST)
  // The delay holds the move in its switch, and leaves the command several times what it needs to start.
  faults.arm({ action: 'delay', calls: ['sync'], path: 'second/*.checkpoint-*', nth: 3, delayMicros: 6_000_000 })
  await requestMove(admin, 'late', SECOND)
  await until(() => faults.counted > 0)
  const cancelled = millrace('disk cancel')
  await until(async () => (await reportOf({ id: 1, client: admin })).count === 2)
  await requestMove(admin, 'late', SECOND)
  expect(await cancelled).toMatch(/^1 0 moves are cancelled\n.*late-0 has not moved back: /s)
  faults.disarm()
  expect([await placeOf(admin, 'late'), await readAll(client, 'late', 0)]).toEqual([{ current: SECOND }, values])
  await deleteTopic(client, 'late')
})

test.each(['stop', 'kill'] as const)('a start after a %s resumes all moves but the cancelled ones', async (how) => {
  const topics = ['dropped', 'running', 'queued', 'withdrawn'].map((name) => `${name}.${how}`)
  const [dropped, running, queued, withdrawn] = topics as [string, string, string, string]
  const values: string[][] = []
  for (const topic of topics) values.push(await filled(topic, FIRST))
  await beginSlowMove(dropped, SECOND)
  for (const topic of [running, queued, withdrawn]) await requestMove(admin, topic, SECOND)
  for (const topic of [withdrawn, dropped]) await requestMove(admin, topic, FIRST)
  await end(how)
  await start()
  await throttleMoves(admin, 1, null)
  expect(await whenMovesEnd(admin)).toMatchObject({ failures: [] })
  const places = await Promise.all(topics.map(async (topic) => (await placeOf(admin, topic)).current))
  expect(places).toEqual([FIRST, SECOND, SECOND, FIRST])
  expect(await readAll(client, running, 0)).toEqual(values[1])
  await until(async () => !(await readdir(FIRST)).includes('millrace.relocation-queue'))
})

test('a directory that fails while a partition leaves it stops neither the broker nor later moves', async () => {
  const values = await filled('leaves', SECOND)
  faults.arm({ action: 'EIO', calls: ['sync'], path: 'second/*journal*', lasting: true })
  await requestMove(admin, 'leaves', THIRD)
  expect((await whenMovesEnd(admin)).failures.at(-1)).toMatchObject({ reason: 'a log directory has failed' })
  faults.disarm()
  expect(await entriesOf('leaves')).toEqual([join(SECOND, 'leaves-0')])
  expect(await moveOn(admin, 'moved')).toBe(FIRST)
  await end('kill')
  await start()
  expect(await readAll(client, 'leaves', 0)).toEqual(values)
})

test('a start believes the checkpoints if the metadata is an older copy, from before a move', async () => {
  const values = await filled('ahead', FIRST)
  const metadataLog = join(FIRST, '__cluster_metadata-0')
  await cp(metadataLog, join(root, 'older'), { recursive: true })
  await moveOn(admin, 'ahead')
  await produce(client, 'ahead', 0, batchOf(['only in the journal']))
  await end('kill')
  await removeDirectory(metadataLog)
  await rename(join(root, 'older'), metadataLog)
  await start()
  expect(await readAll(client, 'ahead', 0)).toEqual([...values, 'only in the journal'])
})

test('an emptied directory takes no new partition, and can be taken out of log.dirs', async () => {
  const values = await filled('last', THIRD)
  expect(await millrace(`disk empty ${THIRD}`)).toMatch(/^1 .*nothing has moved.*needs a later metadata.version/)
  await millrace('feature set metadata.version=30')
  expect(await millrace(`disk empty ${THIRD}`)).toMatch(/^0 \d+ replicas have moved\nthird is empty, and takes no new/)
  await createTopic(client, 'new', 6)
  expect((await logDirsOf(admin))[2]).toMatchObject({ isCordoned: true, replicas: [] })
  expect(await requestMove(admin, 'new', THIRD)).toBe(ErrorCode.InvalidReplicaAssignment)
  expect(await millrace('config delete --broker 1 cordoned.log.dirs')).toMatch(/^0 /)
  await end('stop')
  await start([FIRST, SECOND])
  expect(await readAll(client, 'last', 0)).toEqual(values)
})
