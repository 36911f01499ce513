// Do acknowledged records survive a power cut on a real file system? The file system of a loaded broker drops every
// byte that was not fsynced (FS_IOC_SHUTDOWN). It is mounted again, and the next start must read everything back
// without a manual repair.
//
//   npm run verify -- power-loss [--filesystem ext4|xfs] [--cycles 100] [--seed N] [--ring] [--small]     needs root
//
// The cuts aim at every kind of disk work in turn: each hits the n-th matching system call, or comes up to two
// milliseconds after that call has begun. Some hit a start, and some no call. With `--ring` the journal uses io_uring,
// as it does by default. Those writes are not system calls, so cuts hit them only by chance.
//
// crashes/producers.ts lists what must hold. With millrace.durability=os a cut may lose acknowledged records, but none
// that were read after a restart, because recovery fsyncs what it finds before the broker serves it.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrokerOptions, BrokerProcess } from '../kit/broker-process.ts'
import { DiskFaults, type Fault } from '../kit/disk-faults.ts'
import { killNodes } from '../kit/node-process.ts'
import { seededFractions } from '../kit/random.ts'
import { type Crasher, crashRepeatedly } from './crashes/crash-loop.ts'
import { Producers, type Topic } from './crashes/producers.ts'
import { LoopDisk } from './lib/loop-disk.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'

/** A new file system follows, since reading everything back would otherwise take most of the time. */
const CYCLES_PER_DISK = 20
const DISK_BYTES = 400 << 20
const LOAD_MS = 150
const DELAY_MICROS_MAX = 2000
const SHARDS = [[1], [2], [2, 1, 3]]

/** Segments roll by time, and the values are large, so that the journal wraps between any two cuts. */
const EVERY_TOPIC = { partitions: 2, valueBytes: (number: number) => 200 + (number % 5) * 1000 }
const COMPACTED = { 'cleanup.policy': 'compact', 'segment.ms': 20, 'min.cleanable.dirty.ratio': 0.01 }
const TOPICS: Topic[] = [
  { ...EVERY_TOPIC, name: 'durable', isIdempotent: true, configs: { 'segment.ms': 40 } },
  { ...EVERY_TOPIC, name: 'short', retainedBytes: 1e6, configs: { 'segment.ms': 20, 'retention.bytes': 1 << 20 } },
  { ...EVERY_TOPIC, name: 'os', isLossy: true, configs: { 'segment.ms': 40, 'millrace.durability': 'os' } },
  { ...EVERY_TOPIC, name: 'compacted', isIdempotent: true, keys: 3, configs: COMPACTED },
]
const SETTINGS = {
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 500_000,
  'log.retention.check.interval.ms': 20,
  'log.initial.task.delay.ms': 20,
  'log.cleaner.backoff.ms': 10,
  'log.cleaner.dedupe.buffer.size': 1 << 20,
}

/** Every other file system has batches that are written once among the inline ones. Its journal then seldom wraps. */
const OFTEN_ONCE = { ...SETTINGS, 'millrace.write.once.bytes': 64 << 10 }

type Target = Pick<Fault, 'calls' | 'path' | 'first'> & { nthMax: number }

const JOURNAL = 'millrace-shard-*.journal-*'
const ANY_MOMENT = 'no particular call'
const TARGETS: Record<string, Target> = {
  'a journal write': { calls: ['write'], path: JOURNAL, nthMax: 12 },
  'a journal fsync': { calls: ['sync'], path: JOURNAL, nthMax: 12 },
  'the reuse of a journal file': { calls: ['write'], path: JOURNAL, first: true, nthMax: 4 },
  'a write to a segment': { calls: ['write'], path: '@(durable|short|compacted)-*/*.log', nthMax: 10 },
  'a direct write': { calls: ['write'], path: 'os-*/*.log', nthMax: 20 },
  "a segment's fsync": { calls: ['sync'], path: '*/*.log', nthMax: 10 },
  'a segment roll': { calls: ['create'], path: '*/*.log', nthMax: 4 },
  "a segment's deletion": { calls: ['remove'], path: '*/*.log', nthMax: 3 },
  'a checkpoint': { calls: ['write', 'sync'], path: 'millrace-shard-*.checkpoint-*', nthMax: 3 },
  "a small file's rename": { calls: ['rename'], path: '!(*/*)', nthMax: 4 },
  "a compaction's writes": { calls: ['create', 'write', 'sync'], path: '*.cleaned', nthMax: 8 },
  "a compaction's swap": { calls: ['rename'], path: '*.@(cleaned|swap)', nthMax: 6 },
  [ANY_MOMENT]: { nthMax: 0 },
}

