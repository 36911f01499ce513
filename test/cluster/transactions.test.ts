// Transactions in a cluster: their coordinator is killed while one is open, and while another one ends.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../src/model/ids.ts'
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

/** Led by another node each. */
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

/** Asks the topic's leader as long as it takes: another node may just have become it. */
async function atLeader<Answer>(topic: string, ask: (client: Client) => Promise<Answer>): Promise<Answer> {
  let answer: Answer | undefined
  await cluster.atLeader(topic, async () => {
    const client = await Client.connect(cluster.portOf((await cluster.stateOf(topic)).leader))
    answer = await ask(client).finally(() => client.close())
    return true
  })
  return answer!
}

const atCoordinator = <Answer>(ask: (client: Client) => Promise<Answer>) => atLeader(TRANSACTIONS_TOPIC, ask)

async function killCoordinator(): Promise<void> {
  const { leader } = await cluster.stateOf(TRANSACTIONS_TOPIC)
  await cluster.kill(leader)
  await cluster.start(leader)
}

const write = (producer: Producer, value: string) =>
  Promise.all(names.map((topic) => atLeader(topic, (client) => writeTo(client, producer, topic, [[0, value]]))))
const committed = () => Promise.all(names.map((topic) => atLeader(topic, (client) => readCommitted(client, topic, 0))))

test('a transaction outlives its coordinator, while it is open and when its end is certain', async () => {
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
