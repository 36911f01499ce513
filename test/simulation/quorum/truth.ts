// Checks the invariants that must hold in every quorum at every moment.
import type { QuorumEffect } from '../../../src/cluster/raft/machine/quorum-border.ts'
import { isSameReplica, majorityOf, type Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { FakeNode, LogEnd, Snapshot } from './fake-node.ts'
import { TIMES } from './surroundings.ts'

/** How far back what a node applies is compared again. */
const COMPARED = 50
/** A leader that a majority does not ask any more resigns after 1.5 fetch timeouts. */
const RESIGNS_WITHIN_MS = 1.5 * TIMES.fetchTimeoutMs

export class Violation extends Error {
  override name = 'Violation'
}

export class Truth {
  readonly #nodes: readonly FakeNode[]
  readonly #check: (holds: boolean, invariant: string) => void
  /** The record that every node applies at each offset. */
  readonly committed: unknown[] = []
  /** The acknowledged proposals, which must never be lost. */
  readonly #acknowledged: { offset: number; content: string }[] = []
  readonly #proposed = new Map<string, number>()
  readonly #elected: { epoch: number; id: number; atMs: number }[] = []
  /** Where the log of a disk ended that is gone, by node: its acknowledgements still count in the leader's term. */
  readonly lostEnds = new Map<number, number>()

  constructor(nodes: readonly FakeNode[], check: (holds: boolean, invariant: string) => void) {
    this.#nodes = nodes
    this.#check = check
  }

  get elections(): number {
    return this.#elected.length
  }

  onElected({ id }: FakeNode, { epoch }: Extract<QuorumEffect, { type: 'append-leader-change' }>, atMs: number): void {
    const before = this.#elected.find((each) => each.epoch === epoch)
    this.#check(
      before === undefined,
      `epoch ${epoch} begins once: node ${before?.id} has led in it, and now ${id} does`,
    )
    this.#elected.push({ epoch, id, atMs })
  }

  onProposed(content: string, offset: number): void {
    this.#proposed.set(content, offset)
  }

  onCommitted(node: FakeNode): void {
    const { applied } = node
    const { committed } = this
    for (let offset = committed.length; offset < applied.length; offset++) committed.push(applied[offset])
    for (let offset = Math.max(0, applied.length - COMPARED); offset < applied.length; offset++) {
      if (applied[offset] !== committed[offset]) {
        this.#check(
          false,
          `node ${node.id} has what was committed at ${offset}: ${committed[offset]}, not ${applied[offset]}`,
        )
      }
    }
    // The leader's proposals are acknowledged when they are committed.
    for (const [content, offset] of this.#proposed) {
      if (offset >= applied.length) continue
      this.#proposed.delete(content)
      if (applied[offset] === content) this.#acknowledged.push({ offset, content })
    }
    if (node.machine!.role === 'leader') this.#checkSafe(node)
  }

  onSnapshotLoaded({ id }: FakeNode, { contents }: Snapshot): void {
    const { committed } = this
    const wrong = contents.findIndex((content, offset) => content !== committed[offset])
    this.#check(wrong < 0, `the snapshot that node ${id} takes has what was committed at ${wrong}`)
  }

  /** A leader that was replaced knows it soon. `lateMs`: what messages on their way may add. */
  checkLeaders(nowMs: number, lateMs: number): void {
    for (const { machine, isPaused, id, awakeSinceMs } of this.#nodes) {
      if (machine?.role !== 'leader' || isPaused) continue
      const next = this.#elected.find(({ epoch }) => epoch > machine.epoch)
      if (next === undefined) continue
      const sinceMs = nowMs - Math.max(next.atMs, awakeSinceMs)
      const what = `node ${id} resigns: it leads in epoch ${machine.epoch} for ${sinceMs.toFixed(0)} ms beside node ${next.id}`
      this.#check(sinceMs < RESIGNS_WITHIN_MS + lateMs, what)
    }
  }

  /** Every node has the whole log, and it holds all that was acknowledged. */
  checkAtRest(): void {
    for (const { id, applied } of this.#nodes) {
      this.#check(applied.length === this.committed.length, `node ${id} has caught up: ${applied.length}`)
      const lost = this.#acknowledged.find(({ offset, content }) => applied[offset] !== content)
      this.#check(lost === undefined, `node ${id} has ${lost?.content}, which was acknowledged`)
    }
  }

  /** A majority has it, and nobody can be elected who does not. */
  #checkSafe(leader: FakeNode): void {
    const to = leader.applied.length
    const { voters } = leader.machine!
    const holding = voters.filter((voter) => this.#endOf(voter) >= to).length
    this.#check(holding >= majorityOf(voters.length), `a majority has what is committed up to ${to}`)
    const epoch = leader.epochAt(to - 1)
    if (epoch < 0) return
    for (const node of this.#nodes) {
      const hasIt = node.endOffset >= to && (node.epochAt(to - 1) === epoch || node.disk.snapshot !== null)
      if (hasIt || !isElectable(node, this.#nodes)) continue
      this.#check(false, `nobody is electable without the record at ${to - 1}, which is committed: node ${node.id} is`)
    }
  }

  #endOf(voter: Voter): number {
    const node = this.#nodes[voter.id - 1]!
    return isSameReplica(node.voter, voter) ? node.syncedEnd : (this.lostEnds.get(voter.id) ?? 0)
  }
}

/** By the voters that it knows, as far as their disks are sure to have more. */
function isElectable(node: FakeNode, nodes: readonly FakeNode[]): boolean {
  const { voters, wholeLog } = node
  if (!voters.some((voter) => isSameReplica(voter, node.voter))) return false
  const granting = voters.filter((voter) => {
    const other = nodes[voter.id - 1]!
    return isSameReplica(other.voter, voter) && (other === node || !isAhead(other.syncedLog, wholeLog))
  })
  return granting.length >= majorityOf(voters.length)
}

const isAhead = (a: LogEnd, b: LogEnd) => a.epoch > b.epoch || (a.epoch === b.epoch && a.endOffset > b.endOffset)
