// How a program watches and steers its consumers and workers. Like suite.ts, it runs on every `Log`.
import { describe, expect, test } from 'vitest'
import type { GivenUp, Log, PartitionName, StoredPosition } from '../../../src/index.ts'
import { until } from '../../kit/until.ts'
import { EARLIEST, fill, gate, upTo } from './package.ts'

export function testSteering(logOf: () => Log, { isKafka = false } = {}): void {
  let count = 0
  async function fresh(partitions = 1) {
    const log = logOf()
    const name = `steered${++count}`
    const topic = await log.topic(name, { partitions })
    return { log, name, topic, member: { group: name, topics: [name], onError() {} } }
  }

  describe.concurrent('steering a consumer', () => {
    test('a partition that is paused shows its lag, while the others go on', async ({ expect }) => {
      const { log, name, topic, member } = await fresh(2)
      for (const partition of upTo(2)) await fill(topic, 5, partition)
      const events: [string, PartitionName[]][] = []
      const consumer = log.consume(member, () => {})
      consumer.pausePartition({ topic: name, partition: 1 })
      consumer.on('assigned', (partitions) => events.push(['assigned', partitions]))
      consumer.on('revoked', (partitions) => events.push(['revoked', partitions]))
      await consumer.ready()
      await expect.poll(async () => (await consumer.lag()).map(({ lag }) => lag)).toEqual([0, 5])
      expect(consumer.stats()).toEqual({ handled: 5, failed: 0, givenUp: 0, running: 0 })

      consumer.resumePartition({ topic: name, partition: 1 })
      await until(() => consumer.stats().handled === 10)
      await consumer.close()
      const both = upTo(2).map((partition) => ({ topic: name, partition }))
      expect(events).toEqual([
        ['assigned', both],
        ['revoked', both],
      ])
    })

    test('a consumer that begins at the end gets every record after ready()', async ({ expect }) => {
      const { log, topic, member } = await fresh()
      await fill(topic, 3)
      const seen: number[] = []
      const consumer = log.consume({ ...member, from: 'end' }, ({ offset }) => seen.push(offset))
      await consumer.ready()
      await fill(topic, 1)
      await expect.poll(() => seen).toEqual([3])
      await consumer.close()
    })

    test('a static member reads the partitions that were added during its restart', async ({ expect }) => {
      const { log, name, member } = await fresh()
      const options = { ...member, instanceId: 'one', sessionTimeoutMs: 120_000, from: 'end' } as const
      const seen: number[] = []
      const first = log.consume(options, () => {})
      await first.ready().then(() => first.close())
      await log.admin.addPartitions(name, 2)
      await fill(await log.topic(name, { partitions: 2 }), 1, 1)
      const second = log.consume(options, ({ partition }) => seen.push(partition))
      await expect.poll(() => seen).toEqual([1])
      await second.close()
    })

    test('from the end, a pattern gets all of a topic that was made during a restart', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      const options = { ...member, topics: [new RegExp(`^${name}(-new)?$`)], from: 'end' } as const
      const seen: string[] = []
      const start = () => log.consume(options, ({ topic, offset }) => seen.push(`${topic} ${offset}`))
      await fill(topic, 1)
      const first = start()
      await first.ready().then(() => first.close())
      await fill(await log.topic(`${name}-new`, { partitions: 1 }), 1)
      const second = start()
      await expect.poll(() => seen).toEqual([`${name}-new 0`])
      await second.close()
    })

    const restarts = [
      ['a named topic that was made again', false, true, ['new']],
      ["the successor of a pattern's only topic", true, true, ['new']],
      ['a topic whose offsets were deleted', true, false, []],
    ] as const
    // Apache Kafka does not remember when a group has last run.
    test.for(isKafka ? [] : restarts)(
      'from the end, a restart on %s',
      async ([, isPattern, isReplaced, backlog], { expect }) => {
        const { log, name, topic, member } = await fresh()
        const options = { ...member, topics: [isPattern ? new RegExp(`^${name}(-new)?$`) : name], from: 'end' } as const
        const first = log.consume(options, () => {})
        await first.ready()
        await topic.send({ value: 'old', timestamp: Date.now() - 1 })
        await first.close()
        await (isReplaced ? log.admin.deleteTopic(name) : log.admin.deleteOffsets(name, { topic: name }))
        const next = await log.topic(isPattern && isReplaced ? `${name}-new` : name, { partitions: 1 })
        await next.send({ value: 'new' })
        const seen: string[] = []
        const second = log.consume(options, ({ value }) => seen.push(`${value}`))
        await second.ready()
        await next.send({ value: 'last' })
        await expect.poll(() => seen).toEqual([...backlog, 'last'])
        await second.close()
      },
    )

    test('from a time in the future, a consumer and tail begin at the first record that has it', async ({ expect }) => {
      const { log, topic, member } = await fresh()
      const from = { time: Date.now() + 600_000 }
      const seen: number[] = []
      const consumer = log.consume({ ...member, from }, ({ offset }) => seen.push(offset))
      const tail = topic.tail(0, { from })
      const first = tail.next()
      await consumer.ready()
      await fill(topic, 1)
      await topic.appendMany(
        0,
        [-1, 0, -1].map((ms) => ({ value: 'due', timestamp: from.time + ms })),
      )
      await expect.poll(() => seen).toEqual([2, 3])
      expect((await first).value?.offset).toBe(2)
      await Promise.all([consumer.close(), tail.return()])
    })

    test('a time in the future also holds in an added partition, and is refused as a place', async ({ expect }) => {
      const { log, name, member } = await fresh()
      const from = { time: Date.now() + 600_000 }
      const seen: string[] = []
      const consumer = log.consume({ ...member, from }, ({ value }) => seen.push(`${value}`))
      await consumer.ready()
      expect(() => consumer.seek({ topic: name, partition: 0 }, from)).toThrow('in the future')
      await log.admin.addPartitions(name, 2)
      const topic = await log.topic(name, { partitions: 2 })
      await topic.appendMany(1, [{ value: 'early' }, { value: 'due', timestamp: from.time }])
      await until(() => seen.includes('due'), 30_000)
      expect(seen).toEqual(['due'])
      await consumer.close()
      await expect(log.admin.resetOffsets(name, { topic: name }, from)).rejects.toThrow('in the future')
      const moved = await log.admin.resetOffsets(name, { topic: name, partitions: [1] }, from)
      expect(moved).toMatchObject([{ partition: 1, offset: 1 }])
    })

    test('a stored position is refused in a topic that was created again', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      await fill(topic, 1)
      let stored: StoredPosition = { next: 0, epoch: null }
      const start = () =>
        log.consumeBatches(
          { ...member, offsets: { load: () => stored } },
          ({ next, epoch }) => (stored = { next, epoch }),
        )
      const first = start()
      await until(() => stored.next === 1).then(() => first.close())
      await log.admin.deleteTopic(name)
      await fill(await log.topic(name, { partitions: 1 }), 2)
      await expect(start().closed).rejects.toThrow('created again since its offset was stored')
    })

    test('ready() waits for a seek, and close commits one', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      await fill(topic, 5)
      const partition = { topic: name, partition: 0 }
      const seen: number[] = []
      const consumer = log.consume(member, ({ offset }) => seen.push(offset))
      await until(() => seen.length === 5)
      consumer.seek(partition, 'end')
      await consumer.ready()
      await fill(topic, 1)
      await until(() => seen.length === 6)
      consumer.seek(partition, 4)
      await consumer.close()

      const next = log.consume(member, ({ offset }) => seen.push(offset))
      await expect.poll(() => seen).toEqual([0, 1, 2, 3, 4, 5, 4, 5])
      await next.close()
    })

    test('seek goes back and forth, and the next member resumes there', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      await fill(topic, 10)
      const partition = { topic: name, partition: 0 }
      const seen: number[] = []
      const consumer = log.consume(member, ({ offset }) => {
        seen.push(offset)
        if (seen.length === 3) consumer.seek(partition, 1)
        if (seen.length === 4) consumer.seek(partition, 8)
      })
      expect(() => consumer.seek(partition, 0)).toThrow('is not assigned')
      await expect.poll(() => seen).toEqual([0, 1, 2, 1, 8, 9])
      consumer.pause()
      consumer.seek(partition, 4)
      await expect.poll(() => consumer.lag()).toMatchObject([{ offset: 4 }])
      await consumer.close()

      const next = log.consume(member, ({ offset }) => seen.push(offset))
      await until(() => seen.length > 6)
      await next.close()
      expect(seen[6]).toBe(4)
    })

    test('a record that keeps failing goes to the dead-letter topic, with its error', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      const { topic: letters } = await fresh()
      await fill(topic, 3)
      const givenUp: GivenUp[] = []
      const consumer = log.consume({ ...member, maxAttempts: 2, deadLetterTopic: letters.name }, ({ offset }) => {
        if (offset === 1) throw new Error('no such customer')
      })
      consumer.on('givenUp', (record) => givenUp.push(record))
      await expect.poll(() => consumer.stats()).toMatchObject({ handled: 2, failed: 2, givenUp: 1 })
      await consumer.close()

      expect(givenUp).toMatchObject([{ topic: name, partition: 0, offset: 1, attempts: 2 }])
      const reading = letters.tail(0, { from: 0 })
      const { key, value, headers } = (await reading.next()).value!
      await reading.return()
      expect([`${key}`, `${value}`]).toEqual(['k1', '1'])
      expect(headers.map((header) => `${header.key}=${header.value}`)).toEqual(
        expect.arrayContaining([
          `__dlq.errors.topic=${name}`,
          '__dlq.errors.offset=1',
          '__dlq.errors.message=no such customer',
        ]),
      )
    })

    test('a batch is bounded, and what its handler has finished does not come again', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 10)
      const batches: number[][] = []
      const consumer = log.consumeBatches({ ...member, maxRecords: 4 }, (batch) => {
        if (batches.push(batch.records.map(({ offset }) => offset)) > 1) return
        batch.finish(batch.records[1]!)
        throw new Error('the database is away')
      })
      await until(() => consumer.stats().handled === 10)
      await consumer.close()
      expect(batches).toEqual([upTo(4), [2, 3, 4, 5], [6, 7, 8, 9]])
    })

    test('of a batch that keeps failing only the bad record is skipped', async ({ expect }) => {
      const { log, topic, member } = await fresh()
      await fill(topic, 6)
      const stored: number[] = []
      const consumer = log.consumeBatches({ ...member, maxAttempts: 2 }, ({ records }) => {
        if (records.some(({ offset }) => offset === 3)) throw new Error('a constraint is violated')
        stored.push(...records.map(({ offset }) => offset))
      })
      consumer.on('givenUp', () => {})
      await expect.poll(() => stored).toEqual([0, 1, 2, 4, 5])
      await consumer.close()
    })

    test('a pattern takes a topic that is created later, from its first record', async ({ expect }) => {
      const { log, name, topic, member } = await fresh()
      await fill(topic, 1)
      const seen: string[] = []
      const topics = [new RegExp(`^${name}(-later)?$`, 'g')]
      const consumer = log.consume({ ...member, topics }, (record) => seen.push(record.topic))
      await consumer.ready()
      await fill(await log.topic(`${name}-later`, { partitions: 1 }), 1)
      await expect.poll(() => seen).toEqual([name, `${name}-later`])
      await consumer.close()
    })

    test.each(['consumer', 'classic'] as const)(
      'a static member of the %s protocol restarts without disturbing the other',
      async (protocol) => {
        const { log, member } = await fresh(2)
        const owned = new Map<string, number>()
        const changes: string[] = []
        const join = (instanceId: string) => {
          const consumer = log.consume({ ...member, protocol, instanceId }, () => {})
          owned.set(instanceId, 0)
          for (const [event, sign] of [
            ['assigned', 1],
            ['revoked', -1],
          ] as const) {
            consumer.on(event, ({ length }: PartitionName[]) => {
              owned.set(instanceId, owned.get(instanceId)! + sign * length)
              changes.push(instanceId)
            })
          }
          return consumer
        }
        const staying = join('a')
        const leaving = join('b')
        await until(() => owned.get('a') === 1 && owned.get('b') === 1)
        changes.length = 0
        await leaving.close()
        const returned = join('b')
        await until(() => owned.get('b') === 1)
        expect(changes).toEqual(['b', 'b'])
        await Promise.all([staying.close(), returned.close()])
      },
    )

    test('the signal of a finished record never aborts', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 20)
      const signals: AbortSignal[] = []
      const consumer = log.consume(member, (_, signal) => signals.push(signal))
      await until(() => signals.length === 20)
      await consumer.close()
      expect(signals.filter(({ aborted }) => aborted)).toEqual([])
    })
  })

  describe.concurrent('a worker', () => {
    test('with from: end gets the jobs that are sent after the call, and no earlier one', async ({ expect }) => {
      const { log, topic, member } = await fresh()
      await topic.send({ value: 'before', timestamp: Date.now() - 1000 })
      const seen: string[] = []
      const worker = log.work({ ...member, from: 'end' }, ({ value }) => seen.push(`${value}`))
      await topic.send({ value: 'after' })
      await expect.poll(() => seen).toEqual(['after'])
      await worker.close()
    })

    test('backs off after each failure, and tells of the job that it gives up', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 1)
      const timesMs: number[] = []
      const givenUp: GivenUp[] = []
      const worker = log.work({ ...member, config: EARLIEST, backoffMs: 10 }, () => {
        timesMs.push(performance.now())
        throw new Error('the database is away')
      })
      worker.on('givenUp', (job) => givenUp.push(job))
      await until(() => givenUp.length > 0)
      await worker.close()
      expect(givenUp).toMatchObject([{ offset: 0, attempts: 5, error: { message: 'the database is away' } }])
      for (const i of upTo(4)) expect(timesMs[i + 1]! - timesMs[i]!).toBeGreaterThanOrEqual(10 * 4 ** i - 1)
    })

    test('uses up no delivery of a prefetched job when it closes', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 20)
      const counts: number[] = []
      for (const _ of upTo(6)) {
        const begun = gate()
        const released = gate()
        const worker = log.work({ ...member, config: EARLIEST, prefetch: 2 }, ({ deliveryCount }) => {
          counts.push(deliveryCount)
          begun.open()
          return released.opened
        })
        await begun.opened
        const closing = worker.close()
        released.open()
        await closing
      }
      // Apache Kafka counts every release, so there a worker first works off what it holds.
      expect(counts).toEqual(Array(isKafka ? counts.length : 6).fill(1))
    })
  })
}
