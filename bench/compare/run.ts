// A row, and what its sampler can do during one sample: start servers, create topics, run loads and charge CPU.
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic, deleteTopic, type Topic } from './admin.ts'
import { deviceBytes } from './disk.ts'
import { untilHostIsQuiet } from './host.ts'
import { type Load, type LoadSummary, runLoad } from './load.ts'
import { type Cpu, charge, fillPageCache, IS_UNFILLED, probeSync, syncFileSystem, watchHost } from './machine.ts'
import type { Measures, Targets, Values } from './pairs.ts'
import type { Shape, Side } from './peer.ts'
import { holdsRemovedSegment } from './processes.ts'
import type { Server } from './server.ts'

/** Kafka removes deleted segments after a second (peers/kafka.ts), which must not fall into the next sample. */
const REMOVAL_SECONDS = 2
const REMOVAL_SECONDS_MAX = 30
/** A sample is noisy if other processes take more of a core than this. */
const OTHERS_CORES_MAX = 0.15

export type Sampler = (run: Run) => Promise<{ values: Values; load?: LoadSummary; cpu?: Cpu }>

/** The part of a row that a variant may override. */
export interface Workload {
  measures?: Measures
  targets?: Targets
  /** The measure by which the best shape is chosen and pairs become void. */
  pace?: string
  shapes?: Shape[]
  /** The page cache is not filled before a sample. */
  writesLittle?: boolean
  /** Consumers read while the producers write. */
  hasConsumers?: boolean
  /** It has one shape, and the warm-up covers its load. */
  skipsCalibration?: boolean
  /** Measures the machine once in each round, for the samples of all sides. */
  limits?(directory: string, isSmall: boolean): Promise<Values>
  sample: Sampler
}

/** The default export of a module of bench/rows. */
export interface Row extends Workload {
  number: number
  name: string
  title: string
  /** The guarantee of each side, which may depend on `millrace.durability`. */
  durability: string | Record<'durable' | 'os', string>
  /** The work that no broker can avoid. */
  floor?: string | undefined
  /** The runs of load/ceiling.ts that measure the floor. */
  floors?: string[] | undefined
  /** The run of load/ceiling.ts that measures the load generator alone. */
  ceiling?: string | undefined
  variants: string[]
  byVariant?: Record<string, Partial<Workload>>
  nodes?: number
  /** Both sides use these settings, whatever the command line says. */
  settings?: string
  /** One server takes all samples. Otherwise each sample calls `run.start`. */
  keepsServer?: boolean
}

export async function loadRows(): Promise<Row[]> {
  const files = readdirSync(new URL('../rows', import.meta.url)).sort()
  return Promise.all(files.map(async (file) => (await import(`../rows/${file}`)).default))
}

export function rowFor(row: Row, variant: string): Row {
  return { ...row, ...row.byVariant?.[variant] }
}

interface RunOptions {
  row: Pick<Row, 'number' | 'nodes' | 'writesLittle' | 'hasConsumers' | 'sample'>
  side: Side
  variant?: string
  shape?: Shape | undefined
  /** All samples share this directory. */
  directory: string
  /** The server's data is in these too. */
  otherDirectories?: string[]
  isSmall: boolean
  bytes?: number | undefined
  limits?: Values | undefined
}

type Written = Pick<LoadSummary, 'records' | 'checksum'>

/** In this time a virtual machine returns the memory of the last sample's topic to its host. */
const RETURN_SECONDS = 3

let topicCount = 0

export class Run {
  readonly options: RunOptions
  readonly variant: string
  readonly shape: Shape | undefined
  /** Without `keepsServer` it is missing until `start`. */
  server!: Server
  readonly #dataDirectory: string
  readonly #topics: string[] = []

  constructor(options: RunOptions) {
    this.options = options
    this.variant = options.variant ?? ''
    this.shape = options.shape
    if (options.side.server) this.server = options.side.server
    this.#dataDirectory = join(options.directory, `${options.side.peer.name}-run`)
  }

  size(full: number, small: number): number {
    return this.options.isSmall ? small : full
  }

