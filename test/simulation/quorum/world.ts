// A quorum under faults: nodes that crash and lose what they had not synced, pauses, replaced disks, and a network that
// loses, delays, repeats and separates. The same seed gives the same history.
import type { QuorumEffect } from '../../../src/cluster/raft/machine/quorum-border.ts'
import type { QuorumRequest, QuorumResponse } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import { isSameReplica, type Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { SnapshotId } from '../../../src/cluster/raft/machine/snapshot-id.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { Random } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'
import { type Climate, climateOf, type Disturbance, isQuiet } from './climate.ts'
import { FakeNode, type Snapshot } from './fake-node.ts'
import { Mail, REPEATED_MS_MAX } from './mail.ts'
import { type Surroundings, TIMES } from './surroundings.ts'
import { Truth, Violation } from './truth.ts'
import { Waking } from './waking.ts'

const HEALING_MS = 15_000
const STEPS_MAX = 400_000
const LOOK_MS = 250
/** Slow disks and messages in flight may make a node so late. */
const LATE_MS = 1500
const COMES_BACK_MS = 3000
const FRAGILE = new Set<QuorumEffect['type']>([
  'persist',
  'append-leader-change',
  'append-voters',
  'truncate',
  'load-snapshot',
])

export interface Outcome {
  elections: number
  truncations: number
  snapshotsTaken: number
  voterChanges: number
  crashes: number
  replacedDisks: number
  committed: number
  /** The hash covers everything that happened. */
  hash: number
}

export class World implements Surroundings {
  readonly climate: Climate
  readonly voters: readonly Voter[]
  readonly nodes: readonly FakeNode[]
  readonly outcome: Outcome = {
    elections: 0,
    truncations: 0,
    snapshotsTaken: 0,
    voterChanges: 0,
    crashes: 0,
    replacedDisks: 0,
    committed: 0,
    hash: 0,
  }
  readonly #seed: number
  readonly #random: Random
  readonly #agenda = new Agenda()
  readonly #mail: Mail
  readonly #truth: Truth
  readonly #isQuiet: boolean
  readonly #waking = new Waking(this.#agenda)
  readonly #snapshots = new Map<string, Snapshot>()
  #isHealed = false
  /** From then on every node hears the leader again. */
  #isWholeAtMs = 0
  #proposals = 0
  #steps = 0

  /** `special`: how this world differs from what the seed says. */
  constructor(seed: number, special: Partial<Climate> = {}) {
    this.#seed = seed
    this.#random = new Random(seed)
    for (let i = 0; i < 8; i++) this.#random.below(2)
    this.climate = { ...climateOf(this.#random), ...special }
    this.#isQuiet = isQuiet(this.climate)
    const { voterCount, observerCount } = this.climate
    const all = Array.from({ length: voterCount + observerCount }, (_, i) => ({
      id: i + 1,
      directoryId: uuid(i + 1),
      endpoints: [{ name: 'CONTROLLER', host: 'sim', port: i + 1 }],
    }))
    this.voters = all.slice(0, voterCount)
    this.nodes = all.map((voter) => new FakeNode(this, voter))
    this.#mail = new Mail(this.nodes, this.#agenda, () => this.chance(), this.climate)
    this.#truth = new Truth(this.nodes, (holds, invariant) => this.check(holds, invariant))
  }

  get nowMs(): number {
    return this.#agenda.nowMs
  }

  run(): Outcome {
    const { chaosMs } = this.climate
    for (const node of this.nodes) node.start()
    this.#plan()
    this.#playUntil(chaosMs)
    this.#heal()
    this.#rest(chaosMs + HEALING_MS)
    this.#truth.checkAtRest()
    this.outcome.elections = this.#truth.elections
    this.outcome.committed = this.#truth.committed.length
    return this.outcome
  }

  check(holds: boolean, invariant: string): void {
    if (!holds) throw new Violation(`seed ${this.#seed}, ${this.nowMs.toFixed(0)} ms: ${invariant}`)
  }

  // ---- Around the nodes

  get batchesAtOnce(): number {
    return this.climate.batchesAtOnce
  }

  chance(): number {
    return this.#random.below(1 << 20) / (1 << 20)
  }

  diskMs(): number {
    return this.#isHealed ? 1 : this.chance() * this.climate.diskMsMax
  }

  after(ms: number, action: () => void): void {
    this.#agenda.after(ms, action)
  }

  wakeAt(node: FakeNode, atMs: number): void {
    this.#waking.at(node, atMs)
  }

  send(from: FakeNode, toId: number, ticket: number, request: QuorumRequest): void {
    this.#mail.send(from, toId, ticket, request)
  }

  response(by: FakeNode, ticket: number, response: QuorumResponse): void {
    this.#mail.response(by, ticket, response)
  }

  snapshotOf({ endOffset, epoch }: SnapshotId): Snapshot {
    const snapshot = this.nodes.map(({ disk }) => disk.snapshot).find((each) => each?.id.endOffset === endOffset)
    return snapshot ?? this.#snapshots.get(`${endOffset}-${epoch}`)!
  }

  onEffect(node: FakeNode, effect: QuorumEffect): void {
    const happened = this.nowMs * 1000 + node.id * 7 + effect.type.length
    this.outcome.hash = (Math.imul(this.outcome.hash ^ happened, 0x01000193) + (happened >>> 5)) >>> 0
    if (effect.type === 'fail') this.check(false, `node ${node.id} stops: ${effect.reason}`)
    if (!this.#isHealed && FRAGILE.has(effect.type) && this.chance() < this.climate.fragility) {
      this.after(this.diskMs(), () => this.#kill(node, this.chance() * 200))
    }
    if (effect.type === 'truncate') this.outcome.truncations++
    if (effect.type === 'append-voters') this.outcome.voterChanges++
    if (effect.type !== 'append-leader-change') return
    const isDisturbed = this.#isQuiet && this.#truth.elections > 0
    this.check(!isDisturbed, `a leader that a majority hears leads on, and node ${node.id} does not take its place`)
    this.#truth.onElected(node, effect, this.nowMs)
  }

  onCommitted(node: FakeNode): void {
    this.#truth.onCommitted(node)
  }

  onSnapshotLoaded(node: FakeNode, snapshot: Snapshot): void {
    this.outcome.snapshotsTaken++
    this.#truth.onSnapshotLoaded(node, snapshot)
  }

  // ---- Faults

  #plan(): void {
    const { calmMsMax, disturbances, loss } = this.climate
    const propose = () => {
      if (this.#isHealed) return
      this.#propose()
      this.after(this.chance() * 200, propose)
    }
    const disturb = () => {
      if (this.#isHealed) return
      this.#disturb(this.#random.oneOf(disturbances))
      this.after(this.chance() * calmMsMax, disturb)
    }
    const look = () => {
      const silent = this.#mail.silentFor(TIMES.fetchWaitMsMax + LATE_MS)
      this.check(silent === null, `node ${silent?.id} responds to every request`)
      this.#truth.checkLeaders(this.nowMs, LATE_MS + (loss > 0 ? REPEATED_MS_MAX : 0))
      this.after(LOOK_MS, look)
    }
    this.after(0, propose)
    if (disturbances.length > 0) this.after(this.chance() * 2 * calmMsMax, disturb)
    this.after(LOOK_MS, look)
  }

  #propose(): void {
    for (const node of this.nodes) {
      const { machine } = node
      if (machine?.role !== 'leader' || node.isPaused) continue
      const content = `p${this.#proposals++}`
      this.#truth.onProposed(content, machine.endOffset)
      node.step({ type: 'propose', epoch: machine.epoch, recordCount: 1 + this.#random.below(3), content })
    }
  }

  #disturb(disturbance: Disturbance): void {
    const node = this.#random.oneOf(this.nodes)
    switch (disturbance) {
      case 'power-cut': {
        // One machine loses it, or all do.
        const cut = this.chance() < 0.15 ? this.nodes : [node]
        for (const each of cut) this.#kill(each, this.chance() * 4000)
        break
      }
      case 'pause':
        node.isPaused = true
        this.after(this.chance() * 5000, () => node.resume())
        break
      case 'divide': {
        const side = this.nodes.filter((each) => each === node || this.chance() < 0.3)
        this.#mail.sever(new Set(side.map(({ id }) => id)), this.chance() < 0.3, this.chance() * 8000)
        break
      }
      case 'cut-off-follower': {
        const leader = this.#leader()
        if (leader === undefined || leader === node || this.voters.length < 3 || this.nowMs < this.#isWholeAtMs) break
        const forMs = this.chance() * 5000
        // The last one must have come back: two that hear no leader may elect another.
        this.#isWholeAtMs = this.nowMs + forMs + COMES_BACK_MS
        this.#mail.sever(new Set([node.id]), this.chance() < 0.3, forMs)
        break
      }
      case 'change-voters':
        this.#changeVoters(node)
        break
      case 'replace-disk':
        if (!this.#takeBackVoter()) this.#replaceDisk(node)
        break
      case 'make-snapshot':
        this.#makeSnapshot(node)
        break
    }
  }

  #makeSnapshot(node: FakeNode): void {
    node.makeSnapshot()
    const { snapshot } = node.disk
    if (snapshot !== null) this.#snapshots.set(`${snapshot.id.endOffset}-${snapshot.id.epoch}`, snapshot)
  }

  /** An operator adds a node to the voters, or removes one. */
  #changeVoters({ voter }: FakeNode): void {
    const leader = this.#leader()
    if (leader === undefined) return
    const { voters } = leader.machine!
    const isVoter = voters.some(({ id }) => id === voter.id)
    // Two voters are no use: both must live.
    if (!isVoter || voters.length > 2) this.#askForChange(leader, isVoter ? 'remove' : 'add', voter)
  }

  /** An operator has the new replica of a node vote in place of the one that is lost. False if all is well. */
  #takeBackVoter(): boolean {
    const leader = this.#leader()
    if (leader === undefined) return true
    const { voters } = leader.machine!
    const lost = voters.find((voter) => !isSameReplica(voter, this.nodes[voter.id - 1]!.voter))
    const missing = this.voters.find(({ id }) => !voters.some((voter) => voter.id === id))
    if (lost !== undefined) this.#askForChange(leader, 'remove', lost)
    else if (missing !== undefined) this.#askForChange(leader, 'add', this.nodes[missing.id - 1]!.voter)
    return lost !== undefined || missing !== undefined
  }

  #askForChange(leader: FakeNode, change: 'add' | 'remove', voter: Voter): void {
    const request = { type: 'change-voters', change, voter, respondsAtOnce: false } as const
    leader.step({ type: 'request', ticket: -1, request })
  }

  /** Only where the others have everything, and agree on who votes: two lost disks of three lose records. */
  #replaceDisk(node: FakeNode): void {
    const end = this.#truth.committed.length
    const isWell = this.nodes.every(
      ({ machine, syncedEnd, voters }) => machine !== null && syncedEnd >= end && voters.length === this.voters.length,
    )
    if (!isWell || this.voters.length < 3 || node.id > this.voters.length) return
    this.outcome.replacedDisks++
    this.#truth.lostEnds.set(node.id, node.syncedEnd)
    node.replaceDisk({ ...node.voter, directoryId: uuid(100 * this.outcome.replacedDisks + node.id) })
    this.after(this.chance() * 1000, () => node.machine ?? node.start())
  }

  #leader(): FakeNode | undefined {
    return this.nodes.find(({ machine }) => machine?.role === 'leader')
  }

  #kill(node: FakeNode, downMs: number): void {
    if (node.machine === null || this.#isHealed) return
    this.outcome.crashes++
    node.crash()
    this.after(downMs, () => node.machine ?? node.start())
  }

  // ---- The end

  #heal(): void {
    this.#isHealed = true
    this.#mail.heal()
    for (const node of this.nodes) {
      if (node.machine === null) node.start()
      else if (node.isPaused) node.resume()
    }
  }

  /** Without faults there is one leader soon, it takes another record, and every node has it. */
  #rest(deadlineMs: number): void {
    while (!this.#isAtRest()) {
      const roles = () => this.nodes.map(({ id, machine, applied }) => `${id} ${machine!.role} ${applied.length}`)
      this.check(this.nowMs < deadlineMs, `one node leads in the end, and all have everything: ${roles()}`)
      this.#propose()
      this.#playUntil(this.nowMs + 500)
    }
  }

  #isAtRest(): boolean {
    const { length } = this.#truth.committed
    const leaders = this.nodes.filter(({ machine }) => machine!.role === 'leader')
    const [leader] = leaders
    return (
      leaders.length === 1 &&
      leader!.machine!.epoch === Math.max(...this.nodes.map(({ machine }) => machine!.epoch)) &&
      leader!.machine!.endOffset === length &&
      leader!.epochAt(length - 1) === leader!.machine!.epoch &&
      this.nodes.every(({ applied }) => applied.length === length)
    )
  }

  #playUntil(ms: number): void {
    while (this.#agenda.playNext(ms)) this.check(this.#steps++ < STEPS_MAX, 'the nodes come to rest')
  }
}
