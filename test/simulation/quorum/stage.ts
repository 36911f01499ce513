// Plays a case step by step, as a text: each line that begins with `>` is a command, and below it stands what the nodes
// did then.
//
//   > nodes 3 observers 1        three voters, and node 4
//   > log 1: 1 1 2               node 1 has records of these epochs before it starts
//   > epoch 7                    all have seen it, and remember it
//   > start 1 2 3                all that are named; none: all
//   > impatient 2                node 2 waits less than the others for a leader
//   > wait 1500                  so many milliseconds pass
//   > write x                    every leader writes a record
//   > cut off 1                  1 hears nobody and nobody hears it, until `heal`
//   > kill 1                     what is not synced is lost
//   > add 4, remove 1            an operator asks every leader for it
//   > slow disks                 nothing is synced, until `quick disks`
//   > new disk 3                 3 is down, and has an empty disk
//   > snapshot 1                 1 has a snapshot in place of what is committed
//   > show                       how the nodes are
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import type { QuorumEffect } from '../../../src/cluster/raft/machine/quorum-border.ts'
import type { LogBatch, QuorumRequest, QuorumResponse } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { SnapshotId } from '../../../src/cluster/raft/machine/snapshot-id.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { Agenda } from '../agenda.ts'
import { FakeNode, type Snapshot } from './fake-node.ts'
import type { Surroundings } from './surroundings.ts'
import { Waking } from './waking.ts'

const MESSAGE_MS = 1
const DISK_MS = 1

interface Pending {
  readonly from: FakeNode
  readonly fromRun: number
  readonly ticket: number
  readonly type: QuorumRequest['type']
}

export class Stage implements Surroundings {
  readonly batchesAtOnce = 5
  readonly #agenda = new Agenda()
  readonly #waking = new Waking(this.#agenda)
  #voters: readonly Voter[] = []
  #nodes: FakeNode[] = []
  readonly #cutOff = new Set<number>()
  #impatient = 0
  #diskMs = DISK_MS
  readonly #asked = new Map<number, Pending>()
  #lastTicket = 0
  #lines: string[] = []

  /** Returns the script with the events below each command. Its earlier output is ignored. */
  static play(script: string): string {
    const stage = new Stage()
    const said = script.split('\n').filter((line) => !line.startsWith('  '))
    return said.flatMap((line) => (line.startsWith('> ') ? [line, ...stage.#do(line.slice(2))] : [line])).join('\n')
  }

  // ---- Commands

  #do(command: string): readonly string[] {
    this.#lines = []
    for (const part of command.split(', ')) {
      const [, verb, words] = /^(cut off|new disk|slow disks|quick disks|[a-z]+):?(.*)$/.exec(part)!
      this.#act(verb!, words!.split(' ').slice(1))
      // The command's immediate effects run too.
      this.#playFor(verb === 'wait' ? Number(words) : 10)
    }
    return this.#lines.map((line) => `  ${line}`)
  }

  #act(verb: string, words: readonly string[]): void {
    const [first = ''] = words
    const node = this.#nodeOf(first)
    switch (verb) {
      case 'nodes':
        this.#make(Number(first), Number(words[2] ?? 0))
        break
      case 'log':
        node.disk.batches = words.slice(1).map((epoch, offset) => recordOf(Number(epoch), offset))
        break
      case 'start':
        for (const each of words.length === 0 ? this.#nodes : words.map((id) => this.#nodeOf(id))) {
          each.start()
        }
        break
      case 'epoch': {
        const state = {
          leaderEpoch: Number(first),
          leaderId: NO_BROKER,
          votedId: NO_BROKER,
          votedDirectoryId: ZERO_UUID,
        }
        for (const each of this.#nodes) each.disk.state = state
        break
      }
      case 'slow disks':
        this.#diskMs = 60_000
        break
      case 'quick disks':
        this.#diskMs = DISK_MS
        break
      case 'impatient':
        this.#impatient = node.id
        break
      case 'wait':
        break
      case 'write':
        for (const each of this.#leaders()) {
          each.step({ type: 'propose', epoch: each.machine!.epoch, recordCount: 1, content: first })
        }
        break
      case 'cut off':
        for (const id of words) this.#cutOff.add(Number(id))
        break
      case 'heal':
        this.#cutOff.clear()
        break
      case 'kill':
        for (const id of words) this.#nodeOf(id).crash()
        break
      case 'add':
      case 'remove':
        for (const each of this.#leaders()) {
          const voter = verb === 'add' ? node.voter : each.voters.find(({ id }) => id === node.id)!
          const request = { type: 'change-voters', change: verb, voter, respondsAtOnce: false } as const
          each.step({ type: 'request', ticket: 0, request })
        }
        break
      case 'snapshot':
        node.makeSnapshot()
        break
      case 'new disk':
        node.replaceDisk({ ...node.voter, directoryId: uuid(100 + node.id) })
        break
      case 'show':
        for (const each of this.#nodes) this.#lines.push(stateOf(each))
        break
      default:
        throw new Error(`no command is called "${verb}"`)
    }
  }

  #nodeOf(id: string): FakeNode {
    return this.#nodes[Number.parseInt(id, 10) - 1]!
  }

  #make(voterCount: number, observerCount: number): void {
    const all = Array.from({ length: voterCount + observerCount }, (_, i) => ({
      id: i + 1,
      directoryId: uuid(i + 1),
      endpoints: [{ name: 'CONTROLLER', host: 'sim', port: i + 1 }],
    }))
    this.#voters = all.slice(0, voterCount)
    this.#nodes = all.map((voter) => new FakeNode(this, voter))
  }

  #playFor(ms: number): void {
    const untilMs = this.nowMs + ms
    while (this.#agenda.playNext(untilMs));
  }

  #leaders(): readonly FakeNode[] {
    return this.#nodes.filter(({ machine }) => machine?.role === 'leader')
  }

