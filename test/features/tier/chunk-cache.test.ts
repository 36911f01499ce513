// The cache has room for four chunks. The tests play the shards and the store.
import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { realClock, realDisk, realRandom } from '../../../src/base/lib/real-env.ts'
import { createDescriptorHoldsMemory, DescriptorHolds } from '../../../src/base/memory/descriptor-holds.ts'
import { ChunkCache } from '../../../src/features/tier/service/chunk-cache.ts'
import { UNREAD_MS_MAX } from '../../../src/features/tier/service/contract.ts'
import { batchOf } from '../../kit/batches.ts'
import { until } from '../../kit/until.ts'
import { scratch } from './node.ts'

const BATCH = batchOf(['a record'])

function open() {
  const directory = scratch()
  const holds = new DescriptorHolds(createDescriptorHoldsMemory(1, 1))
  const world = { nowMs: 1, waits: 0, downloads: '' }
  const sleep = (ms: number) => realClock.sleep(ms).then(() => void world.waits++)
  const env = { disk: realDisk, random: realRandom, clock: { ...realClock, sleep, nowMs: () => world.nowMs } }
  const cache = new ChunkCache(env, directory, holds, 4 * BATCH.length, 0)
  const chunk = (key: string) => ({
    key,
    length: BATCH.length,
    endOffset: 1,
    position: 0,
    openLocal: () => undefined,
    scan: () => Promise.reject(new Error('the store is not local')),
    async download() {
      world.downloads += key
      return Buffer.from(BATCH)
    },
  })
  const take = (keys: string) => Promise.all([...keys].map((key) => cache.take(chunk(key))))
  const pass = async (keys: string) => {
    for (const key of keys) holds.release((await cache.take(chunk(key))).holder)
  }
  return { directory, holds, world, cache, chunk, take, pass }
}

test('readers of one chunk share its download, and no file stays for the next start', async () => {
  const { take, world, directory } = open()
  await take('aaa')
  expect([world.downloads, readdirSync(directory)]).toEqual(['a', []])
})

test('chunks that responses hold count, so a further reader waits for room', async () => {
  const { take, world, holds, cache } = open()
  const [held] = await take('abcd')
  const waiting = take('e')
  await until(() => world.waits > 2)
  expect(world.downloads).toBe('abcd')
  holds.release(held!.holder)
  await waiting
  expect(cache.bytes).toBe(4 * BATCH.length)
})

test('reading ahead takes half of the room, and keeps it until the reader comes or is overdue', async () => {
  const { pass, world, cache, chunk } = open()
  expect([...'abc'].map((key) => cache.readAhead(chunk(key)))).toEqual([true, true, false])
  await pass('1234a')
  world.nowMs += UNREAD_MS_MAX + 1
  await pass('5678b')
  expect(world.downloads).toBe('ab12345678b')
})

test('a full disk halves it', async () => {
  const { pass, cache } = open()
  await pass('abcd')
  cache.shrink()
  await pass('efgh')
  expect(cache.bytes).toBe(2 * BATCH.length)
})
