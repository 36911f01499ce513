// A node with two log directories, between which partitions are relocated while the workload goes on, and moved by an
// operator while the node is down. This file stands in for the control thread, and calls its real steps.
import type { Clock } from '../../../src/base/lib/env.ts'
import type { PatientDisk } from '../../../src/base/lib/patient-disk.ts'
import { noChange } from '../../../src/cluster/controller/partition-change.ts'
import { handOverDisplaced, syncDisplaced } from '../../../src/server/broker/relocation/displaced-partitions.ts'
import { relocate } from '../../../src/server/broker/relocation/relocate.ts'
import { partitionPath, RelocationNotes } from '../../../src/storage/shard-storage/relocation/notes.ts'
import {
  type DisplacedPartition,
  findPartitions,
  type Homes,
  isOfTopic,
  settleRelocations,
  type WhereaboutsOptions,
} from '../../../src/storage/shard-storage/relocation/whereabouts.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { SmallNode } from '../small-node.ts'
import { Violation } from './check.ts'
import { type History, type PartitionHistory, ROOTS, type TopicHistory } from './history.ts'

/** A relocation that is not meant to be cancelled gives up after so many steps. */
const STEPS_MAX = 200
const CONTROLLER_TICKS_MAX = 20

export interface DiskCounts {
  /** Relocations that were completed, and those that were cancelled or failed. */
  relocations: number
  abandonedRelocations: number
  /** Starts that found a relocation before its switch, and after it. */
  undoneRelocations: number
  finishedRelocations: number
  /** Partitions that a start found in the other directory. */
  displacedPartitions: number
}

export function noDiskCounts(): DiskCounts {
  return {
    relocations: 0,
    abandonedRelocations: 0,
    undoneRelocations: 0,
    finishedRelocations: 0,
    displacedPartitions: 0,
  }
}

/** Moves some partition directories as an operator does with `mv`, whatever state the crash has left. */
export async function moveByHand(disk: FakeDisk, history: History, random: () => number): Promise<void> {
  for (const { name: topic, id, partitions } of history.topics) {
    for (const { partition } of partitions) {
      const paths = ROOTS.map(({ path }) => partitionPath(path, { topic, partition }))
      const [from, to] = random() % 2 === 0 ? paths : paths.toReversed()
      if ((await isOfTopic(disk, from!, id)) && !(await disk.exists(to!))) await disk.rename(from!, to!)
    }
  }
  disk.syncNames()
}

/** It lasts for one run of the node. */
export class TwoDisks {
  readonly #disk: PatientDisk
  readonly #history: History
  readonly #counts: DiskCounts
  readonly #search: WhereaboutsOptions
  #notes!: RelocationNotes
  #node: SmallNode | null = null
  displaced: readonly DisplacedPartition[] = []
  /** The relocation in progress; null if there is none. */
  running: Promise<void> | null = null
  #isSwitching = false
  #isActing = false