  /** Starts the side's server. A second call finds the data of the first. */
  async start(): Promise<Server> {
    mkdirSync(this.#dataDirectory, { recursive: true })
    const { side, row, isSmall } = this.options
    this.server = await side.peer.start({
      directory: this.#dataDirectory,
      settings: side.settings,
      nodes: row.nodes,
      hasConsumers: row.hasConsumers,
      isSmall,
    })
    side.shown = this.server.settings
    return this.server
  }

  /** Creates a topic for this sample. With `isSynced`, both sides fsync before they acknowledge with acks=all. */
  async topic({ isSynced = false, ...topic }: Topic & { isSynced?: boolean }): Promise<string> {
    const name = `row-${this.options.row.number}-${process.pid}-${topicCount++}`
    const { peer } = this.options.side
    if (peer.forgets) return name
    const configs = { ...topic.configs, ...(isSynced && peer.syncedTopic) }
    await createTopic(this.server, name, { ...topic, configs })
    this.#topics.push(name)
    return name
  }

  load(mode: string, load: Load): Promise<LoadSummary> {
    return runLoad(this.server, mode, load)
  }

  charge(): () => Cpu {
    return charge(this.server.pids, this.options.directory)
  }

  /**
   * Runs a load and charges its CPU. Produced records are then read back, which is not charged. For `warmUpSeconds` the
   * same load runs first, so that the topic's files exist and the broker's memory is in use.
   */
  async charged(mode: string, { warmUpSeconds, ...options }: Load) {
    const isProduced = options.acks !== undefined && mode !== 'end-to-end'
    const verified = isProduced && !options.batch ? { ...options, verify: 1 } : options
    const warmUp = warmUpSeconds ? await this.load(mode, { ...verified, seconds: warmUpSeconds }) : null
    if (warmUp) this.settle()
    const { directory, otherDirectories = [] } = this.options
    const before = deviceBytes([directory, ...otherDirectories])
    const endCharge = this.charge()
    const load = await this.load(mode, verified)
    for (const other of otherDirectories) syncFileSystem(other)
    const cpu = endCharge()
    const after = deviceBytes([directory, ...otherDirectories])
    const perByte = (key: keyof typeof after) => Number(((after[key] - before[key]) / load.bytes).toFixed(3))
    if (isProduced) await this.readBack(options, warmUp ? sumOf(warmUp, load) : load)
    return { load, cpu, device: { written: perByte('written'), read: perByte('read') } }
  }

  /**
   * Rejects unless every acknowledged record is in the topic, once and in order. Copies of a `batch` file are only
   * counted.
   */
  async readBack({ topic, partitions, batch }: Load, { records, checksum }: Written): Promise<void> {
    const { peer } = this.options.side
    if (peer.forgets) return
    const expected = batch ? {} : { verify: 1, expectRecords: records, expectChecksum: checksum }
    const read = await this.load('fetch', { topic, partitions, connections: Math.min(partitions, 8), ...expected })
    if (read.records !== records) throw new Error(`${topic} has ${read.records} of ${records} records`)
  }

  settle(): void {
    for (const each of [this.options.directory, ...(this.options.otherDirectories ?? [])]) syncFileSystem(each)
  }

  idle(seconds: number): Promise<void> {
    return sleep(seconds * 1000)
  }

  /** Takes the sample, and records the state of the disk and the machine with it. */
  async sample() {
    const { row, side, directory, isSmall } = this.options
    if (!isSmall && !row.writesLittle) {
      if (IS_UNFILLED) await this.idle(RETURN_SECONDS)
      else fillPageCache(directory)
    }
    this.settle()
    if (!isSmall) await untilHostIsQuiet()
    const syncUs = probeSync(directory, this.size(64, 8))
    const stolenShare = watchHost()
    try {
      if (side.peer.startsForEachSample) await this.start()
      const { values, load, cpu } = await row.sample(this)
      return {
        values,
        syncUs,
        stolen: stolenShare(),
        ...(load && { buckets: load.buckets, checksum: load.checksum, generatorCpuSeconds: load.cpuSeconds }),
        ...(cpu && { cpu, isNoisy: cpu.others / cpu.seconds > OTHERS_CORES_MAX }),
      }
    } finally {
      await this.#cleanUp()
    }
  }

  async #cleanUp(): Promise<void> {
    const { server } = this.options.side
    if (server === undefined) {
      await this.server?.kill()
      rmSync(this.#dataDirectory, { recursive: true, force: true })
    } else {
      for (const topic of this.#topics) await deleteTopic(server, topic)
      if (this.#topics.length > 0) await this.idle(this.size(REMOVAL_SECONDS, 0))
      for (let left = REMOVAL_SECONDS_MAX; left > 0 && server.pids.some(holdsRemovedSegment); left--) await this.idle(1)
    }
  }
}

/** Checksums are sums of 64 bits, so those of two loads add up. */
function sumOf(first: Written, second: Written): Written {
  const sum = BigInt.asUintN(64, BigInt(`0x${first.checksum ?? 0}`) + BigInt(`0x${second.checksum ?? 0}`))
  return { records: first.records + second.records, checksum: sum.toString(16).padStart(16, '0') }
}
