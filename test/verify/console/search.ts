// Does a search find one value among five million records on three secured nodes, while producers hardly notice?
//
// Producers run in turns without and with the search, so that a change of the machine's speed meets both alike.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import type { Client } from '../../../src/client/client.ts'
import { batchOf, produceBatch } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { percentile } from '../lib/steady-client.ts'
import type { Secured } from './secured.ts'

const NEEDLE = 'parcel-lost-in-Ghent'
const BATCH_RECORDS = 1000
/** Node `n` leads partition `n - 1`. */
const REPLICAS = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
]
const CODECS = [Codec.None, Codec.Lz4, Codec.Gzip]
const PAUSE_MS = 5
const RATIO_MAX = 1.5
const SEARCH_SECONDS_MAX = 30

export async function checkSearch(secured: Secured, small: boolean): Promise<void> {
  const { cluster, logIn, check, say, directory } = secured
  const [records, turns] = small ? [600_000, 3] : [5_000_000, 5]
  const leaders = await Promise.all(cluster.ids.map((id) => cluster.connect(id)))
  try {
    await createTopics(
      leaders[0]!,
      ['haystack', 'steady'].map((name) => ({ name, assignments: REPLICAS })),
    )
    await fillHaystack(leaders, records)
    const { page, show } = await logIn('admin')
    await show('topic?name=haystack', '50 messages')
    await page.getByLabel('Contains').fill(NEEDLE)
    const finished = page.getByText(`1 message · ${records.toLocaleString('en')} of`)
    const searchAll = async () => {
      await page.getByLabel('Contains').press('Enter')
      await finished.waitFor({ timeout: 10 * SEARCH_SECONDS_MAX * 1000 })
    }

    await page.getByLabel('Contains').press('Enter')
    await page.getByRole('button', { name: 'Cancel' }).press('Enter')
    let requests = 0
    await page.getByRole('button', { name: 'Continue' }).waitFor()
    page.on('request', () => requests++)
    await produceDuring(leaders, sleep(3000))
    check(requests === 0, `a cancelled search sends ${requests} requests in 3 s`)
    await page.screenshot({ path: join(directory, 'cancelled.png') })
    await page.getByRole('button', { name: 'Continue' }).press('Enter')
    await finished.waitFor({ timeout: 10 * SEARCH_SECONDS_MAX * 1000 })
    check((await page.locator('.messages tbody').textContent()).includes(NEEDLE), 'continued, it finds the value')

    const quiet: number[] = []
    const searched: number[] = []
    const seconds: number[] = []
    for (let turn = 0; turn < turns; turn++) {
      const startMs = performance.now()
      const during = await produceDuring(leaders, searchAll())
      const tookMs = performance.now() - startMs
      const without = await produceDuring(leaders, sleep(tookMs))
      say(
        `turn ${turn + 1}: ${(tookMs / 1000).toFixed(1)} s; ${summaryOf(during)} with the search, ${summaryOf(without)} without`,
      )
      searched.push(...during)
      quiet.push(...without)
      seconds.push(tookMs / 1000)
    }
    const median = percentile(seconds, 0.5)
    check(
      median < SEARCH_SECONDS_MAX,
      `all ${records.toLocaleString('en')} records are searched in ${median.toFixed(1)} s`,
    )
    const ratio = percentile(searched, 0.99) / percentile(quiet, 0.99)
    const claim = `producers' p99 is ${ratio.toFixed(2)} times as long: ${summaryOf(searched)} against ${summaryOf(quiet)}`
    // A small run has too few samples for a p99.
    if (small) say(claim)
    else check(ratio <= RATIO_MAX, claim)
  } finally {
    for (const leader of leaders) leader.close()
  }
}

/**
 * Each partition has a codec of its own. The value is in the oldest batch, which a search from the newest reaches last.
 */
async function fillHaystack(leaders: readonly Client[], records: number): Promise<void> {
  const batchWith = (note: string, codec: number) => {
    const orders = Array.from({ length: BATCH_RECORDS }, (_, i) => ({
      key: `customer-${(i * 7919) % 5000}`,
      value: JSON.stringify({
        order: 700_000 + i,
        trace: (i * 2654435761).toString(16),
        total: ((i * 37) % 9000) / 100,
        note: i === 500 ? note : 'parcel-sent',
      }),
    }))
    return compressedBatch(batchOf(orders), codec, crc32c)
  }
  await produceBatch(leaders[1]!, 'haystack', 1, batchWith(NEEDLE, CODECS[1]!))
  const filling = leaders.map(async (leader, partition) => {
    const batch = batchWith('parcel-sent', CODECS[partition]!)
    for (let at = 1 + partition; at < records / BATCH_RECORDS; at += leaders.length)
      await produceBatch(leader, 'haystack', partition, batch)
  })
  await Promise.all(filling)
}

/** Produces a record with acks=all to each node every few milliseconds, and resolves to the latencies. */
async function produceDuring(leaders: readonly Client[], load: Promise<unknown>): Promise<number[]> {
  const latenciesMs: number[] = []
  const batch = batchOf([{ value: 'x'.repeat(200) }])
  let isOver = false
  const producers = leaders.map(async (leader, partition) => {
    for (; !isOver; await sleep(PAUSE_MS)) {
      const startMs = performance.now()
      await produceBatch(leader, 'steady', partition, batch)
      latenciesMs.push(performance.now() - startMs)
    }
  })
  const ended = load.finally(() => {
    isOver = true
  })
  await Promise.all([ended, ...producers])
  return latenciesMs
}

function summaryOf(latenciesMs: number[]): string {
  const [p50, p99] = [0.5, 0.99].map((share) => percentile(latenciesMs, share).toFixed(1))
  return `p50 ${p50} ms, p99 ${p99} ms`
}
