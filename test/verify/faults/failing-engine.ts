// The program of fail-engine.ts. It opens one engine after another, each in a new directory, with a fault on the n-th
// system call that changes the disk. It prints an `Outcome` for each fault as a line of JSON.
//
//   failing-engine.ts DIRECTORY EIO|ENOSPC SHARDS STEP      with the environment of a DiskFaults
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as millrace from '../../../src/index.ts'
import { FaultPlan, FULL_DISK } from '../../kit/disk-faults.ts'
import { isOpeningOfSpareFile } from './spare-files.ts'

const built: typeof millrace = await import(new URL('../../../dist/index.js', import.meta.url).href)
const { Engine, EngineError, DiskFullError, LogDirectoryError } = built

const SETTINGS = { 'millrace.journal.bytes': 4 << 20, 'message.max.bytes': 500_000, 'millrace.log.level': 'fatal' }
const LARGE = Buffer.alloc(400_000, 'x')
/** The disk stays full for this long. */
const FULL_MS = 60
const TIMEOUT_MS = 5000

export interface Outcome {
  readonly nth: number
  readonly hit: FaultPlan['hit']
  /** The phase in which the fault hit. */
  readonly phase: 'open' | 'use' | 'close'
  readonly wrong: string | null
}

const [directory, errno, shards, step] = process.argv.slice(2)
const faults = new FaultPlan(process.env.MILLRACE_FAULTS!)

/** One engine, from its opening to its end. */
class Trial {
  phase: Outcome['phase'] = 'open'
  errorEvents = 0
  readonly #options: millrace.EngineOptions
  #engine: millrace.Engine | undefined
  /** The acknowledged values, by topic and offset. */
  readonly #acknowledged = new Map(['durable', 'os'].map((name) => [name, new Map<number, Buffer>()]))
  #isTopicDeleted = false
  #isUseOver = false

  constructor(dir: string) {
    this.#options = { dir, shards: Number(shards), settings: SETTINGS }
  }

  async run(): Promise<void> {
    const engine = await Engine.open(this.#options)
    this.#engine = engine
    engine.on('error', () => this.errorEvents++)
    this.phase = 'use'
    const using = this.#use(engine).finally(() => (this.#isUseOver = true))
    await Promise.all([using, errno === 'ENOSPC' && this.#freeSpace(engine)])
    if (faults.hit === null) this.phase = 'close'
    await engine.close()
  }

  async #use(engine: millrace.Engine): Promise<void> {
    const durable = await engine.topic('durable', { config: { 'segment.ms': 1 } })
    const os = await engine.topic('os', { durability: 'os', config: { 'segment.ms': 1 } })
    for (let i = 0; i < 8; i++)
      await this.#append(i % 4 === 3 ? os : durable, i % 2 === 0 ? LARGE : Buffer.from(`${i}`))
    await engine.topic('deleted')
    await engine.deleteTopic('deleted')
    this.#isTopicDeleted = true
    await this.#readAll(engine)
  }

  /** Retries while the disk is full, which the engine leaves to its caller. */
  async #append(log: millrace.TopicLog, value: Buffer): Promise<void> {
    for (; ; await sleep(5)) {
      try {
        this.#acknowledged.get(log.name)!.set(await log.appendMany(0, [{ value }]), value)
        return
      } catch (error) {
        if (!(error instanceof DiskFullError)) throw error
      }
    }
  }

  /** Everything must be readable while the disk is full. */
  async #freeSpace(engine: millrace.Engine): Promise<void> {
    while (faults.hit === null && !this.#isUseOver) await sleep(1)
    if (faults.hit === null) return
    await this.#readAll(engine)
    await sleep(FULL_MS)
    faults.disarm()
  }

  async #readAll(engine: millrace.Engine): Promise<void> {
    for (const [name, acknowledged] of this.#acknowledged) {
      const missing = new Map(acknowledged)
      if (missing.size === 0) continue
      for await (const batch of (await engine.topic(name)).read(0)) {
        for (const { offset, value } of batch) if (value && missing.get(offset)?.equals(value)) missing.delete(offset)
      }
      if (missing.size > 0) throw new Error(`${name} lost the records at ${[...missing.keys()]}`)
    }
  }

  /** After a failure every call must reject with a typed error, and `close` must return. */
  async checkFailed(failure: unknown): Promise<void> {
    if (!(failure instanceof LogDirectoryError)) throw failure
    const engine = this.#engine
    if (engine === undefined) return
    await sleep(1)
    if (this.errorEvents > 1 || (this.errorEvents === 0 && this.phase === 'use'))
      throw new Error(`${this.errorEvents} error events`)
    for (const call of [() => engine.topic('durable'), () => engine.deleteTopic('durable'), () => engine.ready()]) {
      const result = await call().catch((error) => error)
      if (!(result instanceof EngineError)) throw new Error(`${call} gives ${result}`)
    }
    await engine.close().catch((error) => {
      if (!(error instanceof LogDirectoryError)) throw error
    })
  }

  async checkNextEngine(): Promise<void> {
    const engine = await Engine.open(this.#options)
    await this.#readAll(engine)
    if (this.#isTopicDeleted && engine.topics().includes('deleted')) throw new Error('a deleted topic is back')
    await engine.close()
  }
}

async function play(nth: number): Promise<Outcome> {
  const dir = join(directory!, `${nth}`)
  const trial = new Trial(dir)
  faults.arm({ ...(errno === 'EIO' ? { action: 'EIO' } : FULL_DISK), nth })
  let wrong: string | null = null
  try {
    const [result] = await inTime(Promise.allSettled([trial.run()]), 'the engine')
    const { hit } = faults
    faults.disarm()
    if (result.status === 'rejected') {
      if (hit === null) throw result.reason
      await inTime(trial.checkFailed(result.reason), 'a call after the failure')
    } else if (hit !== null && errno === 'EIO' && trial.errorEvents === 0 && !isOpeningOfSpareFile(hit)) {
      throw new Error('the fault went unreported')
    }
    if (faults.retriedSyncs > 0) throw new Error('a failed fsync was retried')
    await inTime(trial.checkNextEngine(), 'the next engine')
    rmSync(dir, { recursive: true })
  } catch (error) {
    wrong = (error as Error).stack ?? `${error}`
  }
  return { nth, hit: faults.hit, phase: trial.phase, wrong }
}

function inTime<Result>(promise: Promise<Result>, subject: string): Promise<Result> {
  const timeout = sleep(TIMEOUT_MS, null, { ref: false }).then(() => Promise.reject(new Error(`${subject} hangs`)))
  return Promise.race([promise, timeout])
}

for (let nth = 1; ; nth += Number(step)) {
  const outcome = await play(nth)
  if (outcome.hit !== null || outcome.wrong !== null) console.log(JSON.stringify(outcome))
  if (outcome.hit === null) break
}
