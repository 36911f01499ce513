// Are fetches from disk zero-copy, and does a waiting fetch cost nothing?
//
//   npm run verify -- sendfile [--small]     needs kcat, strace, and apt's package lists for the corpus
//
// Zero-copy: a corpus is produced, the broker restarts so that its memory is empty, and everything is consumed. At
// least 95 % of the bytes must leave by sendfile, according to the broker's counters and to a trace of its system
// calls, which must agree to the byte.
//
// Waiting: one fetch waits 30 seconds at the end of all partitions, on three shards. By the kernel's count of context
// switches, no thread of the broker may run meanwhile, except that the control thread looks at the clock. The shards
// must need no more ticks than for a short wait.
// The switches are counted without V8's memory reducer, which collects garbage up to three times in a thread that has
// become quiet. The ticks are counted with it.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker, WITH_COUNTERS } from '../kit/broker-process.ts'
import { Client, fetchAll } from '../kit/client.ts'
import { until } from '../kit/until.ts'
import { kcat, produceParts, readCorpus, splitLines } from './lib/corpus.ts'
import { createTopic } from './lib/records.ts'
import { readTrace, strace } from './lib/strace.ts'
import { counterSum } from './lib/usage.ts'
import { megabytes, type Report, requirePrograms, verify } from './lib/verify.ts'

const PARTITIONS = 6
const SHARDS = 3
const SENDFILE_SHARE_MIN = 0.95
const SETTLE_MS = 1000
const QUIET_MS = 200
const SHORT_WAIT_MS = 500
const LATE_MS_MAX = 100
const EXTRA_TICKS_MAX = 2
/** `TimeKeeper` looks at the clock this often. A look is one context switch, and more if it is preempted. */
const CLOCK_LOOK_MS = 2000
const SWITCHES_PER_LOOK_MAX = 3
/**
 * These timers would wake threads whether or not a fetch waits: the gathering of partitions, the first retention
 * check, and the deadline of a new connection's first request.
 */
const WITHOUT_TIMERS = {
  'millrace.shards.gather.ms': -1,
  'log.initial.task.delay.ms': 600_000,
  'millrace.first.request.timeout.ms': 600_000,
}

await verify('sendfile', {}, async ({ small }, report) => {
  requirePrograms('kcat', 'strace')
  const corpus = readCorpus(small ? 2_000_000 : undefined)
  for (const shards of [1, SHARDS]) await checkZeroCopy(corpus, shards, report)
  await checkWaiting(small ? 4000 : 30_000, report)
})

async function checkZeroCopy(corpus: Buffer, shards: number, { directory, check }: Report): Promise<void> {
  const options = { directory: join(directory, `sent-${shards}`), shards }
  const writer = await startBroker(options)
  await produceParts(writer.port, 'sent', splitLines(corpus, PARTITIONS))
  await writer.stop()

  const path = join(directory, `trace-${shards}`)
  const broker = await startBroker({ ...options, settings: WITH_COUNTERS, tracer: strace(path, 'sendfile,sendmsg') })
  let consumed = 0
  const onOutput = (bytes: Buffer) => (consumed += bytes.length)
  await kcat(broker.port, ['-C', '-t', 'sent', '-o', 'beginning', '-e', '-q'], { onOutput })
  await broker.stop()
  check(consumed === corpus.length, `${shards} shards: ${megabytes(consumed)} of text consumed after a restart`)
  const sendfileBytes = counterSum(broker, 'sendfileBytes')
  const sentBytes = counterSum(broker, 'sentBytes')
  const share = sendfileBytes / sentBytes
  check(share >= SENDFILE_SHARE_MIN, `${shards} shards: ${(share * 100).toFixed(2)} % of the bytes left by sendfile`)

  const calls = readTrace(path).flatMap(({ call, isBegin }) =>
    isBegin && call.result > 0 && call.text.includes('<TCP:') ? [call] : [],
  )
  const traced = (name: string) => calls.reduce((sum, call) => sum + (call.name === name ? call.result : 0), 0)
  check(
    traced('sendfile') === sendfileBytes && traced('sendfile') + traced('sendmsg') === sentBytes,
    `${shards} shards: the trace agrees with the counters: ${traced('sendfile')} of ${sentBytes} bytes`,
  )
}

