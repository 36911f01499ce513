// One sample of a row: the server, the load, what was charged. A row says what to do; here is what it may do.
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic, deleteTopic } from './admin.mjs'
import { untilHostIsQuiet } from './host.mjs'
import { runLoad } from './load.mjs'
import { charge, fillPageCache, probeSync, syncFileSystem, watchHost } from './machine.mjs'

const PROBES = 64
const PROBES_SMALL = 8
/** Kafka takes a second until it removes what is deleted (kafka.mjs): that shall not fall into the next sample. */
const REMOVAL_SECONDS = 2
/** A run whose other work takes more of a core than this says so. */
const OTHERS_CORES_MAX = 0.15

let topics = 0

/** A row as it is for one of its variants, which may have measures, targets, shapes and a sample of its own. */
export function rowFor(row, variant) {
  return { ...row, ...row.byVariant?.[variant] }
}

export class Run {
  /** `side` is { peer, settings, server }; the server is missing if the row starts its own. */
  constructor({ row, side, variant, shape, directory, isSmall, bytes }) {
    this.row = row
    this.side = side
    this.variant = variant
    this.shape = shape
    this.isSmall = isSmall
    this.bytes = bytes
    this.directory = join(directory, `${side.peer.name}-run`)
    this.machineDirectory = directory
    this.server = side.server
    this.topics = []
  }

  size(full, small) {
    return this.isSmall ? small : full
  }

  /** Starts the peer on this run's directory: the second time, on what is there. */
  async start() {
    mkdirSync(this.directory, { recursive: true })
    const { side, row, directory, isSmall } = this
    const { peer, settings } = side
    this.server = await peer.start({ directory, settings, nodes: row.nodes ?? 1, isSmall })
    this.side.shown = this.server.settings
    return this.server
  }

  /** A topic for this run only. `isSynced`: an acks=all answer comes after the sync. `configs`: those of both sides. */
  async topic({ partitions, replicas = 1, configs = {}, isSynced = false }) {
    const name = `row-${this.row.number}-${process.pid}-${topics++}`
    const { peer, server } = this.side
    if (peer.forgets) return name
    if (peer.speaksKafka) {
      const all = isSynced ? { ...configs, ...peer.syncedTopic } : configs
      await createTopic(server ?? this.server, name, { partitions, replicas, configs: all })
    } else await peer.createTopic(this.server, name, { isSynced })
    this.topics.push(name)
    return name
  }

  async load(mode, options) {
    const { speaksKafka, load } = this.side.peer
    return speaksKafka ? await runLoad(this.server, mode, options) : await load(this.server, mode, options)
  }

  charge() {
    return charge(this.server, this.machineDirectory)
  }

  /**
   * A load, and the CPU that went into it. What was produced is read back afterwards, on nobody's bill. `warmUpSeconds`: producers send
   * the same load for so long before, so that the topic's files exist and the broker's memory is in use.
   */
  async charged(mode, { warmUpSeconds, ...options }) {
    const isProduced = options.acks !== undefined && mode !== 'end-to-end'
    const verified = isProduced && !options.batch ? { ...options, verify: 1 } : options
    const before = warmUpSeconds && (await this.load(mode, { ...verified, seconds: warmUpSeconds }))
    if (before) this.settle()
    const begun = this.charge()
    const load = await this.load(mode, verified)
    const cpu = begun.end()
    if (isProduced && this.side.peer.speaksKafka) await this.readBack(options, before ? sumOf(before, load) : load)
    return { load, cpu }
  }

  /**
   * Fails unless all that was acknowledged is in the topic, once and in order, with the same checksum. Batches from a file are all alike,
   * so they are only counted.
   */
  async readBack({ topic, partitions, batch }, { records, checksum }) {
    if (this.side.peer.forgets) return
    const expected = batch ? {} : { verify: 1, expectRecords: records, expectChecksum: checksum }
    const read = await this.load('fetch', { topic, partitions, connections: Math.min(partitions, 8), ...expected })
    if (read.records !== records) throw new Error(`${topic} has ${read.records} of ${records} records`)
  }

  settle() {
    syncFileSystem(this.machineDirectory)
  }

  async idle(seconds) {
    await sleep(seconds * 1000)
  }

  /** Runs the row once; resolves to its values with what the disk was like and what else was going on. */
  async sample() {
    if (!this.isSmall && !this.row.writesLittle) fillPageCache(this.machineDirectory)
    this.settle()
    if (!this.isSmall) await untilHostIsQuiet()
    const syncUs = probeSync(this.machineDirectory, this.size(PROBES, PROBES_SMALL))
    const host = watchHost()
    try {
      const { values, load, cpu } = await this.row.sample(this)
      return {
        side: this.side.peer.name,
        values,
        syncUs,
        stolen: host.end(),
        ...(load && { buckets: load.buckets, checksum: load.checksum, generatorCpuSeconds: load.cpuSeconds }),
        ...(cpu && { cpu, isNoisy: cpu.others / cpu.seconds > OTHERS_CORES_MAX }),
      }
    } finally {
      await this.#cleanUp()
    }
  }

  async #cleanUp() {
    if (this.side.server === undefined) {
      await this.server?.kill()
      rmSync(this.directory, { recursive: true, force: true })
    } else {
      const remove = this.side.peer.deleteTopic ?? deleteTopic
      for (const topic of this.topics) await remove(this.server, topic)
      if (this.topics.length > 0) await this.idle(this.size(REMOVAL_SECONDS, 0))
    }
  }
}

/** What two loads have written together. Their checksums are sums of 64 bits. */
function sumOf(first, second) {
  const sum = BigInt.asUintN(64, BigInt(`0x${first.checksum ?? 0}`) + BigInt(`0x${second.checksum ?? 0}`))
  return { records: first.records + second.records, checksum: sum.toString(16).padStart(16, '0') }
}
