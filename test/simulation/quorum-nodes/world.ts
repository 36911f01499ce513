// A quorum of whole nodes under faults: the driver, the log, the snapshots and the wire format that run in production,
// on disks that forget what was not synced, with a clock and a network of the simulation's own. The same seed gives the
// same history.
//
// `../quorum` plays the machine alone, and far more histories of it.

import { basename } from 'node:path'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { MetadataBatch } from '../../../src/cluster/metadata/image.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import { metadataDirectory } from '../../../src/cluster/raft/store/metadata-log.ts'
import { MetadataDecoder } from '../../../src/cluster/raft/store/record-codec.ts'
import { readLatestSnapshot } from '../../../src/cluster/raft/store/snapshot.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { seededRandom } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'
import { SimulatedNetwork } from './network.ts'
import { DIRECTORY, SimulatedNode } from './node.ts'

const CHAOS_MS = 8000
const HEALING_MS = 20_000

export class Violation extends Error {
  override name = 'Violation'
}

export interface Outcome {
  elections: number
  snapshotsTaken: number
  /** Quorums whose voters the settings named at first, and then the log. */
  votersNamed: number
  powerCuts: number
  kills: number
  acknowledged: number
  committed: number
  /** The hash covers all that was committed, and when. */
  hash: number
}

interface Committed {
  readonly offset: number
  readonly text: string
}

export class World {
  readonly agenda = new Agenda()
  readonly random: () => number
  readonly voters: readonly Voter[]
  readonly nodes: readonly SimulatedNode[]
  readonly network: SimulatedNetwork
  /** The voters are named by records from the start, not by settings. */
  readonly isDynamic: boolean
  readonly snapshotLogBytes: number
  isHealed = false
  readonly outcome: Outcome = {
    elections: 0,
    snapshotsTaken: 0,
    votersNamed: 0,
    powerCuts: 0,
    kills: 0,
    acknowledged: 0,
    committed: 0,
    hash: 0,
  }
  readonly #seed: number
  readonly #history: Committed[] = []
  readonly #leaders = new Map<number, number>()
  readonly #acknowledged = new Set<string>()
  #topics = 0
  #violation: Error | null = null
  readonly #diskMs: number

  constructor(seed: number) {
    this.#seed = seed
    this.random = seededRandom(seed)
    for (let i = 0; i < 4; i++) this.random()
    const count = this.oneOf([1, 3, 3, 3, 5])
    const others = this.oneOf([0, 0, 1])
    const all = Array.from({ length: count + others }, (_, i) => ({
      id: i + 1,
      directoryId: uuid(i + 1),
      endpoints: [{ name: 'CONTROLLER', host: 'simulated', port: i + 1 }],
    }))
    this.voters = all.slice(0, count)
    this.isDynamic = this.chance() < 0.5
    this.snapshotLogBytes = this.oneOf([600, 3000, 1 << 20])
    this.#diskMs = this.oneOf([0.2, 5, 60])
    this.network = new SimulatedNetwork(this, this.oneOf([0, 0, 0.02, 0.1]), this.oneOf([1, 10, 150]))
    this.nodes = all.map((voter) => new SimulatedNode(this, voter))
  }

  chance(): number {
    return this.random() / 2 ** 32
  }

  oneOf<Item>(items: readonly Item[]): Item {
    return items[this.random() % items.length]!
  }

  diskMs(): number {
    return this.isHealed ? 0.1 : this.chance() * this.#diskMs
  }

  check(holds: boolean, invariant: string): void {
    if (!holds) this.fail(new Error(invariant))
  }

  /** Ends the history: something happened that must not. */
  fail(error: Error): void {
    const where = `seed ${this.#seed}, ${this.agenda.nowMs.toFixed(0)} ms`
    this.#violation ??= new Violation(`${where}: ${error.message}`, { cause: error })
  }

