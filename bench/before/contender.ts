// One of the servers that take turns. It has one topic at a time, and its CPU time is charged turn by turn.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../test/kit/until.ts'
import { createTopic, deleteTopic, type Topic } from '../compare/admin.ts'
import { syncFileSystem } from '../compare/machine.ts'
import type { StartOptions } from '../compare/peer.ts'
import { holdsRemovedSegment, kernelThreadsCpu, processes } from '../compare/processes.ts'
import type { Server } from '../compare/server.ts'
import { exactCpuSeconds } from '../load/generator.ts'
import { start } from '../peers/millrace.ts'

/** What a turn leaves to do, such as drains and closing its connections, is charged to it for this long. */
const SETTLE_MS = 50
const REMOVAL_TIMEOUT_MS = 120_000
/** Otherwise a deleted topic would stay on the disk for a minute. No load deletes a segment while it is charged. */
const QUICK_REMOVAL = { 'log.segment.delete.delay.ms': 500 }

export interface Cost {
  readonly brokerSeconds: number
  /** The time of all kernel threads, whoever caused it. */
  readonly kernelSeconds: number
}

export class Contender {
  readonly server: Server
  readonly #directory: string
  #topicCount = 0
  #topic: string | null = null

  private constructor(server: Server, directory: string) {
    this.server = server
    this.#directory = directory
  }

  /** Without `release`, this checkout's build runs. */
  static async start(options: StartOptions, release?: string): Promise<Contender> {
    const overrides = { ...QUICK_REMOVAL, ...options.overrides }
    return new Contender(await start({ ...options, overrides }, release), options.directory)
  }

  get topic(): string {
    if (this.#topic === null) throw new Error(`${this.server.name} has no topic`)
    return this.#topic
  }

  async replaceTopic(topic: Topic): Promise<void> {
    await this.removeTopic()
    this.#topic = `turns-${this.#topicCount++}`
    await createTopic(this.server, this.#topic, topic)
  }

  /** Resolves when the topic's space is free, so that this work falls into no turn. */
  async removeTopic(): Promise<void> {
    const topic = this.#topic
    if (topic === null) return
    this.#topic = null
    await deleteTopic(this.server, topic)
    const isRemoved = () => !this.#hasFolderOf(topic) && !this.server.pids.some(holdsRemovedSegment)
    await until(isRemoved, REMOVAL_TIMEOUT_MS, `the removal of ${topic} from ${this.#directory}`)
  }

  /** The turn ends when its writes are on the disk, so that their write-back is not charged to the next one. */
  async charge(work: () => Promise<unknown>): Promise<Cost> {
    const kernelBefore = kernelThreadsCpu(processes())
    const brokerBefore = this.cpuSeconds()
    await work()
    await sleep(SETTLE_MS)
    this.sync()
    return {
      brokerSeconds: this.cpuSeconds() - brokerBefore,
      kernelSeconds: kernelThreadsCpu(processes()) - kernelBefore,
    }
  }

  cpuSeconds(): number {
    return exactCpuSeconds(this.server.pids)
  }

  sync(): void {
    syncFileSystem(this.#directory)
  }

  #hasFolderOf(topic: string): boolean {
    const nodes = readdirSync(this.#directory, { withFileTypes: true }).filter((entry) => entry.isDirectory())
    return nodes.some(({ name }) =>
      readdirSync(join(this.#directory, name)).some((each) => each.startsWith(`${topic}-`)),
    )
  }
}