  // ---- Around the nodes

  get nowMs(): number {
    return this.#agenda.nowMs
  }

  get voters(): readonly Voter[] {
    return this.#voters
  }

  /** Nobody waits as long as another. */
  chance(node?: FakeNode): number {
    return node === undefined || node.id === this.#impatient ? 0 : 0.4 + node.id / 20
  }

  diskMs(): number {
    return this.#diskMs
  }

  after(ms: number, action: () => void): void {
    this.#agenda.after(ms, action)
  }

  wakeAt(node: FakeNode, atMs: number): void {
    this.#waking.at(node, atMs)
  }

  send(from: FakeNode, toId: number, ticket: number, request: QuorumRequest): void {
    const to = this.#nodes[toId - 1]!
    const { run: fromRun } = from
    this.after(MESSAGE_MS, () => {
      if (this.#isCut(from, to)) return
      if (to.machine === null) {
        if (fromRun === from.run) from.step({ type: 'response', from: toId, ticket, response: null, isDead: true })
        return
      }
      const own = ++this.#lastTicket
      this.#asked.set(own, { from, fromRun, ticket, type: request.type })
      to.step({ type: 'request', ticket: own, request })
    })
  }

  response(by: FakeNode, ticket: number, response: QuorumResponse): void {
    const pending = this.#asked.get(ticket)
    if (pending === undefined) return
    this.#asked.delete(ticket)
    this.after(MESSAGE_MS, () => {
      if (this.#isCut(by, pending.from) || pending.fromRun !== pending.from.run) return
      pending.from.step({ type: 'response', from: by.id, ticket: pending.ticket, response, isDead: false })
    })
  }

  snapshotOf({ endOffset }: SnapshotId): Snapshot {
    return this.#nodes.map(({ disk }) => disk.snapshot).find((each) => each?.id.endOffset === endOffset)!
  }

  onEffect(node: FakeNode, effect: QuorumEffect): void {
    const deed = deedOf(node, effect, this.#asked)
    if (deed !== null) this.#say(node, deed)
  }

  onCommitted(): void {}

  onSnapshotLoaded(): void {}

  check(holds: boolean, invariant: string): void {
    if (!holds) throw new Error(invariant)
  }

  #isCut(a: FakeNode, b: FakeNode): boolean {
    return this.#cutOff.has(a.id) || this.#cutOff.has(b.id)
  }

  #say({ id }: FakeNode, deed: string): void {
    this.#lines.push(`${id} ${deed}`)
  }
}

/** The same epoch and offset: the same record. */
function recordOf(epoch: number, offset: number): LogBatch {
  return { epoch, baseOffset: offset, endOffset: offset + 1, voters: null, content: `${epoch}/${offset}` }
}

/** Null if it is of no interest: fetches, and what every node does at every step. */
function deedOf(node: FakeNode, effect: QuorumEffect, pending: ReadonlyMap<number, Pending>): string | null {
  switch (effect.type) {
    case 'persist': {
      const { leaderEpoch, votedId, leaderId } = effect.state
      return leaderId >= 0 || votedId < 0 ? null : `votes for ${votedId} in epoch ${leaderEpoch}`
    }
    case 'send': {
      const { request, to } = effect
      if (request.type !== 'vote' || !request.isPreVote) return null
      return `asks ${to.id} if it would be elected: its log ends at ${request.endOffset} in epoch ${request.lastEpoch}`
    }
    case 'response': {
      const { response, ticket } = effect
      if (response.type === 'change-voters')
        return response.error === 0 ? 'says that it is done' : `refuses: ${response.message}`
      if (response.type !== 'vote' || response.isGranted) return null
      return `says no to ${pending.get(ticket)!.from.id}`
    }
    case 'append-leader-change':
      return `leads in epoch ${effect.epoch}`
    case 'append-voters':
      return `writes that the voters are ${effect.voters.map(({ id }) => id).join(' ')}`
    case 'append':
      return `writes ${effect.batch.baseOffset} of epoch ${effect.batch.epoch}`
    case 'truncate':
      return `cuts its log at ${effect.to}`
    case 'load-snapshot':
      return `takes the snapshot of everything before ${effect.id.endOffset}`
    case 'commit':
      return `knows that ${effect.to} records are committed`
    case 'leader':
      return effect.leaderId === node.id || effect.leaderId < 0
        ? null
        : `follows ${effect.leaderId} in epoch ${effect.epoch}`
    case 'fail':
      return `fails: ${effect.reason}`
    default:
      return null
  }
}

function stateOf({ id, machine, disk, applied, voters }: FakeNode): string {
  const epochs = disk.batches.flatMap(({ epoch, baseOffset, endOffset }) => Array(endOffset - baseOffset).fill(epoch))
  const before = disk.snapshot === null ? '' : `snapshot of ${disk.snapshot.id.endOffset}, `
  const role = machine === null ? 'is down' : `${machine.role}, epoch ${machine.epoch}`
  return `${id} ${role}: ${before}log ${epochs.join(' ')}, ${applied.length} committed, voters ${voters.map((voter) => voter.id).join(' ')}`
}
