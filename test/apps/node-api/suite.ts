// One suite for every `Log`: the engine, a secured millrace cluster, and Apache Kafka.
import { once } from 'node:events'
import { setTimeout as work } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import type { Job, Log } from '../../../src/index.ts'
import { until } from '../../kit/until.ts'
import { EARLIEST, fill, gate, LOCK_MS, SESSION_MS, upTo, valuesIn } from './package.ts'

export function testLog(logOf: () => Log, { isKafka = false } = {}): void {
  let count = 0
  async function fresh(partitions = 1, config = {}) {
    const log = logOf()
    const name = `t${++count}`
    const topic = await log.topic(name, { partitions, config })
    return {
      log,
      topic,
      member: { group: name, topics: [name] },
      queue: { group: `q-${name}`, topics: [name], config: EARLIEST },
    }
  }

  /** Resolves to the offset of the first record that a new member gets. */
  async function resumesAt(log: Log, member: { group: string; topics: string[] }) {
    const seen: number[] = []
    const consumer = log.consume(member, ({ offset }) => seen.push(offset))
    await until(() => seen.length > 0)
    await consumer.close()
    return seen[0]
  }

  describe.concurrent('sending', () => {
    test('twenty concurrent sends get twenty offsets, and share a batch', async () => {
      const { topic } = await fresh()
      const sent = await Promise.all(upTo(20).map((i) => topic.send({ value: `${i}` })))
      expect(sent).toEqual(upTo(20).map((offset) => ({ partition: 0, offset })))
      const batches = []
      for await (const batch of topic.read(0)) batches.push(batch.recordCount)
      expect([batches, await topic.offsets(0)]).toEqual([[20], { start: 0, end: 20 }])
    })

    test("a key's partition is the one that its records go to, with each hash", async () => {
      const { log, topic } = await fresh(3)
      for (const partitioner of ['murmur2', 'crc32', 'fnv1a'] as const) {
        const hashing = await log.topic(topic.name, { partitioner })
        const keys = ['größe', Buffer.of(255), ...upTo(8).map(String)]
        const sent = await Promise.all(keys.map((key) => hashing.send({ key, value: '' })))
        expect(keys.map((key) => hashing.partitionOf(key))).toEqual(sent.map(({ partition }) => partition))
        if (partitioner === 'crc32') expect(() => hashing.partitionOf('')).toThrow('an empty key')
      }
    })

    test('the committed end of a partition is before its open transaction', async () => {
      const { log, topic } = await fresh()
      await topic.send({ value: 'plain' })
      await log.transaction(topic.name, async (tx) => {
        await tx.send(topic, { value: 'open' })
        expect(await topic.offsets(0)).toEqual({ start: 0, end: 2 })
        expect(await topic.offsets(0, { isolation: 'read_committed' })).toEqual({ start: 0, end: 1 })
      })
    })

    test('a record comes back as it was sent, and its bytes may be reused at once', async () => {
      const { log, topic, member } = await fresh(3)
      const value = Buffer.from('größe')
      const timestamp = Date.now() - 5
      const sent = topic.send({ key: 'customer-7', value, timestamp, headers: [{ key: 'h', value: null }] })
      value.fill(0)
      expect(await sent).toEqual({ partition: 1, offset: 0 })
      const seen: object[] = []
      const consumer = log.consume(member, (record) => seen.push({ ...record }))
      await until(() => seen.length > 0)
      await consumer.close()
      const fields = {
        key: Buffer.from('customer-7'),
        value: Buffer.from('größe'),
        headers: [{ key: 'h', value: null }],
      }
      expect(seen).toEqual([{ topic: topic.name, partition: 1, offset: 0, timestamp, ...fields }])
    })

    test('a record that is too large fails alone', async () => {
      const { topic } = await fresh(1, { 'max.message.bytes': 2000 })
      const values = upTo(30).map((i) => `${i}`.padEnd(i === 11 ? 3000 : 300))
      const ends = await Promise.all(
        values.map((value) =>
          topic.send({ value }).then(
            ({ offset }) => offset,
            (error) => error,
          ),
        ),
      )
      expect(ends.splice(11, 1)).toMatchObject([{ code: 'ERR_RECORD_TOO_LARGE', mayBeWritten: false }])
      expect([ends, await valuesIn(topic)]).toEqual([upTo(29), values.toSpliced(11, 1)])
    })

    test('a refused append is reported by the flush, and the next one succeeds', async () => {
      const { topic } = await fresh(1, { 'cleanup.policy': 'compact' })
      await topic.send({ key: 'a', value: 'first' })
      await topic.flush()
      topic.append(0, { value: 'no key' })
      await expect(topic.flush()).rejects.toMatchObject({ code: 'ERR_APPEND_REFUSED', mayBeWritten: false })
      const next = topic.tail(0, { from: 1 })
      expect(await topic.send({ key: 'a', value: 'b' })).toEqual({ partition: 0, offset: 1 })
      expect((await next.next()).value).toMatchObject({ offset: 1 })
      await next.return()
    })

    test('of two appends that expect the same offset, one wins; Apache Kafka is refused in words', async () => {
      const { topic } = await fresh()
      const both = [
        topic.appendMany(0, [{ value: 'a' }, { value: 'b' }], { expectedOffset: 0 }),
        topic.send({ value: 'c' }, { expectedOffset: 0 }),
      ]
      const ends = await Promise.all(both.map((each) => each.catch((error) => error)))
      const refusal = {
        code: 'ERR_UNSUPPORTED',
        message: expect.stringContaining('needs millrace'),
        mayBeWritten: false,
      }
      expect(ends).toMatchObject(
        isKafka ? [refusal, refusal] : [1, { code: 'ERR_OFFSET_CONFLICT', endOffset: 2, mayBeWritten: false }],
      )
      await topic.send({ value: 'd' }, isKafka ? {} : { expectedOffset: 2 })
      expect(await valuesIn(topic)).toEqual(isKafka ? ['d'] : ['a', 'b', 'd'])
    })

    test('wrong arguments are named', async () => {
      const { log, topic, member } = await fresh(2)
      await expect(topic.send({ value: 'a', partition: 1 } as never)).rejects.toThrow('second argument')
      await expect(topic.send({ value: 'a' }, { expectedOfset: 0 } as never)).rejects.toThrow(
        'did you mean expectedOffset',
      )
      await expect(topic.send({ value: 'a' }, { expectedOffset: 0 })).rejects.toThrow('needs a key or a partition')
      await expect(topic.send({ value: 'a' }, { partition: 2 })).rejects.toThrow('has 2 partitions')
      await expect(topic.send({ key: 7, value: 'a' } as never)).rejects.toThrow('a string or null')
      await expect(topic.send({ value: 'a', headers: new Map() } as never)).rejects.toThrow('headers are an array')
      await expect(log.topic(topic.name, { partitions: 3 })).rejects.toThrow('has 2 partitions, not 3')
      expect(() => log.consume({ ...member, order: 'keys' as never }, () => {})).toThrow('not one of partition, key')
      await expect(log.consume({ ...member, topics: ['absent'] }, () => {}).closed).rejects.toThrow(
        'there is no topic absent',
      )
    })
  })

  describe.concurrent('consumer groups', () => {
    test('a batch handler gets everything that is fetched, and not before load resolves', async () => {
      const { log, topic, member } = await fresh()
      for (const _ of upTo(3)) await fill(topic, 2000)
      const events: unknown[] = []
      const load = () => work(300).then(() => ({ next: events.push('loaded') && 10, epoch: null }))
      const consumer = log.consumeBatches({ ...member, offsets: { load } }, ({ from, next, records }) =>
        events.push([from, next, records.length]),
      )
      await until(() => events.length > 1)
      await consumer.close()
      expect(events).toEqual(['loaded', [10, 6000, 5990]])
    })

    test('after a handler has stored its offset and failed, the partition resumes at what is stored', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 5)
      let stored = 0
      const froms: number[] = []
      const consumer = log.consumeBatches(
        { ...member, offsets: { load: () => ({ next: stored, epoch: null }) }, onError() {} },
        async ({ from, next }) => {
          stored = next
          if (froms.push(from) > 1) return
          await fill(topic, 1)
          throw new Error('the response to COMMIT is lost')
        },
      )
      await until(() => stored === 6)
      await consumer.close()
      expect(froms).toEqual([0, 5])
      const beyond = log.consumeBatches({ ...member, offsets: { load: () => ({ next: 99, epoch: null }) } }, () => {})
      await expect(beyond.closed).rejects.toThrow('before its stored offset 99')
      const none = log.consumeBatches({ ...member, offsets: { load: () => undefined as never } }, () => {})
      await expect(none.closed).rejects.toThrow('{ next, epoch }')
    })

    test('a handler that outlasts the session keeps its partition', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 2)
      const seen: unknown[] = []
      const consumer = log.consume(member, async ({ offset }, signal) => {
        if (offset === 0) await work(SESSION_MS * 1.5)
        seen.push([offset, signal.aborted])
      })
      await until(() => seen.length === 2)
      await consumer.close()
      expect(seen).toEqual([
        [0, false],
        [1, false],
      ])
    })

    test('with 19 unfinished and 34 finished the commit is 19, and the next member gets only that', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 35)
      const signals: AbortSignal[] = []
      const byKey = { ...member, order: 'key', concurrency: 4, closeTimeoutMs: 0 } as const
      const consumer = log.consume(byKey, ({ offset }, signal) => {
        signals[offset] = signal
        return offset === 19 && once(signal, 'abort')
      })
      await until(() => consumer.stats().handled === 34)
      expect(await consumer.lag()).toMatchObject([{ offset: 19 }])
      await expect(consumer.close()).rejects.toThrow('handlers were aborted: 1')
      expect(signals.flatMap(({ aborted }, offset) => (aborted ? offset : []))).toEqual([19])

      await fill(topic, 1)
      const seen: number[] = []
      const next = log.consume(byKey, ({ offset }) => seen.push(offset))
      await until(() => seen.includes(35))
      await next.close()
      expect(seen).toEqual([19, 35])
    })

    test('records of one key keep their order, also when their handlers fail', async () => {
      const { log, topic, member } = await fresh(2)
      await Promise.all(upTo(400).map((i) => topic.send({ key: `${i % 20}`, value: `${Math.floor(i / 20)}` })))
      const seen = upTo(20).map((): number[] => [])
      const failed = new Set<string>()
      let running = 0
      let most = 0
      const consumer = log.consume(
        { ...member, order: 'key', concurrency: 8, onError() {} },
        async ({ key, value, offset }) => {
          most = Math.max(most, ++running)
          await work(offset % 3)
          running--
          if (`${value}` === '7' && failed.size < failed.add(`${key}`).size) throw new Error('once')
          seen[Number(key)]!.push(Number(value))
        },
      )
      await until(() => seen.flat().length === 400)
      await consumer.close()
      expect([seen, most, failed.size]).toEqual([upTo(20).map(() => upTo(20)), 8, 20])
    })

    test('an error of onError rejects closed, and its record is not skipped', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 5)
      const onError = (error: unknown) => Promise.reject(error)
      await expect(
        log.consume({ ...member, onError }, ({ offset }) => offset === 3 && JSON.parse('{')).closed,
      ).rejects.toThrow('JSON')
      expect(await resumesAt(log, member)).toBe(3)
    })

    test.each(['consumer', 'classic'] as const)(
      'members of the %s protocol come and go, and no record is handled twice',
      async (protocol) => {
        const { log, topic, member } = await fresh(4)
        for (const partition of upTo(4)) await fill(topic, 3000, partition)
        const seen = upTo(4).map((): number[] => [])
        const counts = [0, 0]
        const join = (i: number) =>
          log.consume({ ...member, protocol, concurrency: 4 }, async ({ partition, offset }) => {
            if (counts[1]! < 50) await work(10)
            counts[i]!++
            seen[partition]!.push(offset)
          })
        const first = join(0)
        await until(() => counts[0]! > 0)
        const second = join(1)
        await until(() => counts[1]! > 0)
        await first.close()
        await until(() => seen.flat().length >= 12_000)
        await second.close()
        expect(seen).toEqual(upTo(4).map(() => upTo(3000)))
      },
    )

    test('a pause begins no further handler', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 3)
      const seen: number[] = []
      const consumer = log.consume(member, ({ offset }): unknown => seen.push(offset) === 1 && consumer.pause())
      await until(() => seen.length > 0)
      await fill(topic, 1)
      expect(seen).toEqual([0])
      consumer.resume()
      await until(() => seen.length === 4)
      await consumer.close()
    })
  })

  describe.concurrent('share groups', () => {
    test('returning accepts, throwing releases, reject ends a job, and a long job keeps its lock', async () => {
      const { log, topic, queue } = await fresh()
      const jobs: Record<string, (job: Job) => unknown> = {
        fine() {},
        throws: () => JSON.parse('{'),
        rejected: (job) => job.reject(),
        later: (job) => job.release({ delayMs: 1000 }),
        long: () => work(LOCK_MS * 2),
      }
      for (const value of Object.keys(jobs)) await topic.send({ value })
      const seen: string[] = []
      const handler = async (job: Job) => {
        if (job.deliveryCount === 1) await jobs[`${job.value}`]?.(job)
        seen.push(`${job.value} ${job.deliveryCount}`)
      }
      const worker = log.work({ ...queue, concurrency: 5, onError() {} }, handler)
      await until(() => seen.length >= 6)
      await worker.close()
      await topic.send({ value: 'next' })
      const successor = log.work(queue, handler)
      await until(() => seen.includes('next 1'))
      await successor.close()
      expect(seen.toSorted()).toEqual(['fine 1', 'later 1', 'later 2', 'long 1', 'next 1', 'rejected 1', 'throws 2'])
    })

    test('workers share many jobs, and one whose handler hangs loses none', async () => {
      const { log, topic, queue } = await fresh(3)
      await fill(topic, 1)
      const onError = (error: unknown) => Promise.reject(error)
      const hanging = log.work({ ...queue, handlerTimeoutMs: 200, onError }, () => gate().opened)
      await expect(hanging.closed).rejects.toThrow('has run for over')
      for (const partition of upTo(3)) await fill(topic, 60, partition)
      const seen = new Set<string>()
      const workers = [0, 200].map((prefetch) =>
        log.work({ ...queue, prefetch }, (job) => seen.add(`${job.partition} ${job.offset}`)),
      )
      await until(() => seen.size === 181)
      await Promise.all(workers.map((each) => each.close()))
    })

    test('a delayed job comes after its time; for Apache Kafka the send is refused', async () => {
      const { log, topic, queue } = await fresh()
      const sentMs = Date.now()
      const sending = topic.send({ value: 'a' }, { delayMs: 2000 })
      if (isKafka) await expect(sending).rejects.toThrow('delayMs needs millrace')
      // Another client may write the header all the same.
      if (isKafka) await topic.send({ value: 'a', headers: { 'millrace-deliver-at': `${sentMs + 2000}` } })
      const seenMs: number[] = []
      const worker = log.work(queue, () => seenMs.push(Date.now()))
      await until(() => seenMs.length > 0)
      await worker.close()
      expect(seenMs[0]).toBeGreaterThanOrEqual(sentMs + (isKafka ? 1000 : 2000))
    })
  })

  describe.concurrent('transactions', () => {
    test('only what is committed is read, after a throw, a failed send and a timeout', async () => {
      const { log, topic } = await fresh(1, { 'max.message.bytes': 2000 })
      const id = topic.name
      expect(await log.transaction(id, (tx) => tx.send(id, { value: 'a' }))).toEqual({ partition: 0, offset: 0 })
      await expect(
        log.transaction(id, (tx) => tx.send(id, { value: 'b' }).then(() => JSON.parse('{'))),
      ).rejects.toThrow('JSON')
      const failing = log.transaction(id, (tx) => ['c', 'd'.repeat(3000)].map((value) => tx.send(id, { value })))
      await expect(failing).rejects.toMatchObject({ code: 'ERR_TRANSACTION', mayBeWritten: false })
      const slow = log.transaction(id, (tx) => tx.send(id, { value: 'e' }).then(() => gate().opened), {
        timeoutMs: 300,
      })
      await expect(slow).rejects.toThrow('has taken over 300 ms')
      await Promise.all(['f', 'g'].map((value) => log.transaction(id, (tx) => void tx.send(topic, { value }))))
      await until(async () => (await valuesIn(topic)).includes('g'))
      expect(await valuesIn(topic)).toEqual(['a', 'f', 'g'])
    })

    test('a copier makes each record once, although its handler fails before and after commits', async () => {
      const { log, topic, member } = await fresh()
      const { topic: copies } = await fresh()
      await fill(topic, 6)
      let calls = 0
      const consumer = log.consume({ ...member, onError() {} }, async (record) => {
        await log.transaction(topic.name, async (tx) => {
          await tx.send(copies, record)
          tx.consumed(record)
          if (++calls === 2) throw new Error('before')
        })
        if (calls === 4) throw new Error('after')
      })
      await until(async () => (await valuesIn(copies)).includes('5'))
      await consumer.close()
      await fill(topic, 1)
      expect([await valuesIn(copies), await resumesAt(log, member)]).toEqual([upTo(6).map(String), 6])
    })

    test('a former owner cannot commit its offsets', async () => {
      const { log, topic, member } = await fresh()
      await fill(topic, 2)
      const lost = gate()
      let late!: Promise<void>
      const consumer = log.consume({ ...member, closeTimeoutMs: 0 }, (record) => {
        late = log.transaction(topic.name, (tx) => lost.opened.then(() => tx.consumed(record)))
        return late
      })
      await until(() => late !== undefined)
      await expect(consumer.close()).rejects.toThrow('handlers were aborted: 1')
      lost.open()
      await expect(late).rejects.toThrow('no longer has')
      expect(await resumesAt(log, member)).toBe(0)
    })
  })
}
