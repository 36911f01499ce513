// What a handler says and hears, which is the same for records, batches and jobs. It runs on every `Log`.
import { once } from 'node:events'
import { setTimeout as work } from 'node:timers/promises'
import { describe, test } from 'vitest'
import type { ConsumedBatch, DeliveredRecord, GivenUp, Handler, Log, MemberOptions } from '../../../src/index.ts'
import { until } from '../../kit/until.ts'
import { DependencyError, fill, gate, headersOf, upTo, valuesIn } from './package.ts'

type Item = DeliveredRecord | ConsumedBatch
const KINDS = ['consume', 'consumeBatches', 'work'] as const

const offsetOf = (item: Item) => ('records' in item ? item.from : item.offset)

export function testHandlers(logOf: () => Log, { isKafka = false } = {}): void {
  let count = 0
  async function fresh(recordCount: number, partitions = 1) {
    const log = logOf()
    const name = `handled${++count}`
    const topic = await log.topic(name, { partitions })
    for (const partition of upTo(partitions)) await fill(topic, recordCount, partition)
    const member = { group: name, topics: [name], onError() {} }
    const deadLetterTopic = `dlq.${name}`

    /** Each batch has one record. */
    function join(kind: (typeof KINDS)[number], more: Partial<MemberOptions>, handler: Handler<Item>) {
      const options = { ...member, backoffMs: 0, ...more }
      if (kind === 'work') return log.work({ ...options, from: 'beginning' }, handler)
      if (kind === 'consume') return log.consume(options, handler)
      return log.consumeBatches({ ...options, maxRecords: 1 }, handler)
    }

    async function letters() {
      const found = []
      for await (const batch of (await log.topic(deadLetterTopic)).read(0)) found.push(...batch)
      return found.map((letter) => {
        const headers = headersOf(letter)
        const error = headers['__dlq.errors.failure'] ?? headers['__dlq.errors.message']
        return { key: `${letter.key}`, value: `${letter.value}`, error }
      })
    }
    return { log, name, topic, member, deadLetterTopic, join, letters, first: { topic: name, partition: 0 } }
  }

  describe.concurrent.each(KINDS)('a handler of %s', (kind) => {
    test('says later and never, and hangs; the letters keep the record and the cause', async ({ expect }) => {
      const { join, deadLetterTopic, letters } = await fresh(5)
      const done: string[] = []
      const givenUp: GivenUp[] = []
      const consumer = join(kind, { maxAttempts: 2, deadLetterTopic, handlerTimeoutMs: 1000 }, (item) => {
        const offset = offsetOf(item)
        if (offset === 0 && item.deliveryCount === 1) return item.release({ delayMs: 10 })
        if (offset === 1) return item.reject(new Error('no such customer'))
        if (offset === 2) return gate().opened
        if (offset === 3) throw new TypeError('fetch failed', { cause: new Error('ECONNREFUSED') })
        done.push(`${offset} at attempt ${item.deliveryCount}`)
      })
      consumer.on('givenUp', (record) => givenUp.push(record))
      await Promise.race([consumer.closed, until(() => givenUp.length === 3 && done.length === 2)])
      await consumer.close()

      expect(done.toSorted()).toEqual(['0 at attempt 2', '4 at attempt 1'])
      expect(givenUp.map(({ offset, attempts }) => `${offset} ${attempts}`).sort()).toEqual(['1 1', '2 2', '3 2'])
      // Apache Kafka writes a job's letter, and does not know the error.
      const errorOf = (text: string) => expect.stringContaining(isKafka && kind === 'work' ? '' : text)
      await expect
        .poll(async () => (await letters()).sort((a, b) => a.key.localeCompare(b.key)))
        .toEqual([
          { key: 'k1', value: '1', error: errorOf('no such customer') },
          { key: 'k2', value: '2', error: errorOf('has run for over 1000 ms') },
          { key: 'k3', value: '3', error: errorOf('fetch failed: ECONNREFUSED') },
        ])
    })

    test('outlasts its time limit by renewing', async ({ expect }) => {
      const { join } = await fresh(1)
      const consumer = join(kind, { handlerTimeoutMs: 2000 }, async ({ renew }) => {
        for (const _ of upTo(60)) await work(50).then(renew)
      })
      await until(() => consumer.stats().handled + consumer.stats().failed > 0)
      expect(consumer.stats()).toMatchObject({ handled: 1, failed: 0 })
      await consumer.close()
    })

    test('goes on renewing during a close, and is not given up for that', async ({ expect }) => {
      const { join } = await fresh(1)
      const options = { handlerTimeoutMs: 2000, maxAttempts: 1, closeTimeoutMs: 600_000 }
      const consumer = join(kind, options, async ({ renew }) => {
        for (const _ of upTo(60)) await work(50).then(renew)
      })
      await until(() => consumer.stats().running === 1)
      await consumer.close()
      expect(consumer.stats()).toMatchObject({ handled: 1, givenUp: 0 })
    })

    test('is tried again although onError hangs too', async ({ expect }) => {
      const { join } = await fresh(1)
      const options = { handlerTimeoutMs: 500, onError: () => gate().opened }
      const consumer = join(kind, options, ({ deliveryCount }) => deliveryCount === 1 && JSON.parse('{'))
      await expect.poll(() => consumer.stats()).toMatchObject({ handled: 1, failed: 1 })
      await consumer.close()
    })

    test('that has hung cannot speak for the next attempt', async ({ expect }) => {
      const { join } = await fresh(1)
      let hung!: Item
      const consumer = join(kind, { handlerTimeoutMs: 500 }, (item) => {
        if (item.deliveryCount > 1) return hung.reject()
        hung = item
        return gate().opened
      })
      await until(() => consumer.stats().handled + consumer.stats().givenUp > 0)
      expect(consumer.stats()).toMatchObject({ handled: 1, failed: 1, givenUp: 0 })
      await consumer.close()
    })

    test('hears of a close at once, and what it then leaves comes again', async ({ expect }) => {
      const { join } = await fresh(1)
      const consumer = join(kind, { closeTimeoutMs: 600_000 }, ({ stopping }) => once(stopping, 'abort'))
      await until(() => consumer.stats().running === 1)
      await consumer.close()

      const counts: number[] = []
      const next = join(kind, {}, ({ deliveryCount }) => counts.push(deliveryCount))
      await expect.poll(() => counts).toEqual([isKafka && kind === 'work' ? 2 : 1])
      await next.close()
    })

    test('is put off, or meets an outage, and uses no attempt', async ({ expect }) => {
      const { join } = await fresh(1)
      const counts: number[] = []
      const consumer = join(kind, { maxAttempts: 1 }, ({ deliveryCount, release }) => {
        if (counts.push(deliveryCount) < 7) release({ delayMs: counts.length - 1, usesAttempt: false })
        else if (counts.length === 7) throw new DependencyError('the database is away')
      })
      await expect.poll(() => counts).toEqual(Array(8).fill(1))
      await consumer.close()
      expect(consumer.stats()).toMatchObject({ failed: 1, givenUp: 0 })
    })

    test.for(['throws', 'releases', 'rejects'])('that %s for a stop uses no attempt', async (how, { expect }) => {
      const { join } = await fresh(1)
      const consumer = join(kind, { maxAttempts: 1, closeTimeoutMs: 600_000 }, async (item) => {
        await once(item.stopping, 'abort')
        if (how === 'throws') throw new Error('the request was cancelled')
        return how === 'releases' ? item.release() : item.reject()
      })
      await until(() => consumer.stats().running === 1)
      await consumer.close()

      const counts: number[] = []
      const next = join(kind, {}, ({ deliveryCount }) => counts.push(deliveryCount))
      await expect.poll(() => counts).toEqual([isKafka && kind === 'work' ? 2 : 1])
      await next.close()
    })

    test('behind a wrapper has its signal aborted at its time limit', async ({ expect }) => {
      const { join } = await fresh(3)
      const signals: AbortSignal[] = []
      const inner = (item: Item, signal: AbortSignal) =>
        offsetOf(item) === 1 && signals.push(signal) === 1 && once(signal, 'abort')
      const consumer = join(kind, { handlerTimeoutMs: 500 }, (item, ...rest) => inner(item, ...rest))
      await until(() => consumer.stats().handled === 3)
      await consumer.close()
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false])
    })

    test('that has only its signal ends its work during a close, and that counts', async ({ expect }) => {
      const { join } = await fresh(1)
      const begun = gate()
      const closing = gate()
      const consumer = join(kind, {}, async (_, signal) => {
        begun.open()
        await closing.opened
        await work(10, null, { signal })
      })
      await begun.opened
      await Promise.all([consumer.close(), closing.open()])
      expect(consumer.stats()).toMatchObject({ handled: 1, failed: 0 })
    })

    test('is aborted at the time limit of close, which then rejects', async ({ expect }) => {
      const { join } = await fresh(1)
      const consumer = join(kind, {}, (_, signal) => once(signal, 'abort'))
      await until(() => consumer.stats().running === 1)
      await expect(consumer.close({ timeoutMs: 4000 })).rejects.toThrow('handlers were aborted: 1')
    })
  })

  describe.concurrent('a batch handler', () => {
    test('rejects one record and releases another; the rest is handled once', async ({ expect }) => {
      const { log, member, deadLetterTopic, letters } = await fresh(6)
      const batches: number[][] = []
      const consumer = log.consumeBatches({ ...member, deadLetterTopic }, ({ records, deliveryCount }) => {
        if (batches.push(records.map(({ offset }) => offset)) > 1) return expect(deliveryCount).toBe(2)
        records[1]!.reject('it is malformed')
        records[4]!.release()
      })
      await expect.poll(() => consumer.stats()).toMatchObject({ handled: 5, givenUp: 1, failed: 0 })
      await consumer.close()
      expect([batches, await letters()]).toEqual([
        [upTo(6), [4, 5]],
        [{ key: 'k1', value: '1', error: 'it is malformed' }],
      ])
    })

    test('releases its batch and then rejects the first record; the others come again', async ({ expect }) => {
      const { log, member } = await fresh(3)
      const froms: number[] = []
      const consumer = log.consumeBatches(member, (batch) => {
        if (froms.push(batch.from) > 1) return
        batch.release({ delayMs: 0.5 })
        batch.records[0]!.reject()
      })
      await expect.poll(() => consumer.stats()).toMatchObject({ handled: 2, givenUp: 1, failed: 0 })
      await consumer.close()
      expect(froms).toEqual([0, 1])
    })

    test('finishes no record after a rejected one before its letter is stored', async ({ expect }) => {
      const { log, member, deadLetterTopic } = await fresh(3)
      const held = gate()
      const consumer = log.consumeBatches({ ...member, deadLetterTopic }, (batch) => {
        batch.records[1]!.reject()
        batch.finish(batch.records[2]!)
        return held.opened
      })
      await until(() => consumer.stats().handled === 1)
      expect(await consumer.lag()).toMatchObject([{ offset: 1 }])
      held.open()
      await expect.poll(() => consumer.lag()).toMatchObject([{ offset: 3 }])
      await consumer.close()
    })

    test('commits its batch in a transaction after the letter of a rejected record', async ({ expect }) => {
      const { log, name, topic, member, deadLetterTopic, letters } = await fresh(4)
      const output = await log.topic(`${name}.out`, { partitions: 1 })
      const consumer = log.consumeBatches({ ...member, deadLetterTopic }, (batch) =>
        log.transaction(name, (tx) => {
          for (const record of batch.records) {
            if (record.offset === 1) record.reject()
            else tx.send(output, { value: record.value })
          }
          tx.consumed(batch)
        }),
      )
      await until(() => consumer.stats().handled === 3)
      await topic.send({ value: 'last' })
      await expect.poll(() => valuesIn(output)).toEqual(['0', '2', '3', 'last'])
      await consumer.close()
      expect(await letters()).toMatchObject([{ value: '1' }])
    })

    test('that marks its progress hears of a close by its signal too', async ({ expect }) => {
      const { log, member } = await fresh(10)
      const consumer = log.consumeBatches({ ...member, closeTimeoutMs: 600_000 }, async (batch, signal) => {
        batch.finish(batch.records[2]!)
        await once(signal, 'abort')
      })
      await until(() => consumer.stats().handled === 3)
      await consumer.close()

      const froms: number[] = []
      const next = log.consumeBatches(member, ({ from }) => froms.push(from))
      await expect.poll(() => froms).toEqual([3])
      await next.close()
    })

    const cancellable = (signal: AbortSignal) => work(600_000, null, { signal })
    const LOOPS: Record<string, (record: DeliveredRecord, signal: AbortSignal) => Promise<unknown>> = {
      'rejects what its signal cancels': (record, signal) => cancellable(signal).catch(record.reject),
      'ignores what its signal cancels': (_, signal) => cancellable(signal).catch(() => {}),
      'rejects what stopping cancels': (record) => cancellable(record.stopping).catch(record.reject),
    }
    test.for(Object.keys(LOOPS))('that %s passes no such record at a close', async (loop, { expect }) => {
      const { log, member } = await fresh(10)
      const consumer = log.consumeBatches(member, async (batch, signal) => {
        for (const record of batch.records) {
          if (record.offset >= 3) await LOOPS[loop]!(record, signal)
          batch.finish(record)
        }
      })
      await until(() => consumer.stats().handled === 3)
      await consumer.close()
      expect((await log.admin.describeGroup(member.group)).offsets).toMatchObject([{ offset: 3 }])
    })

    test.for([
      ['polls its signal', 4],
      ['never looks at its signal', 10],
    ] as const)('that %s has all its work committed at a close', async ([how, offset], { expect }) => {
      const { log, member } = await fresh(10)
      const closing = gate()
      const consumer = log.consumeBatches(member, async (batch, signal) => {
        for (const record of batch.records) {
          if (how === 'polls its signal' && signal.aborted) return
          if (record.offset === 3) await closing.opened
          batch.finish(record)
        }
      })
      await until(() => consumer.stats().handled === 3)
      await Promise.all([consumer.close(), closing.open()])
      expect((await log.admin.describeGroup(member.group)).offsets).toMatchObject([{ offset }])
    })
  })

  describe.concurrent('a consumer', () => {
    test('whose handler has hung in a transaction commits that record once', async ({ expect }) => {
      const { log, name, member } = await fresh(1)
      const output = await log.topic(`${name}.out`, { partitions: 1 })
      const retried = gate()
      const transactions: Promise<unknown>[] = []
      const consumer = log.consume({ ...member, handlerTimeoutMs: 3000 }, async (record) => {
        if (record.deliveryCount === 1) await retried.opened
        const transaction = log.transaction(name, (tx) => {
          tx.send(output, { value: `attempt ${record.deliveryCount}` })
          tx.consumed(record)
        })
        transactions.push(transaction.catch((error) => error.message))
        retried.open()
        await transaction
      })
      await until(() => transactions.length >= 2)
      expect((await Promise.all(transactions))[1]).toContain('the handler of offset 0 is aborted')
      await expect.poll(() => valuesIn(output)).toHaveLength(1)
      await consumer.close()
    })

    test.for([
      ['filters', 4],
      ['collects', 1],
    ] as const)(
      'that %s records for its transactions commits what is done at a close',
      async ([how, offset], { expect }) => {
        const { log, name, topic, member } = await fresh(1)
        const records: DeliveredRecord[] = []
        const commit = () => log.transaction(name, (tx) => tx.consumed(records[0]!))
        const consumer = log.consume(member, (record) => records.push(record) === 1 && how === 'filters' && commit())
        await until(() => consumer.stats().handled === 1)
        if (how === 'collects') await commit()
        await fill(topic, 3)
        await until(() => consumer.stats().handled === 4)
        await consumer.close()
        expect((await log.admin.describeGroup(name)).offsets).toMatchObject([{ offset }])
      },
    )

    test('with order by key passes no record when several handlers seek back to their own', async ({ expect }) => {
      const { log, member, first } = await fresh(8)
      const allBegun = gate()
      const stored = new Set<number>()
      let begunCount = 0
      const consumer = log.consume({ ...member, order: 'key', concurrency: 8 }, async ({ offset }) => {
        if (++begunCount > 8) return stored.add(offset)
        if (begunCount === 8) allBegun.open()
        await allBegun.opened
        await work(offset)
        consumer.seek(first, offset)
      })
      await expect.poll(() => stored.size).toBe(8)
      await consumer.close()
    })

    test.for(['consumer', 'classic'] as const)(
      'of the %s protocol awaits its hooks, and tells a handler of a rebalance',
      async (protocol, { expect }) => {
        const { log, member } = await fresh(3, 2)
        const events: string[] = []
        const consumer = log.consume(
          {
            ...member,
            protocol,
            concurrency: 2,
            async onAssigned(partitions) {
              if (events.length > 0) return
              await work(200)
              for (const partition of partitions) consumer.seek(partition, 2)
            },
            async onRevoked(_, { isLost }) {
              await work(200)
              events.push(isLost ? 'lost' : 'revoked')
            },
          },
          async ({ offset, stopping }) => {
            events.push(`begun at ${offset}`)
            await once(stopping, 'abort')
            events.push('stopped')
          },
        )
        await until(() => events.length === 2)
        const other = log.consume({ ...member, protocol }, ({ offset }) => events.push(`other at ${offset}`))
        await until(() => events.includes('other at 2'))
        const firsts = ['begun at 2', 'stopped', 'revoked', 'other at 2']
        expect([...new Set(events)]).toEqual(firsts)
        await Promise.all([consumer.close(), other.close()])
      },
    )

    test('gets JSON values, and gives up those that it cannot decode', async ({ expect }) => {
      const { log, name, topic, member, deadLetterTopic, letters } = await fresh(0)
      const orders = await log.topic<{ cents: unknown }>(name, { json: true })
      await orders.send({ value: { cents: 250 }, headers: { tenant: 'a', absent: undefined } })
      for (const value of ['not JSON', Buffer.from([0x22, 0xff, 0x22]), '{"cents":"free"}', '\ufeff{"cents":1}', null])
        await topic.send({ value })
      for (const cents of [Number.NaN, new Map(), Buffer.alloc(1), new Date(Number.NaN), Promise.resolve(1)])
        await expect(orders.send({ value: { cents } })).rejects.toThrow('cannot represent cents')
      for (const cents of [new URLSearchParams('a=1'), { toJSON: () => Number.NaN }])
        await expect(orders.send({ value: { cents } })).rejects.toThrow('cannot represent cents')
      await expect(orders.send({ value: { cents: [{ deep: new Set() }] } })).rejects.toThrow('cannot represent deep')

      function centsOf(parsed: unknown): number {
        const { cents } = parsed as { cents: unknown }
        if (typeof cents !== 'number') throw new Error('cents is no number')
        return cents
      }
      const seen: unknown[] = []
      const options = { ...member, json: centsOf, deadLetterTopic, maxAttempts: Number.POSITIVE_INFINITY }
      const consumer = log.consume(options, (record) => seen.push(record.value, ...Object.values(headersOf(record))))
      consumer.on('givenUp', () => {})
      await expect.poll(() => seen).toEqual([250, 'a', 1, null])
      await consumer.close()
      expect((await letters()).map(({ error }) => error)).toEqual(
        [/JSON/, /utf-8/, /cents is no number/].map((pattern) => expect.stringMatching(pattern)),
      )
    })

    test('sends a header with several values, and names one with a wrong value', async ({ expect }) => {
      const { topic } = await fresh(0)
      const { offset } = await topic.send({ value: 'v', headers: { route: ['a', 'b'], none: [] } })
      const found = []
      for await (const batch of topic.read(offset)) found.push(...batch)
      expect(found[0]!.headers.map(({ key, value }) => `${key}=${value}`)).toEqual(['route=a', 'route=b'])
      const wrong = async () => topic.send({ value: 'v', headers: { attempt: 3 as never } })
      await expect(wrong()).rejects.toThrow('the value of the header attempt')
    })

    test('refuses what it would not obey', async ({ expect }) => {
      const { log, name, member } = await fresh(0)
      const consumer = log.consume(member, () => {})
      expect(() => (consumer.pause as (topics: object) => void)([{ topic: name }])).toThrow('pausePartition')
      expect(() => consumer.close({ timeoutMS: 5 } as never)).toThrow('did you mean timeoutMs')
      await consumer.close()
      expect(() => log.consume({ ...member, protocol: 'consumer', sessionTimeoutMs: 9000 }, () => {})).toThrow(
        'session',
      )
      const config = { 'share.delivery.count.limit': 4 }
      expect(() => log.work({ ...member, maxAttempts: 3, config }, () => {})).toThrow('need 3')
      await expect(log.work({ ...member, deadLetterTopic: 'dead' }, () => {}).closed).rejects.toThrow('dlq.')
    })
  })

  describe.concurrent('a topic', () => {
    test('places keys as librdkafka does with crc32, also in a transaction', async ({ expect }) => {
      const { log, name } = await fresh(0, 7)
      const topic = await log.topic(name, { partitions: 3, partitioner: 'crc32' })
      // The CRC-32 of these digits is the standard's check value.
      const record = { key: '123456789', value: 'a' }
      const sent = [await topic.send(record), await log.transaction(name, (tx) => tx.send(topic, record))]
      expect(sent.map(({ partition }) => partition)).toEqual([0xcbf43926 % 7, 0xcbf43926 % 7])
    })
  })
}
