// What a shard does for a record of a light load: its ticks, its system calls and the bytes that it allocates. One
// record at a time goes with acks=all to a waiting consumer. A change that adds to a count fails here. One that lowers
// a count should lower its bound.
//
// The counts do not depend on the machine's speed. tick-probe.mjs takes the clock and the disk's delays out, and V8's
// optimizing compilers are off, so the bytes include the numbers and iterators that they would remove. The median over
// the records leaves out periodic work. A busy machine joins ticks, which only lowers the counts.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { loadNative } from '../../src/base/native/load.ts'
import { hasIoUring } from '../base/native/small-shard.ts'
import { createTopics } from '../kit/admin.ts'
import { batchOf } from '../kit/batches.ts'
import { Client, fetch, produce } from '../kit/client.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { until } from '../kit/until.ts'
import { readTrace, strace } from '../verify/lib/strace.ts'

/** `ticks`, `emptyTicks` (those without an event of a socket), `heapBytes`, and system calls by their names. */
type Counts = Record<string, number>

/**
 * A call that is not named has the bound 0. The bytes of a follower vary by 400
 * between records, so its bound is the highest of their usual values.
 */
const WITH_RING = {
  alone: { ticks: 2, epoll_wait: 2, recvfrom: 2, sendmsg: 2, io_uring_enter: 1, heapBytes: 6880 },
  leader: { ticks: 4, epoll_wait: 4, recvfrom: 4, sendmsg: 4, io_uring_enter: 1, heapBytes: 15704 },
  follower: { ticks: 1, epoll_wait: 1, recvfrom: 1, sendmsg: 1, io_uring_enter: 1, heapBytes: 4888 },
}
/** A thread writes the journal. It is woken by a futex, and its doorbell costs a tick. */
const WITHOUT_RING = {
  alone: { ticks: 3, emptyTicks: 1, epoll_wait: 3, recvfrom: 2, sendmsg: 2, futex: 1, heapBytes: 8376 },
  leader: { ticks: 5, emptyTicks: 1, epoll_wait: 5, recvfrom: 4, sendmsg: 4, futex: 1, heapBytes: 17720 },
  follower: { ticks: 2, emptyTicks: 1, epoll_wait: 2, recvfrom: 1, sendmsg: 1, futex: 1, heapBytes: 7152 },
}
const HAS_RING = hasIoUring(loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }))
const BOUNDS = HAS_RING ? WITH_RING : WITHOUT_RING
/** Equal runs differ by up to 32 bytes, because random ids and checksums need a box or do not. */
const HEAP_NOISE_BYTES = 64
/** Each release of V8 lays its objects out differently. */
const HEAP_ALLOWANCE = 1.5

/**
 * A receive of between once and twice this many bytes has a record. Fetches are shorter, and probes of peers longer.
 */
const RECORD_BYTES = 1000
const WARM_UP_RECORDS = 50
const RECORDS = 100
/** The consumer's fetch is this far ahead of the record, so that it has a tick of its own. */
const PACE_MS = 2
/** A busy reactor gives libuv a turn this often: see native/net/reactor_loop.cc. */
const TURN_MS = 100

/** Runs the load, and resolves to the counts of each record at each node. The first node leads. */
async function countsOn(ids: readonly number[]): Promise<{ nodes: Counts[][]; elapsedMs: number }> {
  const directory = temporaryDirectory('counts')
  const traceOf = (id: number) => join(directory, `trace-${id}`)
  const cluster = new Cluster(directory, {
    ids,
    settings: { 'millrace.io.uring.enable': HAS_RING },
    launch: (id) => ({
      tracer: strace(traceOf(id), 'all', 32),
      nodeArguments: ['--no-opt', '--no-maglev', '--import', new URL('./tick-probe.mjs', import.meta.url).href],
      environment: { PROBE_RECORD_BYTES: `${RECORD_BYTES}` },
    }),
  })
  onTestFinished(async () => {
    await cluster.close()
    await removeDirectory(directory)
  })
  await cluster.startAll()
  await cluster.withClient(1, (client) => createTopics(client, [{ name: 'light', assignments: [ids] }]))
  const producer = await Client.connect(cluster.portOf(1))
  const consumer = await Client.connect(cluster.portOf(1))
  await until(
    async () => (await produce(producer, 'light', 0, batchOf(['first']))).errorCode === ErrorCode.None,
    120_000,
  )

  const batch = batchOf(['x'.repeat(RECORD_BYTES)])
  let { highWatermark: offset } = await fetch(consumer, 'light', 0, 0)
  const startMs = performance.now()
  // One more record ends the last one that counts.
  for (let sent = 0; sent <= WARM_UP_RECORDS + RECORDS; sent++, offset++) {
    const fetched = fetch(consumer, 'light', 0, offset, { minBytes: 1, maxWaitMs: 30_000 })
    await sleep(PACE_MS)
    expect(await produce(producer, 'light', 0, batch)).toMatchObject({ errorCode: ErrorCode.None, baseOffset: offset })
    expect((await fetched).bytes.length).toBe(batch.length)
  }
  const elapsedMs = performance.now() - startMs
  await cluster.close()
  return { nodes: ids.map((id) => recordsIn(traceOf(id)).slice(-RECORDS - 1, -1)), elapsedMs }
}

