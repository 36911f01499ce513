import { beforeAll, describe, expect, test } from 'vitest'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { WITH_KAFKA } from '../../kit/kafka.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { testAdmin } from './admin-suite.ts'
import { testHandlers } from './handler-suite.ts'
import { connect, QUICK_GROUPS } from './package.ts'
import { testSteering } from './steering-suite.ts'
import { testLog } from './suite.ts'

/** Kafka holds no retention, so a worker takes only a topic without one. */
const settings = { ...QUICK_GROUPS, 'log.retention.ms': -1 }

describe('on Apache Kafka', WITH_KAFKA, () => {
  let log: RemoteLog
  beforeAll(async () => {
    const directory = temporaryDirectory('node-api')
    const kafka = await startKafka({ directory: `${directory}/kafka`, settings })
    log = await connect({ bootstrap: `127.0.0.1:${kafka.port}` })
    return () => log.close().finally(() => kafka.kill().then(() => removeDirectory(directory)))
  })
  testLog(() => log, { isKafka: true })
  testSteering(() => log, { isKafka: true })
  testHandlers(() => log, { isKafka: true })
  testAdmin(() => log, { retentionMs: -1 })

  test('a worker refuses a topic whose retention could delete its jobs, and begins at the first job', async () => {
    const topic = await log.topic('expiring', { partitions: 1, config: { 'retention.ms': 3_600_000 } })
    await topic.send({ value: 'waiting' })
    const member = { group: 'expiring', topics: ['expiring'] }
    await expect(log.work(member, () => {}).closed).rejects.toThrow(/no retention hold.*pass holdRetention: false/)
    const seen: string[] = []
    await using _ = log.work({ ...member, holdRetention: false }, ({ value }) => seen.push(`${value}`))
    await expect.poll(() => seen).toEqual(['waiting'])
  })

  test('a consumer without offsets does not guess whether it has read records of over a week ago', async () => {
    const topic = await log.topic('aged', { partitions: 1 })
    await topic.send({ value: 'old', timestamp: Date.now() - 8 * 86_400_000 })
    const member = { group: 'aged', topics: ['aged'] }
    await expect(log.consume(member, () => {}).closed).rejects.toThrow(/have expired.*pass from: 'beginning'/)
    const chosen = log.consume({ ...member, from: 'beginning' }, () => {})
    await expect.poll(() => chosen.stats().handled).toBe(1)
    await chosen.close()
    await using resumed = log.consume(member, () => {})
    await resumed.ready()
  })
})
