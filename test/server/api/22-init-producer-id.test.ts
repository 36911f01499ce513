import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { initProducerIdApi } from '../../../src/base/wire/generated/22-init-producer-id.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { initProducerId } from '../../../src/server/api/22-init-producer-id.ts'
import { client, controlContext, shardContext, versionsOf } from './harness.ts'

const call = client(initProducerId)
const request = {
  transactionalId: null,
  transactionTimeoutMs: 60000,
  producerId: -1,
  producerEpoch: -1,
  enable2Pc: false,
  keepPreparedTxn: false,
}

/** A shard whose control thread allocates these ids; -1 stands for none. */
const shardWith = (ids: number[]) => shardContext(new MetadataImage(), { takeProducerId: async () => ids.shift()! })

test('every producer gets a new id, in every version', async () => {
  const context = shardWith([0, 1, 2, 3, 4, 5, 6])
  const ids: number[] = []
  for (const version of versionsOf(initProducerIdApi)) {
    const response = await call(version, request, context)
    expect([response.errorCode, response.producerEpoch]).toEqual([0, 0])
    ids.push(response.producerId)
  }
  expect(ids).toEqual([0, 1, 2, 3, 4, 5])
  expect((await call(5, { ...request, producerId: 2, producerEpoch: 0 }, context)).producerId).toBe(6)
})

test('an exhausted block is followed by another, which is requested once', async () => {
  const context = await controlContext()
  const ids = await Promise.all(Array.from({ length: 2500 }, () => context.producerIds.take()))
  expect(new Set(ids).size).toBe(2500)
  expect(context.image.nextProducerId).toBe((ids[0] as number) + 3000)
})

test('a producer gets a retriable error while no id is available', async () => {
  const context = shardWith([-1, 5000])
  expect(await call(5, request, context)).toMatchObject({
    errorCode: ErrorCode.CoordinatorLoadInProgress,
    producerId: -1,
  })
  expect(await call(5, request, context)).toMatchObject({ errorCode: 0, producerId: 5000 })
})

test('a transactional id goes to its coordinator, or gets the error that there is none', async () => {
  const requested: unknown[] = []
  const responses = [{ response: { ...request, errorCode: 0, producerId: 7 }, error: null }]
  const send = async (_codec: unknown, id: string) => {
    requested.push(id)
    return responses.shift() ?? { response: null, error: ErrorCode.NotCoordinator }
  }
  const context = shardContext(new MetadataImage(), { transactions: { send } as never })
  expect(await call(5, { ...request, transactionalId: 't' }, context)).toMatchObject({ errorCode: 0, producerId: 7 })
  const rejected = { errorCode: ErrorCode.NotCoordinator, producerId: -1, producerEpoch: -1 }
  expect(await call(5, { ...request, transactionalId: 'u' }, context)).toMatchObject(rejected)
  expect(requested).toEqual(['t', 'u'])
})

test('a producer id without an epoch is rejected, and so is an epoch without an id', async () => {
  const error = async (change: object) => (await call(5, { ...request, ...change }, shardWith([]))).errorCode
  expect(await error({ producerId: 4 })).toBe(ErrorCode.InvalidRequest)
  expect(await error({ producerEpoch: 4 })).toBe(ErrorCode.InvalidRequest)
})
