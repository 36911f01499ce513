// Transactions in a cluster, whose coordinator is killed while one is open and while one is ending.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../src/base/model/ids.ts'
import { Client } from '../kit/client.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import {
  endTransaction,
  initProducer,
  type Producer,
  readCommitted,
  whenComplete,
  write as writeTo,
} from '../kit/transaction-client.ts'

/** Each topic has another leader. */
const TOPICS = { tea: [1, 2, 3], milk: [2, 3, 1], salt: [3, 1, 2] }
const names = Object.keys(TOPICS)
const SETTINGS = {
  'transaction.state.log.num.partitions': 1,
  'transaction.state.log.replication.factor': 3,
  'transaction.state.log.min.isr': 2,
}

let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start(SETTINGS)
  for (const [topic, replicas] of Object.entries(TOPICS)) await cluster.create(topic, replicas)
})

afterAll(() => cluster.close())

/** Retries the request at the topic's leader, which may just have changed. */
async function atLeader<Result>(topic: string, send: (client: Client) => Promise<Result>): Promise<Result> {
  let result: Result | undefined
  await cluster.atLeader(topic, async () => {
    const client = await Client.connect(cluster.portOf((await cluster.stateOf(topic)).leader))
    result = await send(client).finally(() => client.close())
    return true
  })
  return result!
}

const atCoordinator = <Result>(send: (client: Client) => Promise<Result>) => atLeader(TRANSACTIONS_TOPIC, send)

async function killCoordinator(): Promise<void> {
  const { leader } = await cluster.stateOf(TRANSACTIONS_TOPIC)
  await cluster.kill(leader)
  await cluster.start(leader)
}

const write = (producer: Producer, value: string) =>
  Promise.all(names.map((topic) => atLeader(topic, (client) => writeTo(client, producer, topic, [[0, value]]))))
const committed = () => Promise.all(names.map((topic) => atLeader(topic, (client) => readCommitted(client, topic, 0))))

test('a transaction survives its coordinator, both while it is open and after its outcome is decided', async () => {
  const client = await Client.connect(cluster.portOf(1))
  await initProducer(client, 'first').catch(() => undefined)
  client.close()
  const producer = await atCoordinator((client) => initProducer(client, 'till'))
  expect(await write(producer, 'one')).toEqual([[0], [0], [0]])
  await killCoordinator()
  const next = await atCoordinator((client) => endTransaction(client, producer, true))
  expect(next.errorCode).toBe(ErrorCode.None)
  await killCoordinator()
  expect(await atCoordinator((client) => whenComplete(client, 'till'))).toBe('CompleteCommit')
  expect(await committed()).toEqual([['one'], ['one'], ['one']])
  expect(await write(next, 'two')).toEqual([[0], [0], [0]])
  await atCoordinator((client) => endTransaction(client, next, false))
  await killCoordinator()
  expect(await atCoordinator((client) => whenComplete(client, 'till'))).toBe('CompleteAbort')
  expect(await committed()).toEqual([['one'], ['one'], ['one']])
})