  async run(): Promise<Outcome> {
    try {
      for (const node of this.nodes) await node.format()
      for (const node of this.nodes) node.start()
      this.#plan()
      await this.#playUntil(CHAOS_MS)
      this.isHealed = true
      this.network.heal()
      for (const node of this.nodes) node.heal()
      await this.#rest()
      for (const node of this.nodes) await this.#checkDisk(node)
      if (this.#violation !== null) throw this.#violation
    } finally {
      for (const node of this.nodes) node.end()
    }
    this.outcome.acknowledged = this.#acknowledged.size
    this.outcome.committed = this.#history.length
    return this.outcome
  }

  // ---- Reports of nodes

  /** Returns the place in the history behind the batch. */
  onCommitted(node: SimulatedNode, place: number, batch: MetadataBatch): number {
    const text = `${batch.epoch} ${namesIn(batch).join()}`
    const { offset } = batch
    if (place === this.#history.length) {
      this.check(offset > (this.#history.at(-1)?.offset ?? -1), `offset ${offset} comes after the one before`)
      this.#history.push({ offset, text })
      this.outcome.hash = (Math.imul(this.outcome.hash ^ (offset + batch.epoch), 0x01000193) + this.agenda.nowMs) >>> 0
    } else {
      const known = this.#history[place]!
      const isSame = known.offset === offset && known.text === text
      this.check(isSame, `node ${node.id} has "${text}" at ${offset}, where "${known.text}" is committed`)
    }
    return place + 1
  }

  onSnapshot(node: SimulatedNode, batch: MetadataBatch): number {
    const place = this.#history.findIndex(({ offset }) => offset === batch.offset)
    this.check(place >= 0, `the snapshot of node ${node.id} ends at ${batch.offset}, where a committed batch ends`)
    const names = this.#history.slice(0, place + 1).flatMap(({ text }) => namesOf(text))
    this.check(
      namesIn(batch).sort().join() === names.sort().join(),
      `the snapshot of node ${node.id} has all that is committed before ${batch.offset}, and nothing else`,
    )
    return place + 1
  }

  onLeads(node: SimulatedNode, epoch: number): void {
    this.outcome.elections++
    const known = this.#leaders.get(epoch) ?? node.id
    this.check(known === node.id, `nodes ${known} and ${node.id} lead in epoch ${epoch}`)
    this.#leaders.set(epoch, node.id)
  }

  // ---- Faults

  #plan(): void {
    const { agenda } = this
    const propose = () => {
      if (this.isHealed) return
      for (const node of this.nodes) this.#propose(node)
      agenda.after(this.chance() * 60, propose)
    }
    const disturb = () => {
      if (this.isHealed) return
      this.#disturb(this.oneOf(this.nodes))
      agenda.after(this.chance() * 900, disturb)
    }
    agenda.after(0, propose)
    agenda.after(this.chance() * 2000, disturb)
  }

  #propose(node: SimulatedNode): void {
    const names = Array.from({ length: 1 + (this.random() % 3) }, () => `t${this.#topics++}`)
    node.append(names)?.then(
      () => {
        for (const name of names) this.#acknowledged.add(name)
      },
      () => undefined,
    )
  }

  #disturb(node: SimulatedNode): void {
    switch (this.random() % 8) {
      case 0:
      case 1: {
        // The power cut hits one machine, or the whole room.
        const cut = this.chance() < 0.2 ? this.nodes : [node]
        for (const each of cut) each.crash('power-cut', this.chance() * 2000)
        break
      }
      case 2:
        node.crash('kill', this.chance() * 2000)
        break
      case 3:
        node.restart()
        break
      case 4:
        node.pause(this.chance() * 3000)
        break
      case 5:
      case 6:
        this.network.divide(node, this.chance() * 3000)
        break
      default:
        this.#changeVoters()
    }
  }

