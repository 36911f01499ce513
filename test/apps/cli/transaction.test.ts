// `millrace transaction` against a broker in memory.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { endTransaction, initProducer, readCommitted, write } from '../../kit/transaction-client.ts'
import { millrace as run } from './millrace.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package
let broker: Awaited<ReturnType<typeof Broker.start>>
let client: Client

beforeAll(async () => {
  broker = await Broker.start({ memory: true, settings: { 'transaction.state.log.num.partitions': 2 } })
  client = await Client.connect(broker.port)
  await millrace('topic create orders -p 2')
})
afterAll(async () => {
  client.close()
  await broker.close()
})

const millrace = (line: string) => run(line, broker.bootstrap)
const json = async (line: string) => JSON.parse((await millrace(`${line} --json`)).slice(1).join('\n'))

test('transactions are listed while they are open, and described by their partitions', async () => {
  const idle = await initProducer(client, 'idle')
  const busy = await initProducer(client, 'busy')
  await write(client, busy, 'orders', [
    [0, 'a'],
    [1, 'b'],
  ])
  expect(await json('transaction list')).toEqual([
    { transactionalId: 'busy', state: 'Ongoing', producerId: busy.producerId, coordinator: 1 },
  ])
  const all = await millrace('transaction list --all')
  expect(all.map((line) => line.split(/ {2,}/))).toEqual([
    ['exit 0'],
    ['TRANSACTIONAL ID', 'STATE', 'PRODUCER ID', 'COORDINATOR'],
    ['busy', 'Ongoing', `${busy.producerId}`, '1'],
    ['idle', 'Empty', `${idle.producerId}`, '1'],
  ])
  expect(await json('transaction describe busy idle')).toMatchObject([
    {
      transactionalId: 'busy',
      state: 'Ongoing',
      producerEpoch: 0,
      timeoutMs: 60_000,
      partitions: [
        { topic: 'orders', partition: 0, startOffset: 0, refusedFor: null },
        { topic: 'orders', partition: 1, startOffset: 0, refusedFor: null },
      ],
    },
    { transactionalId: 'idle', state: 'Empty', started: null, partitions: [] },
  ])
  expect(await json('transaction list --topic orders:1')).toMatchObject([
    { topic: 'orders', partition: 1, startOffset: 0, transactionalId: 'busy', state: 'Ongoing' },
  ])
})

test('an open transaction is aborted, its producer is fenced, and a second abort fails', async () => {
  const producer = await initProducer(client, 'gone')
  await write(client, producer, 'orders', [[1, 'lost']])
  expect(await millrace('transaction abort gone')).toEqual(['exit 0', 'aborted gone'])
  expect((await endTransaction(client, producer, true)).errorCode).toBe(ErrorCode.ProducerFenced)
  expect(await millrace('transaction abort gone nobody')).toEqual([
    'exit 1',
    '! millrace: gone: it has no open transaction (INVALID_TXN_STATE)',
    '! millrace: nobody: there is no such transactional id (TRANSACTIONAL_ID_NOT_FOUND)',
  ])
})

test('abort in one partition rejects an ongoing transaction, and an offset where none begins', async () => {
  const producer = await initProducer(client, 'whole')
  const before = await readCommitted(client, 'orders', 0)
  await write(client, producer, 'orders', [[0, 'whole']])
  const [{ startOffset }] = (await json('transaction list --topic orders:0')).filter(
    (each: { transactionalId: string }) => each.transactionalId === 'whole',
  )
  expect(await millrace(`transaction abort --topic orders:0 --start-offset ${startOffset}`)).toEqual([
    'exit 1',
    '! millrace: its coordinator can abort it in all partitions: abort the transactional id "whole" (INVALID_TXN_STATE)',
  ])
  expect(await millrace('transaction abort --topic orders:0 --start-offset 999')).toEqual([
    'exit 1',
    '! millrace: no transaction is open in orders-0 from offset 999 (INVALID_TXN_STATE)',
  ])
  expect(await millrace('transaction abort')).toEqual([
    'exit 1',
    "! error: give transactional ids, or '--topic <topic:partition>' with '--start-offset <offset>'",
  ])
  expect(await readCommitted(client, 'orders', 0)).toEqual(before)
})

test('the transaction of an id that an ACL hides is not taken for hanging', async ({ onTestFinished }) => {
  const secured = await TestBroker.start({
    'authorizer.class.name': AUTHORIZER_SETTINGS['authorizer.class.name']!,
    'allow.everyone.if.no.acl.found': true,
    'transaction.state.log.num.partitions': 1,
  })
  onTestFinished(() => secured.destroy())
  const command = async (line: string) => (await run(line, `127.0.0.1:${secured.port}`)).join('\n')
  const writer = await secured.connect()
  await command('topic create pay')
  await write(writer, await initProducer(writer, 'payroll'), 'pay', [[0, 'a']])
  await command('acl add --deny -p User:ANONYMOUS -o All --transactional-id payroll')

  expect(await command('transaction list --topic pay')).toMatch(/Unknown$/)
  expect(await command('status')).not.toContain('a transaction hangs')
  expect(await command('transaction abort --topic pay:0 --start-offset 0')).toMatch(/^exit 1.*unknown whether/s)
})