async function checkWaiting(waitMs: number, { directory, check }: Report): Promise<void> {
  const [long, quiet] = await Promise.all([
    waitingFetch(join(directory, 'long'), waitMs),
    waitingFetch(join(directory, 'quiet'), waitMs, ['--no-memory-reducer']),
  ])
  const short = await waitingFetch(join(directory, 'short'), SHORT_WAIT_MS)
  check(
    long.lateMs >= 0 && long.lateMs < LATE_MS_MAX,
    `a fetch of ${waitMs} ms returns ${long.lateMs.toFixed(1)} ms late`,
  )
  const lookSwitchesMax = SWITCHES_PER_LOOK_MAX * Math.ceil((waitMs - 2 * SETTLE_MS) / CLOCK_LOOK_MS)
  const woken = [...quiet.after].flatMap(([thread, count]) => {
    const switchesMax = thread.endsWith(`/${quiet.pid}`) ? lookSwitchesMax : 0
    return count - (quiet.before.get(thread) ?? 0) > switchesMax ? [thread] : []
  })
  check(
    [...quiet.before.values()].some((count) => count > 0) && woken.length === 0,
    `${woken.length} of ${quiet.after.size} threads ran during ${waitMs - 2 * SETTLE_MS} ms of waiting ${woken}`.trim(),
  )
  for (const [shard, ticks] of long.ticks.entries()) {
    const claim = `shard ${shard}: ${ticks} ticks with the long wait, ${short.ticks[shard]} with the short one`
    check(ticks - short.ticks[shard]! <= EXTRA_TICKS_MAX, claim)
  }
}

/** `before` and `after` are the context switches a second after the fetch was sent and a second before its timeout. */
async function waitingFetch(directory: string, maxWaitMs: number, nodeArguments: string[] = []) {
  const settings = { ...WITHOUT_TIMERS, ...WITH_COUNTERS }
  const broker = await startBroker({ directory, shards: SHARDS, settings, nodeArguments })
  const client = await Client.connect(broker.port)
  await createTopic(client, 'idle', PARTITIONS)
  // The threads of V8 stay busy for a while after a start.
  const snapshot = () => `${[...contextSwitches(broker.pid)]}`
  await until(async () => snapshot() === (await sleep(QUIET_MS).then(snapshot)), 5000, 'an idle broker to be quiet')
  const ends = Array.from({ length: PARTITIONS }, (_, partition) => [partition, 0] as const)
  const startedMs = performance.now()
  const switchesAfter = (ms: number) => sleep(Math.min(ms, maxWaitMs)).then(() => contextSwitches(broker.pid))
  const [{ partitions }, before, after] = await Promise.all([
    fetchAll(client, 'idle', ends, { maxWaitMs }),
    switchesAfter(SETTLE_MS),
    switchesAfter(Math.max(SETTLE_MS, maxWaitMs - SETTLE_MS)),
  ])
  const lateMs = performance.now() - startedMs - maxWaitMs
  if (partitions.some(({ errorCode, bytes }) => errorCode !== 0 || bytes.length > 0))
    throw new Error('an idle fetch got records or an error')
  await broker.stop()
  return { pid: broker.pid, lateMs, before, after, ticks: broker.counters.shards.map(({ ticks }) => ticks!) }
}

/** Returns the number of context switches of each thread, by `name/id`. */
function contextSwitches(pid: number): Map<string, number> {
  return new Map(
    readdirSync(`/proc/${pid}/task`).map((thread) => {
      const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')
      const counts = [...status.matchAll(/voluntary_ctxt_switches:\s*(\d+)/g)].map(([, count]) => Number(count))
      return [`${/^Name:\s*(.*)$/m.exec(status)![1]}/${thread}`, counts[0]! + counts[1]!]
    }),
  )
}
