// Share partitions on a broker that moves its partitions between shards all the time.
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import type { SharePartitionRequest } from '../../../src/client/share-requests.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { allOf, recordsOf, type ShareSession } from '../../kit/share-client.ts'
import { until } from '../../kit/until.ts'
import { errorsOf, newQueue, WAIT } from './queues.ts'

const script = fileURLToPath(new URL('../../scenarios/restless-broker.mjs', import.meta.url))

test('a partition keeps its locks, and one without any is served wherever it has moved', async () => {
  const directory = temporaryDirectory('restless')
  const command = [
    process.execPath,
    script,
    `${directory}/data`,
    'millrace.shards=2',
    'millrace.journal.bytes=16777216',
  ]
  const broker = new NodeProcess(command, { stderrPath: `${directory}/log` })
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const port = Number((await broker.waitForOutput(/port (\d+)/))[1])
  const { member, partitions, produce } = await newQueue({ port }, { partitions: 2 })
  const locked = partitions[0]!
  const free = partitions[1]!
  const moveCount = () => broker.log.split('the load is gathered').length
  const a = await member('a')
  const b = await member('b')
  const take = async (session: ShareSession, partition: SharePartitionRequest) => {
    await produce(1, partition.partition)
    // A fetch that meets a move may end early.
    for (;;) {
      const fetched = await session.fetch([partition], WAIT)
      if (recordsOf(fetched).length > 0) return fetched
      expect(errorsOf(fetched)).toEqual([0])
    }
  }
  const held = await take(a, locked)
  for (let round = 0, next = 0; round < 2; round++) {
    const before = moveCount()
    await until(async () => {
      for (const { partition } of partitions) await produce(1, partition)
      return moveCount() > before
    })
    const fetched = await take(b, free)
    for (const record of recordsOf(fetched)) expect(record).toMatchObject({ offset: next++, deliveryCount: 1 })
    expect(errorsOf(await b.close(allOf(fetched, AcknowledgeType.Accept)))).toEqual([0])
  }
  expect(errorsOf(await a.close(allOf(held, AcknowledgeType.Accept)))).toEqual([0])
})
