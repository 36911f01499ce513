// What Windows and macOS make difficult: files that change while a consumer has them open, and unusual names.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { alterTopic, type Client, createTopic, deleteTopic, fetch, produce, readAll } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

const OPTIONS = { 'millrace.shards': 2, 'log.cleaner.backoff.ms': 50 }
const LARGE = 'x'.repeat(500_000)
/** A response of this many large records is more than the sockets' buffers hold. */
const COUNT = 40

let broker: TestBroker
let client: Client
beforeEach(async () => {
  broker = await TestBroker.start(OPTIONS)
  client = await broker.connect()
  return () => broker.destroy()
})

async function restart(): Promise<void> {
  await broker.restart(OPTIONS)
  client = await broker.connect()
}

describe('while a consumer stalls in the middle of a segment', () => {
  /** Resolves to a function that lets the consumer go on, and resolves to the number of its records. */
  async function stall(): Promise<() => Promise<number>> {
    await createTopic(client, 'held', 1, { 'segment.bytes': (COUNT + 0.5) * LARGE.length })
    for (let i = 0; i <= COUNT; i++) await produce(client, 'held', 0, batchOf([{ key: 'same', value: LARGE }]))
    // A start drains the journal into segments.
    await restart()
    const reader = await broker.connect()
    const hasBegun = new Promise((resolve) => reader.socket.once('data', () => resolve(reader.socket.pause())))
    const fetched = fetch(reader, 'held', 0, 0, { maxBytes: 1 << 25, partitionMaxBytes: 1 << 25 })
    await hasBegun
    return async () => {
      reader.socket.resume()
      return recordsIn((await fetched).bytes).filter(({ value }) => value === LARGE).length
    }
  }

  test('its topic is deleted and made again', async () => {
    const goOn = await stall()
    expect(await deleteTopic(client, 'held')).toBe(ErrorCode.None)
    await expect.poll(() => readdirSync(broker.directory).filter((name) => name.startsWith('held'))).toEqual([])
    await createTopic(client, 'held', 1)
    await produce(client, 'held', 0, batchOf(['new']))
    expect(await goOn()).toBe(COUNT)
    await restart()
    expect(await readAll(client, 'held', 0)).toEqual(['new'])
  })

  test('the segment is compacted', async () => {
    const goOn = await stall()
    await alterTopic(client, 'held', { 'cleanup.policy': 'compact' })
    await expect.poll(() => broker.logBytes('held-0').catch(() => Number.NaN)).toBeLessThan(3 * LARGE.length)
    expect(await goOn()).toBe(COUNT)
    await restart()
    expect(recordsIn((await fetch(client, 'held', 0, 0)).bytes)[0]).toMatchObject({ offset: COUNT - 1, value: LARGE })
  })
})

describe('topics', () => {
  const ignoresCase = () => existsSync(join(broker.directory, 'META.PROPERTIES'))

  test('keep their records under names that mean something else to Windows', async () => {
    const names = ['nul', 'con.events', 'COM1.', '...', '.millrace-removed-1', 'n'.repeat(249)]
    for (const name of names) await createTopic(client, name, 1)
    for (const name of names) await produce(client, name, 0, batchOf([name]))
    await restart()
    for (const name of names) expect(await readAll(client, name, 0)).toEqual([name])
    for (const name of names) expect(await deleteTopic(client, name)).toBe(ErrorCode.None)
    await restart()
    expect(
      readdirSync(broker.directory).filter((name) => /-0($|\.)/.test(name) && !name.startsWith('millrace')),
    ).toEqual(['__cluster_metadata-0'])
  })

  test('whose names differ only in case are apart, or the second is refused', async () => {
    const expected = ignoresCase() ? ErrorCode.InvalidTopicException : ErrorCode.None
    await createTopic(client, 'Orders', 1)
    await restart()
    for (const name of ['orders', '__CLUSTER_METADATA', '__Consumer_offsets']) {
      expect((await createTopic(client, name, 1)).errorCode, name).toBe(expected)
    }
  })

  test('follow each other in another case, without a wait', async () => {
    const names = ['orders', 'Orders', 'ORDERS', 'orders', 'Orders']
    for (const [round, name] of names.entries()) {
      if (round > 0) await deleteTopic(client, names[round - 1]!)
      expect((await createTopic(client, name, 2)).errorCode).toBe(ErrorCode.None)
      // A batch of this size goes straight into a segment.
      for (const partition of [0, 1]) await produce(client, name, partition, batchOf([`${round}${LARGE}`]))
    }
    await broker.crash()
    await broker.start(OPTIONS)
    await restart()
    for (const partition of [0, 1]) expect(await readAll(client, 'Orders', partition)).toEqual([`4${LARGE}`])
    expect(readdirSync(broker.directory).filter((name) => /^orders/i.test(name))).toEqual(['Orders-0', 'Orders-1'])
  })
})
