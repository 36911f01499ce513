// One broker, whose process crashes, restarts and pauses.

import type { Writer } from '../../../src/base/wire/writer.ts'
import type { Brokers } from '../../../src/server/shard/inter-broker/broker-requests.ts'
import type { Random } from '../../kit/random.ts'
import type { Message } from '../replication/memory.ts'
import type { Network } from './network.ts'
import { Node, type NodeHost, WALL_START_MS } from './node.ts'
import type { Leadership, Partition } from './partitions.ts'

export interface Surroundings {
  readonly nowMs: number
  readonly random: Random
  readonly partitions: readonly Partition[]
  readonly level: number
  readonly network: Network
  after(ms: number, action: () => void): void
  isAlive(id: number): boolean
  diskMs(): number
  replicationMs(): number
  onWritten(broker: Broker, partition: Partition): void
  takeProducerId(): number
}

export class Broker implements NodeHost {
  readonly id: number
  readonly #world: Surroundings
  /** Null while it is down. */
  node: Node | null = null
  /** See `LastRun`. */
  lossMs = -1
  #hasLostPower = false
  isPaused = false
  /** Counts incarnations. Whatever an earlier one had in flight is dropped. */
  #run = 0
  #held: (() => void)[] = []
  #isTicking = false
  #wakeAtMs = Number.POSITIVE_INFINITY

  constructor(world: Surroundings, id: number) {
    this.#world = world
    this.id = id
  }

  get nowMs(): number {
    return this.#world.nowMs
  }

  get partitions(): readonly Partition[] {
    return this.#world.partitions
  }

  get level(): number {
    return this.#world.level
  }

  isAlive(id: number): boolean {
    return this.#world.isAlive(id)
  }

  diskMs(): number {
    return this.#world.diskMs()
  }

  replicationMs(): number {
    return this.#world.replicationMs()
  }

  onWritten(partition: Partition): void {
    this.#world.onWritten(this, partition)
  }

  takeProducerId(): number {
    return this.#world.takeProducerId()
  }

  // --- its life -----------------------------------------------------------------------------------------------------

  start(): void {
    if (this.node !== null) return
    this.#run++
    if (this.#hasLostPower) this.lossMs = WALL_START_MS + this.nowMs
    this.#hasLostPower = false
    this.node = new Node(this)
    this.wake()
  }

  /** Nothing is left of the process. */
  crash(): void {
    this.node?.end()
    this.node = null
    this.#run++
    this.isPaused = false
    this.#held = []
    this.#wakeAtMs = Number.POSITIVE_INFINITY
  }

  losePower(): void {
    this.crash()
    this.#hasLostPower = true
  }

  pause(): void {
    this.isPaused = this.node !== null
  }

  resume(): void {
    this.isPaused = false
    const held = this.#held
    this.#held = []
    for (const action of held) this.enter(action)
  }

  // --- ticks --------------------------------------------------------------------------------------------------------

  later(ms: number, action: () => void): void {
    const run = this.#run
    this.#world.after(ms, () => {
      if (run === this.#run) this.enter(action)
    })
  }

  /** Runs the action within a tick. While the process is paused, the action waits. */
  enter(action: () => void): void {
    const { node } = this
    if (node === null) return
    if (this.isPaused) {
      this.#held.push(action)
      return
    }
    if (this.#isTicking) {
      action()
      return
    }
    this.#isTicking = true
    node.tick(action)
    this.#isTicking = false
    if (node.hasMore) this.wake()
    else this.#wakeAt(node.nextDeadlineMs())
  }

  wake(): void {
    this.#wakeAt(this.nowMs)
  }

  #wakeAt(atMs: number): void {
    if (!Number.isFinite(atMs) || (this.#wakeAtMs <= atMs && this.#wakeAtMs > this.nowMs)) return
    const at = Math.max(atMs, this.nowMs + 0.01)
    if (this.#wakeAtMs === at) return
    this.#wakeAtMs = at
    this.later(at - this.nowMs, () => {
      if (this.#wakeAtMs === at) this.#wakeAtMs = Number.POSITIVE_INFINITY
    })
  }

  // --- other brokers ------------------------------------------------------------------------------------------------

  learn(partition: Partition, leadership: Leadership): void {
    this.enter(() => this.node?.learn(partition, leadership))
  }

  readonly others: Pick<Brokers, 'send'> = {
    send: (to, codec, request) => {
      const { key: apiKey, maxVersion: apiVersion } = codec
      const { network } = this.#world
      return new Promise((resolve) => {
        const run = this.#run
        const isThere = () => run === this.#run
        const onResponse = (response: Message | null): void => {
          if (isThere())
            this.enter(() => resolve(response && codec.readResponse(network.readerOf(response), apiVersion)))
        }
        const write = (writer: Writer) => codec.writeRequest(writer, apiVersion, request)
        network.send(this.id, to, { apiKey, apiVersion, write }, onResponse, isThere)
      })
    },
  }
}
