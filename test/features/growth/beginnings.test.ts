// A parent's leader tells coordinators of this release and of the last one where a reader has begun.
import { expect, onTestFinished, test } from 'vitest'
import { BEGINNING, LATEST } from '../../../src/base/model/offset-marks.ts'
import { fetch, listOffsets } from '../../../src/client/apis.ts'
import { Client } from '../../../src/client/client.ts'
import { fetchRequest } from '../../../src/client/record-requests.ts'
import { ASKS_FOR_UNREAD, beginningOfOffset, readerOf } from '../../../src/features/growth/model/growth.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { TestBroker } from '../../kit/test-broker.ts'

test('a parent says that its first record is unread only while it is, and only if it is asked', async () => {
  const broker = await TestBroker.start({ 'millrace.shards': 2 })
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  onTestFinished(() => Promise.resolve(client.close()).finally(() => broker.destroy()))
  const grow = 'topic grow orders --times 2 --hash murmur2'
  for (const line of ['topic create orders --partitions 1', grow, grow])
    expect((await millrace(line, `127.0.0.1:${broker.port}`))[0]).toBe('exit 0')

  // The partition is a child of the first growth, and a parent in the second.
  async function lookUp(timestamp: number, more = {}): Promise<number> {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 1, currentLeaderEpoch: -1, timestamp, ...more }] }]
    const response = await client.request(listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 1000 })
    return response.topics[0]!.partitions[0]!.offset
  }
  const question = { reader: readerOf({ clientId: 'millrace', clientHost: '/127.0.0.1' }), withinMs: 60_000 }
  const beginning = async (more = {}) => beginningOfOffset(await lookUp(BEGINNING, { ...question, ...more }))
  const atEnd = { timestamp: LATEST, mayBeFirst: false, isFirstUnread: false }

  await lookUp(LATEST)
  expect(await beginning()).toEqual(atEnd)
  expect(await beginning({ toOffset: ASKS_FOR_UNREAD })).toEqual({ ...atEnd, isFirstUnread: true })
  await client.request(fetch, fetchRequest('orders', [[1, 0]], { maxWaitMs: 0 }))
  expect(await beginning({ toOffset: ASKS_FOR_UNREAD })).toEqual(atEnd)
})
