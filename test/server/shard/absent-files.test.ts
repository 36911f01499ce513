// An only replica whose files are missing, unusable or another topic's, and come back.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { World } from './world.ts'

const SEALED = 'data/t-0/00000000000000000000.log'
const ACTIVE = 'data/t-0/00000000000000000002.log'
const DAMAGED = { mayBeDamaged: true }
const VALUES = ['a', 'b', 'c', 'd']
/** The repair has then looked again, whatever its backoff. */
const BACKOFF_MS = 10_000

/** Each of the two segments has two records, and a checkpoint lists them. */
async function worldWith(values = VALUES, configs = {}): Promise<World> {
  const world = await new World(configs).start()
  for (const [i, value] of values.entries()) {
    if (i === 2) world.log.roll()
    await world.sent(value, -1)
  }
  await world.node.close()
  return world.restart()
}

const replicaOf = (world: World) => world.node.shards[0]!.reports.damage().replicas[0]!
const untilLost = (world: World) => world.until(() => replicaOf(world).state === 'lost')
const deny =
  (denied: string, code: string, uses = ['read', 'write']) =>
  (disk: FakeDisk) => {
    disk.denial = (path, use) => (path === denied && uses.includes(use) ? code : null)
  }

async function put(disk: FakeDisk, path: string, bytes: Uint8Array): Promise<FakeDisk> {
  await (await disk.open(path, 'write')).close()
  disk.setBytes(path, bytes)
  return disk
}

test.each([SEALED, ACTIVE])('%s is served again when it is put back, before a start or after it', async (path) => {
  const world = await worldWith()
  const bytes = world.node.disk.bytesOf(path)
  await world.restart((disk) => disk.drop(path), DAMAGED)
  await untilLost(world)
  expect(replicaOf(world)).toMatchObject({
    missingCount: 2,
    fault: `${path}: the file is missing`,
    hasAbsentFiles: true,
  })
  await world.sent('e', -1)
  await world.restart(undefined, DAMAGED)
  expect([world.node.disk.hasFile(path), world.log.damage!.stored.holes]).toEqual([false, []])
  const stopped = world.node.disk.afterProcessKill()

  await put(world.node.disk, path, bytes.slice(0, -1))
  await world.node.pass(BACKOFF_MS)
  await untilLost(world)
  await put(world.node.disk, path, bytes)
  await world.node.pass(BACKOFF_MS)
  await world.until(() => world.log.damage === null)

  await world.start(await put(stopped, path, bytes))
  expect(world.values()).toEqual([...VALUES, 'e'])
})

test('a file that is put back over a repaired one fills its hole', async () => {
  const world = await worldWith()
  const bytes = world.node.disk.bytesOf(SEALED)
  await world.restart((disk) => disk.setBytes(SEALED, bytes.slice(0, -1)), DAMAGED)
  await untilLost(world)
  expect(world.values()).toEqual(['a', 'c', 'd'])
  await world.restart((disk) => disk.setBytes(SEALED, bytes), DAMAGED)
  await world.until(() => world.log.damage === null)
  expect(world.values()).toEqual(VALUES)
})

test.each(['EACCES', 'EIO', 'EBADMSG', 'EUCLEAN'])('a segment that gives %s is left as it is', async (code) => {
  const world = await worldWith()
  await world.restart(deny(SEALED, code), DAMAGED)
  await untilLost(world)
  expect(replicaOf(world).fault).toBe(`${SEALED}: the file cannot be opened: ${code}`)
  await world.restart()
  expect(world.values()).toEqual(VALUES)
})

test('a segment of which no block can be read is left as it is', async () => {
  const world = await worldWith()
  const spoil = (disk: FakeDisk) => {
    disk.isUnreadable = (path) => path === SEALED
  }
  await world.restart(spoil, DAMAGED)
  await untilLost(world)
  await world.restart(undefined, DAMAGED)
  await world.until(() => world.log.damage === null)
  expect(world.values()).toEqual(VALUES)
})

test('a start fails for a lack of file descriptors, and marks nothing', async () => {
  const world = await worldWith()
  await expect(world.restart(deny(SEALED, 'EMFILE'), DAMAGED)).rejects.toThrow('EMFILE')
})

test.each([SEALED, ACTIVE])("another topic's %s of the same size is not served", async (path) => {
  const other = (await worldWith(['w', 'x', 'y', 'z'])).node.disk.bytesOf(path)
  const world = await worldWith()
  expect(other.length).toBe(world.node.disk.bytesOf(path).length)
  await world.restart((disk) => disk.setBytes(path, other), DAMAGED)
  await untilLost(world)
  expect(replicaOf(world).fault).toBe(`${path}: the file has other records than the segment had`)
})

test('a segment whose first batch was stamped by the broker is its own', async () => {
  const world = await new World({ 'message.timestamp.type': 'LogAppendTime' }).start()
  await world.sent('a', -1)
  await world.node.close()
  await world.restart()
  expect(world.values()).toEqual(['a'])
})

test('the loss of an absent segment is accepted on a full disk, and its unusable file is set aside', async () => {
  const world = await worldWith()
  const bytes = world.node.disk.bytesOf(SEALED)
  await world.restart(deny(SEALED, 'EACCES'), DAMAGED)
  world.node.disk.bytesFree = 0
  await untilLost(world)
  const [shard] = world.node.shards
  expect(await world.node.settle(shard!.logs.acceptLosses([replicaOf(world)]))).toEqual([null])

  await world.restart()
  const setAside = [...world.node.disk.names.keys()].find((name) => name.includes('millrace.damaged-'))!
  expect([world.values(), world.node.disk.bytesOf(setAside)]).toEqual([['c', 'd'], bytes])
})

test('an active segment that can only be read is copied', async () => {
  const world = await worldWith()
  await world.restart(deny(ACTIVE, 'EACCES', ['write']), DAMAGED)
  await world.sent('e', -1)
  await world.until(() => world.log.damage === null)
  await world.restart()
  expect(world.values()).toEqual([...VALUES, 'e'])
})

test.each([
  ['a kill', 'durable'],
  ['a kill', 'os'],
  ['a clean shutdown', 'durable'],
])(
  'a directory that cannot be used after %s is offline, and loses no record of a %s topic',
  async (stop, durability) => {
    const world = await worldWith(VALUES, { 'millrace.durability': durability })
    await world.sent('e', -1)
    if (stop === 'a clean shutdown') await world.node.close()
    for (let starts = 0; starts < 3; starts++) {
      await world.restart(deny('data/t-0', 'EACCES'), DAMAGED)
      expect(replicaOf(world)).toMatchObject({ isOffline: true, fault: 'open data/t-0: EACCES' })
      expect((await world.node.settle(world.send('refused'))).error).toBe(ErrorCode.KafkaStorageError)
    }

    await world.restart()
    expect(world.values()).toEqual([...VALUES, 'e'])
    expect([...world.node.disk.names.keys()].filter((name) => name.includes('held'))).toEqual([])
  },
)

test('a log that was compacted knows of its gaps without the file of the cleaner', async () => {
  const world = await worldWith()
  world.log.markClean(2)
  await world.node.close()
  await world.restart()
  expect([world.log.cleanOffset, world.log.hasGaps]).toEqual([0, true])
})
