// The settings for transactions, and the feature transaction.version.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import {
  readUpdateFeaturesResponse,
  updateFeaturesApi,
  writeUpdateFeaturesRequest,
} from '../../src/base/wire/generated/57-update-features.ts'
import { type Client, createTopic } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import {
  addPartitions,
  describeTransaction,
  endTransaction,
  initProducer,
  readCommitted,
  whenComplete,
  write,
} from '../kit/transaction-client.ts'

const UPGRADE = 1
const SAFE_DOWNGRADE = 2
const OLD_END_TXN = 3

let broker: TestBroker

afterEach(() => broker.destroy())

async function start(settings: Record<string, string | number> = {}): Promise<Client> {
  broker = await TestBroker.start({ 'transaction.state.log.num.partitions': 1, ...settings })
  const client = await broker.connect()
  await createTopic(client, 't', 1)
  return client
}

async function finalize(client: Client, maxVersionLevel: number, upgradeType: number): Promise<number> {
  const version = updateFeaturesApi.maxVersion
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel, allowDowngrade: false, upgradeType }]
  const reader = await client.request(updateFeaturesApi.key, version, (writer) =>
    writeUpdateFeaturesRequest(writer, version, { timeoutMs: 10_000, featureUpdates, validateOnly: false }),
  )
  return readUpdateFeaturesResponse(reader, version).errorCode
}

test('a transaction that times out is aborted, and its producer is fenced', async () => {
  const client = await start({
    'transaction.max.timeout.ms': 5000,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': 10,
  })
  expect((await initProducer(client, 'slow', undefined, 5001)).errorCode).toBe(ErrorCode.InvalidTransactionTimeout)
  const producer = await initProducer(client, 'slow', undefined, 1)
  expect(await write(client, producer, 't', [[0, 'late']])).toEqual([ErrorCode.None])
  while ((await describeTransaction(client, 'slow')).transactionState !== 'CompleteAbort');
  expect((await endTransaction(client, producer, true, OLD_END_TXN)).errorCode).toBe(ErrorCode.ProducerFenced)
  expect(await readCommitted(client, 't', 0)).toEqual([])
})

test('an unused transactional id expires', async () => {
  const client = await start({
    'transactional.id.expiration.ms': 1,
    'transaction.remove.expired.transaction.cleanup.interval.ms': 10,
  })
  const producer = await initProducer(client, 'rare')
  while ((await describeTransaction(client, 'rare')).errorCode !== ErrorCode.TransactionalIdNotFound);
  expect((await endTransaction(client, producer, true)).errorCode).toBe(ErrorCode.InvalidProducerIdMapping)
})

test('a cluster keeps its transaction.version until an operator raises it', async () => {
  const client = await start()
  expect(await finalize(client, 0, SAFE_DOWNGRADE)).toBe(ErrorCode.None)
  await broker.restart()
  const again = await broker.connect()
  const producer = await initProducer(again, 'till')
  expect(await addPartitions(again, producer, 't', [0])).toEqual([ErrorCode.None])
  // The state for this version of EndTxn cannot be written at level 0. The transaction stays open.
  expect((await endTransaction(again, producer, true)).errorCode).toBe(ErrorCode.UnsupportedVersion)
  expect((await endTransaction(again, producer, true, OLD_END_TXN)).errorCode).toBe(ErrorCode.None)
  await whenComplete(again, 'till')
  expect(await finalize(again, 2, UPGRADE)).toBe(ErrorCode.None)
  expect(await write(again, producer, 't', [[0, 'new']])).toEqual([ErrorCode.None])
  expect((await endTransaction(again, producer, true)).producerEpoch).toBe(producer.producerEpoch + 1)
})
