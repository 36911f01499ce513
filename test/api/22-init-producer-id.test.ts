import { expect, test } from 'vitest'
import { initProducerId } from '../../src/api/22-init-producer-id.ts'
import { MetadataImage } from '../../src/metadata/image.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { initProducerIdApi } from '../../src/wire/generated/22-init-producer-id.ts'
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

/** A shard whose control thread gives out these ids; -1 for none. */
const shardWith = (ids: number[]) => shardContext(new MetadataImage(), { takeProducerId: async () => ids.shift()! })

test('every producer gets an id of its own, whatever the version', async () => {
  const context = shardWith([0, 1, 2, 3, 4, 5, 6])
  const ids: number[] = []
  for (const version of versionsOf(initProducerIdApi)) {
    const answer = await call(version, request, context)
    expect([answer.errorCode, answer.producerEpoch]).toEqual([0, 0])
    ids.push(answer.producerId)
  }
  expect(ids).toEqual([0, 1, 2, 3, 4, 5])
  expect((await call(5, { ...request, producerId: 2, producerEpoch: 0 }, context)).producerId).toBe(6)
})

test('a block that is used up is followed by another, asked for once', async () => {
  const context = await controlContext()
  const ids = await Promise.all(Array.from({ length: 2500 }, () => context.producerIds.take()))
  expect(new Set(ids).size).toBe(2500)
  expect(context.image.nextProducerId).toBe(3000)
})

test('a producer that finds no id asks again', async () => {
  const context = shardWith([-1, 5000])
  expect(await call(5, request, context)).toMatchObject({
    errorCode: ErrorCode.CoordinatorLoadInProgress,
    producerId: -1,
  })
  expect(await call(5, request, context)).toMatchObject({ errorCode: 0, producerId: 5000 })
})

test('the coordinator answers for a transactional id, or the error says that there is none', async () => {
  const asked: unknown[] = []
  const answers = [{ response: { ...request, errorCode: 0, producerId: 7 }, error: null }]
  const ask = async (_codec: unknown, id: string) => {
    asked.push(id)
    return answers.shift() ?? { response: null, error: ErrorCode.NotCoordinator }
  }
  const context = shardContext(new MetadataImage(), { transactions: { ask } as never })
  expect(await call(5, { ...request, transactionalId: 't' }, context)).toMatchObject({ errorCode: 0, producerId: 7 })
  const refused = { errorCode: ErrorCode.NotCoordinator, producerId: -1, producerEpoch: -1 }
  expect(await call(5, { ...request, transactionalId: 'u' }, context)).toMatchObject(refused)
  expect(asked).toEqual(['t', 'u'])
})

test('an id without its epoch is refused, and an epoch without its id', async () => {
  const error = async (change: object) => (await call(5, { ...request, ...change }, shardWith([]))).errorCode
  expect(await error({ producerId: 4 })).toBe(ErrorCode.InvalidRequest)
  expect(await error({ producerEpoch: 4 })).toBe(ErrorCode.InvalidRequest)
})