  constructor(disk: PatientDisk, history: History, counts: DiskCounts) {
    this.#disk = disk
    this.#history = history
    this.#counts = counts
    const homes: Homes = {
      topicIdOf: (name) => history.topics.find((topic) => topic.name === name)?.id,
      homeOf: (topicId, partition) => ROOTS[this.#find(topicId, partition)?.directory ?? -1]?.id ?? null,
      place: async (replicas) => {
        for (const { topicId, partition, directoryId } of replicas) this.#place(topicId, partition, directoryId)
      },
    }
    const each: WhereaboutsOptions['each'] = async (action) => {
      for (const [number, root] of ROOTS.entries()) await action(root, number)
    }
    this.#search = { disk, crc32c, roots: ROOTS, each, homes }
  }

  async settle(): Promise<void> {
    this.#notes = await RelocationNotes.read(this.#disk, ROOTS[0]!.path)
    for (const { isSwitched } of this.#notes.all)
      this.#counts[isSwitched ? 'finishedRelocations' : 'undoneRelocations']++
    await settleRelocations(this.#search, this.#notes)
  }

  async find(): Promise<void> {
    const { displaced, warnings } = await findPartitions(this.#search)
    if (warnings.length > 0) throw new Violation(`a partition is left twice: ${warnings[0]}`)
    for (const each of displaced) await syncDisplaced(this.#disk, each)
    this.displaced = displaced
    this.#counts.displacedPartitions += displaced.length
  }

  async handOver(node: SmallNode): Promise<void> {
    const shards = new Map(node.shards.entries())
    await node.settle(handOverDisplaced({ ...this.#search, shards }, this.displaced))
    this.#node = node
  }

  /** Appends go on during a switch, but metadata and a follower's work wait. So those take turns with it. */
  async betweenSwitches(action: () => Promise<void> | void): Promise<void> {
    while (this.#isSwitching) await this.#node!.tick()
    this.#isActing = true
    await action()
    this.#isActing = false
  }

  get isSwitching(): boolean {
    return this.#isSwitching
  }

  /** Begins to relocate the partition to the other directory, unless another one is under way. */
  begin(topic: TopicHistory, promised: PartitionHistory, random: () => number): void {
    if (this.running !== null) return
    this.running = this.#relocate(topic, promised, random).then(() => {
      this.running = null
    })
    // It is awaited later, or never if the node ends first.
    this.running.catch(() => undefined)
  }

  async #relocate(
    topic: TopicHistory,
    { partition, directory }: PartitionHistory,
    random: () => number,
  ): Promise<void> {
    const node = this.#node!
    const bytesPerSecond = [2000, 20_000, Number.POSITIVE_INFINITY][random() % 3]!
    const controllerTicks = random() % CONTROLLER_TICKS_MAX
    let stepsLeft = random() % 6 === 0 ? random() % 4 : STEPS_MAX
    const place: Homes['place'] = async (replicas) => {
      await node.clock.sleep(controllerTicks)
      await this.#search.homes.place(replicas)
    }
    const reason = await relocate(
      {
        ...this.#search,
        clock: hastyClock(node),
        isOnline: () => true,
        shards: () => new Map(node.shards.entries()),
        notes: this.#notes,
        homes: { place },
        spareBytes: 1,
        withoutMetadata: async (task) => {
          while (this.#isActing) await node.clock.sleep(1)
          this.#isSwitching = true
          return task().finally(() => {
            this.#isSwitching = false
          })
        },
      },
      {
        topic: topic.name,
        topicId: topic.id,
        partition,
        to: 1 - directory!,
        bytesPerSecond: () => bytesPerSecond,
        isCancelled: () => stepsLeft <= 0,
        onProgress: () => stepsLeft--,
        onWaiting: () => undefined,
      },
    )
    this.#counts[reason === null ? 'relocations' : 'abandonedRelocations']++
    const { hasFailed, hasBeenFull, names } = node.disk
    const mayFail = stepsLeft <= 0 || hasFailed || hasBeenFull || !this.#history.topics.includes(topic)
    if (reason !== null && !mayFail) throw new Violation(`${topic.name}-${partition} has not moved: ${reason}`)
    const left = [...names.keys()].find((path) => /-future\/|\.relocations$/.test(path))
    if (left !== undefined && !hasFailed) throw new Violation(`${left} was left behind`)
  }

  #find(topicId: string, partition: number): PartitionHistory | undefined {
    return this.#history.topics.find(({ id }) => id === topicId)?.partitions[partition]
  }

  /** Metadata is durable before any shard applies it. */
  #place(topicId: string, partition: number, directoryId: string): void {
    const promised = this.#find(topicId, partition)
    if (promised === undefined) return
    promised.directory = ROOTS.findIndex(({ id }) => id === directoryId)
    for (const shard of this.#node?.shards ?? []) {
      // The workload may be between the deletion of a topic and the shards' notice of it.
      const state = shard.routes.topicById(topicId)?.image.partitions[partition]
      if (state === undefined) continue
      const record = { ...noChange(topicId, partition), directories: state.directories.with(0, directoryId) }
      shard.applyMetadata({ offset: ++this.#history.metadataOffset, epoch: 1, records: [record] })
    }
  }
}

/** Every wait of a relocation takes one tick. */
function hastyClock({ clock }: SmallNode): Clock {
  let nowMs = 0
  const sleep = (ms: number) => {
    nowMs += 5000 + ms
    return clock.sleep(1)
  }
  return { ...clock, nowMs: () => nowMs, sleep }
}