/** Splits what the shard's thread has done at each receive of a record. */
function recordsIn(tracePath: string): Counts[] {
  const calls = readTrace(tracePath).flatMap(({ call, isBegin }) => (isBegin ? call : []))
  const tickOf = (text: string) => /"tick (\d+) (-?\d+)"/.exec(text)
  const thread = Number.parseInt(calls.find(({ text }) => tickOf(text) !== null)!.text, 10)
  const records: Counts[] = []
  const add = (kind: string, count: number) => {
    const counts = records.at(-1)
    if (counts !== undefined) counts[kind] = (counts[kind] ?? 0) + count
  }
  for (const { name, text, result } of calls) {
    if (Number.parseInt(text, 10) !== thread) continue
    if (name === 'recvfrom' && Math.floor(result / RECORD_BYTES) === 1) records.push({})
    const tick = tickOf(text)
    if (tick !== null) {
      add('ticks', 1)
      add('emptyTicks', Number(tick[1] === '0'))
      add('heapBytes', Number(tick[2]))
    } else if (name === 'epoll_pwait') {
      // A turn of libuv comes with time and not with a record. The reactor looks at its own set once more before it.
      add('turns', 1)
      add('epoll_wait', -1)
    } else add(name, 1)
  }
  return records
}

function quantileOf(records: readonly Counts[], kind: string, share: number): number {
  return records.map((counts) => counts[kind] ?? 0).sort((a, b) => a - b)[Math.floor(share * records.length)]!
}

function expectWithin(role: keyof typeof BOUNDS, records: readonly Counts[], elapsedMs: number): void {
  expect(records).toHaveLength(RECORDS)
  const bounds: Counts = { ...BOUNDS[role], heapBytes: BOUNDS[role].heapBytes * HEAP_ALLOWANCE + HEAP_NOISE_BYTES }
  const usual: Counts = {}
  for (const kind of new Set(records.flatMap(Object.keys))) usual[kind] = quantileOf(records, kind, 0.5)
  // Joined ticks would hide an object. Values that need a box in some records make the upper half vary.
  const unjoined = records.filter(({ ticks = 0 }) => ticks >= usual.ticks!)
  usual.heapBytes = quantileOf(unjoined, 'heapBytes', 0.25)
  const seen = Object.entries(usual).filter(([kind, count]) => kind !== 'turns' && count > 0)
  const risen = seen.filter(([kind, count]) => count > (bounds[kind] ?? 0))
  expect.soft(risen.map(([kind, count]) => `${role}: ${kind} is ${count}, above ${bounds[kind] ?? 0}`)).toEqual([])

  // Messages of the control thread cause turns too, so twice the number is allowed.
  const turns = records.reduce((sum, counts) => sum + (counts.turns ?? 0), 0)
  expect.soft(turns, `${role}: turns of libuv`).toBeLessThan((2 * elapsedMs) / TURN_MS + RECORDS / 4)
}

test('a record on one node takes no more ticks, system calls and memory than it did', async () => {
  const { nodes, elapsedMs } = await countsOn([1])
  expectWithin('alone', nodes[0]!, elapsedMs)
})

test('nor does a record with three replicas, at the leader or at a follower', async () => {
  const { nodes, elapsedMs } = await countsOn([1, 2, 3])
  for (const [index, records] of nodes.entries()) expectWithin(index === 0 ? 'leader' : 'follower', records, elapsedMs)
})
