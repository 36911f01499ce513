// `millrace get`, and the console's endpoint for a key.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { KEY_HASHES } from '../../../src/base/model/key-hashes.ts'
import { partitionOfKey } from '../../../src/client/partitioner.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { connect, QUICK_GROUPS, upTo } from '../../apps/node-api/package.ts'
import { send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { openTransaction } from './tables.ts'

const PARTITIONS = 7
let broker: TestBroker
let log: RemoteLog

beforeAll(async () => {
  broker = await TestBroker.start({ ...QUICK_GROUPS, 'millrace.http.listener': '127.0.0.1:0' }, 'here')
  log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
})
afterAll(() => log.close().finally(() => broker.destroy()))

const get = (line: string) => millrace(`get ${line}`, `127.0.0.1:${broker.port}`)

async function inConsole(query: string): Promise<unknown> {
  const { messages, error } = JSON.parse(
    (await send(broker.httpPort, `/console/api/key?${query}`, { headers: broker.consoleHeaders })).text,
  )
  return error ?? messages.map(({ value }: { value: { text: string } | null }) => value?.text ?? null)
}

test.each(KEY_HASHES)('a key is found where %s has put it', async (partitioner) => {
  const topic = await log.topic(partitioner, { partitions: PARTITIONS, partitioner })
  for (const value of ['old', 'new']) await Promise.all(upTo(20).map((i) => topic.send({ key: `k${i}`, value })))
  expect(await get(`${partitioner} k1`)).toEqual(['exit 0', 'new'])
  expect(await get(`${partitioner} k1 --history --show key`)).toEqual(['exit 0', 'k1\told', 'k1\tnew'])
  expect(await inConsole(`topic=${partitioner}&key=k1`)).toEqual(['new', 'old'])
})

test('a key without a value is an error that says why', async () => {
  const topic = await log.topic('missing', { partitions: PARTITIONS })
  await topic.send({ key: 'gone', value: 'v' })
  await topic.send({ key: 'gone', value: null })
  expect((await get('missing gone')).join()).toMatch(/^exit 1,! millrace: the key was deleted at offset 1 of missing-/)
  expect(await inConsole('topic=missing&key=gone')).toEqual([null, 'v'])
  expect((await get('nowhere k')).join()).toMatch(/^exit 1.*there is no topic nowhere/)

  const usual = KEY_HASHES.map((hash) => partitionOfKey('far', PARTITIONS, hash))
  await topic.send(
    { key: 'far', value: 'by hand' },
    { partition: upTo(PARTITIONS).find((each) => !usual.includes(each)) },
  )
  expect((await get('missing far')).join()).toMatch(/^exit 1.*--all-partitions reads the others/)
  expect(await get('missing far --all-partitions')).toEqual(['exit 0', 'by hand'])

  await topic.send({ key: 'far', value: 'later', timestamp: Date.now() + 1000 })
  expect((await get('missing far --all-partitions')).join()).toMatch(/^exit 0,later,! .*the key is in the partitions/)
  await topic.send({ key: 'far', value: null, timestamp: Date.now() + 2000 })
  expect((await get('missing far --all-partitions')).join()).toMatch(/^exit 0,by hand,/)
})

test('a key may be bytes, and only committed records count', async () => {
  const topic = await log.topic('mixed', { partitions: 1 })
  await topic.send({ key: Buffer.of(0xff, 0), value: 'bytes' })
  expect(await get('mixed ff00 --key-encoding hex')).toEqual(['exit 0', 'bytes'])
  expect(await get('mixed xyz --key-encoding hex')).toEqual(['exit 1', '! millrace: the key is not hex'])
  expect(await inConsole('topic=mixed&key=ff00&as=hex')).toEqual(['bytes'])
  await topic.send({ key: '', value: 'empty' })
  expect(await inConsole('topic=mixed&key=')).toEqual(['empty'])
  expect(await inConsole('topic=mixed&key=f&as=hex')).toBe('the key is not hex')

  await topic.send({ key: 'a', value: 'first' })
  const end = await openTransaction(log, 'mixed', { a: 'open' })
  await topic.send({ key: 'b', value: 'behind' })
  expect(await get('mixed b')).toEqual(['exit 0', 'behind'])
  expect((await get('mixed a')).join()).toMatch(/^exit 0,first,! .*an open transaction has the key/)
  await topic.send({ key: 'a', value: 'acknowledged' })
  expect((await get('mixed a')).join()).toMatch(/^exit 1,! .*later records wait for its end/)
  await end('abort')
  await expect.poll(() => get('mixed a')).toEqual(['exit 0', 'acknowledged'])
})