  #changeVoters(): void {
    const leader = this.nodes.find(({ leads }) => leads)
    if (leader === undefined) return
    if (leader.driver!.kraftVersion === 0) {
      leader.driver!.nameVoters(false).then(
        ({ error }) => {
          if (error === ErrorCode.None) this.outcome.votersNamed++
        },
        () => undefined,
      )
      return
    }
    const { voters } = leader.driver!.describe()
    // A node without the role of a controller never votes.
    const { voter } = this.oneOf(this.isDynamic ? this.nodes : this.nodes.slice(0, this.voters.length))
    const change = voters.some(({ id }) => id === voter.id) ? 'remove' : 'add'
    // Two voters are no use: both must live.
    if (change === 'remove' && voters.length <= 2) return
    leader.driver!.handle({ type: 'change-voters', change, voter, respondsAtOnce: false }).catch(() => undefined)
  }

  async #playNext(ms: number): Promise<boolean> {
    if (!this.agenda.playNext(ms)) return false
    // All promises that can go on do so.
    await new Promise(setImmediate)
    for (const node of this.nodes) this.#checkLogStart(node)
    return true
  }

  async #playUntil(ms: number): Promise<void> {
    while (await this.#playNext(ms)) if (this.#violation !== null) throw this.#violation
  }

  /** Without faults a leader is found, takes another record, and every node has it. */
  async #rest(): Promise<void> {
    const deadlineMs = CHAOS_MS + HEALING_MS
    await this.#playUntil(CHAOS_MS + 5000)
    let isPending = false
    const isAtRest = () =>
      isPending && this.nodes.every(({ place }) => place === this.#history.length) && this.#lastIsThere()
    while (!isAtRest()) {
      const leader = this.nodes.find(({ leads }) => leads)
      if (!isPending && leader !== undefined) {
        isPending = true
        leader.append(['last'])?.then(
          () => this.#acknowledged.add('last'),
          () => {
            isPending = false
          },
        )
        // A quorum of one needs no time for it.
        await new Promise(setImmediate)
      }
      if (await this.#playNext(deadlineMs)) {
        if (this.#violation !== null) throw this.#violation
        continue
      }
      const states = this.nodes.map(({ id, place, leads }) => `${id}: ${place}${leads ? ' leads' : ''}`)
      this.fail(new Error(`the nodes come to rest: ${states.join(', ')} of ${this.#history.length}`))
      throw this.#violation
    }
    const kept = new Set(this.#history.flatMap(({ text }) => namesOf(text)))
    for (const name of this.#acknowledged) this.check(kept.has(name), `${name}, which was acknowledged, is there`)
  }

  #lastIsThere(): boolean {
    return this.#acknowledged.has('last')
  }

  /** A segment's name begins with its first offset, and a snapshot's with its end offset. */
  #checkLogStart({ id, disk }: SimulatedNode): void {
    const paths = [...disk.names.keys()]
    const offsetsOf = (suffix: string) =>
      paths.filter((path) => path.endsWith(suffix)).map((path) => Number.parseInt(basename(path), 10))
    const starts = offsetsOf('.log')
    // A fetched snapshot gets its final name only after it has replaced the log.
    const covered = Math.max(0, ...offsetsOf('.checkpoint'), ...offsetsOf('.checkpoint.taking'))
    const isCovered = starts.length === 0 || Math.min(...starts) <= covered
    this.check(isCovered, `node ${id} has a snapshot of all that comes before its log`)
  }

  /** No file had two writers at once, and the snapshot that a start would begin with is whole. */
  async #checkDisk({ id, disk }: SimulatedNode): Promise<void> {
    const decoder = new MetadataDecoder()
    try {
      if (disk.conflict !== null) throw disk.conflict
      await readLatestSnapshot(disk, metadataDirectory(DIRECTORY), SimulatedNode.crc32c, decoder)
    } catch (error) {
      this.fail(new Error(`node ${id}: ${(error as Error).message}`))
    }
  }
}

function namesIn({ records }: MetadataBatch): string[] {
  return records.flatMap((record) => (record.type === 'TopicRecord' ? [record.name] : []))
}

function namesOf(text: string): string[] {
  const names = text.slice(text.indexOf(' ') + 1)
  return names === '' ? [] : names.split(',')
}