class PowerCuts implements Crasher {
  /** The number of cuts that have hit each target. */
  readonly hits = new Map(Object.keys(TARGETS).map((name) => [name, 0]))
  disk!: LoopDisk
  readonly #faults: DiskFaults
  readonly #random: () => number
  #turn = 0
  /** The number of system calls that the last start made. */
  #startCalls = 100

  constructor(faults: DiskFaults, random: () => number) {
    this.#faults = faults
    this.#random = random
  }

  async duringStart(options: BrokerOptions): Promise<void> {
    this.#arm({ nthMax: this.#startCalls })
    const broker = new BrokerProcess(options)
    await broker.ready().catch(() => undefined)
    this.#startCalls = Math.max(10, this.#faults.counted)
    await this.#cut(broker, 'a start', 'a start')
  }

  async duringLoad(broker: BrokerProcess): Promise<void> {
    await sleep((this.#random() * LOAD_MS) / 2)
    const [name, target] = Object.entries(TARGETS)[this.#turn++ % Object.keys(TARGETS).length]!
    if (target.nthMax > 0) {
      this.#arm(target)
      const deadlineMs = performance.now() + 2 * LOAD_MS
      while (this.#faults.hit === null && broker.isRunning && performance.now() < deadlineMs) await sleep(2)
    }
    await this.#cut(broker, name, ANY_MOMENT)
  }

  #arm({ nthMax, ...calls }: Target): void {
    const delayMicros = this.#random() < 0.5 ? 0 : Math.floor(this.#random() * DELAY_MICROS_MAX)
    this.#faults.arm({ ...calls, action: 'cut-power', nth: 1 + Math.floor(this.#random() * nthMax), delayMicros })
  }

  /** Cuts the power if the armed fault has not done so, and mounts the disk again. */
  async #cut(broker: BrokerProcess, nameIfHit: string, nameIfMissed: string): Promise<void> {
    // A broker that notices the cut may exit before the thread that made it has recorded the hit.
    const isOff = this.#faults.hit !== null || this.disk.isOff
    if (!isOff && !broker.isRunning) throw new Error(`the broker exited by itself:\n${broker.log}`)
    if (!isOff) this.#faults.cutPower()
    await broker.kill()
    this.#faults.disarm()
    const name = isOff ? nameIfHit : nameIfMissed
    this.hits.set(name, (this.hits.get(name) ?? 0) + 1)
    await this.disk.unmount()
    this.disk.mount()
  }
}

const OPTIONS = {
  cycles: { type: 'string' },
  seed: SEED_OPTION,
  filesystem: { type: 'string', default: 'ext4' },
  ring: { type: 'boolean', default: false },
} as const

await verify('power-loss', OPTIONS, async ({ small, filesystem, ring, ...flags }, report) => {
  const { directory, say, check } = report
  const { cycles = small ? Object.keys(TARGETS).length : 100, seed } = flags
  say(`${cycles} power cuts under load, on ${filesystem}`)
  const random = seededFractions(Number(seed))
  const faults = new DiskFaults(directory, join(directory, 'disk'))
  const environment = { ...faults.environment, ...(ring && { MILLRACE_FAULTS_RING: '1' }) }
  const crasher = new PowerCuts(faults, random)
  for (let round = 0, left = Number(cycles); left > 0; round++, left -= CYCLES_PER_DISK) {
    crasher.disk = new LoopDisk(directory, filesystem, DISK_BYTES)
    const broker = { directory: crasher.disk.path, settings: round % 2 === 0 ? OFTEN_ONCE : SETTINGS, environment }
    const shards = SHARDS[round % SHARDS.length]!
    const plan = { broker, shards, crashes: Math.min(CYCLES_PER_DISK, left), random, crasher }
    try {
      if (!(await crashRepeatedly(plan, [new Producers(TOPICS)], report))) break
    } finally {
      await killNodes()
      await crasher.disk.remove()
    }
  }
  for (const [name, count] of crasher.hits) say(`${`${count}`.padStart(5)} cuts hit ${name}`)
  // A few cuts cannot hit every target.
  if (ring || small) return
  const missed = [...crasher.hits].flatMap(([name, count]) => (count === 0 ? [name] : []))
  check(missed.length === 0, missed.length === 0 ? 'every target was hit' : `no cut hit ${missed.join(', ')}`)
})
