// The last rebalances of a group: what caused each, how long it took, and whom it waited for. They are in memory only,
// so a new coordinator starts without them.
//
// A rebalance begins with the first cause in a settled group, and ends when every member has the partitions that it
// should have.
import type { RebalanceCause } from '../../../base/model/rebalance-causes.ts'
import type { Rebalance, RebalanceMember } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import { type CoordinatorMemory, textBytes, VALUE_BYTES } from '../memory.ts'
import type { Turn } from '../turn.ts'
import type { GroupMachineOptions } from './contract.ts'

export interface Cause {
  readonly kind: RebalanceCause
  readonly member: RebalanceMember | null
  /** A sentence for operators. It may quote a client. */
  readonly reason: string
}

/** A duration or a count that the coordinator cannot know. */
export const UNKNOWN = -1
const ENTRIES_MAX = 32
/** Clients choose these texts. */
const CHARACTERS_MAX = 255

/** A rebalance in progress. The group's kind fills in what it learns. */
export interface OpenRebalance extends Omit<Rebalance, 'epoch' | 'durationMs'> {
  readonly startMs: number
}

export class RebalanceHistory {
  readonly #memory: CoordinatorMemory
  #entries: readonly Rebalance[] = []
  #open: OpenRebalance | null = null

  constructor(memory: CoordinatorMemory) {
    this.#memory = memory
  }

  get open(): OpenRebalance | null {
    return this.#open
  }

  /** Begins a rebalance, or counts a further cause of the one in progress. */
  onCause({ kind, member, reason }: Cause, { nowMs, wallMs }: { nowMs: number; wallMs: number }): void {
    if (this.#open !== null) this.#open.laterCauses++
    this.#open ??= {
      cause: kind,
      reason: short(reason),
      member,
      laterCauses: 0,
      startTimestamp: wallMs,
      startMs: nowMs,
      movedPartitions: 0,
      longestUnownedMs: 0,
      slowestMember: null,
    }
  }

  /** Ends the rebalance in progress and returns it. Returns null if there is none. */
  end(epoch: number, nowMs: number): Rebalance | null {
    if (this.#open === null) return null
    const { startMs, ...known } = this.#open
    const entry = { ...known, epoch, durationMs: Math.round(nowMs - startMs) }
    this.#open = null
    // The history gives way to members and offsets.
    const room = this.#memory.hasRoomFor(rebalanceBytes(entry)) ? ENTRIES_MAX : Math.max(1, this.#entries.length)
    const all = [...this.#entries, entry]
    for (const dropped of all.splice(0, all.length - room)) this.#memory.add(-rebalanceBytes(dropped))
    this.#memory.add(rebalanceBytes(entry))
    this.#entries = all
    return entry
  }

  /** Returns the rebalances, oldest first. One in progress is the last, with an unknown epoch. */
  all(nowMs: number): Rebalance[] {
    if (this.#open === null) return [...this.#entries]
    const { startMs, ...known } = this.#open
    return [...this.#entries, { ...known, epoch: UNKNOWN, durationMs: Math.round(nowMs - startMs) }]
  }
}

interface Historical {
  readonly id: string
  readonly epoch: number
  readonly home: { readonly history: RebalanceHistory }
}

/** Keeps the histories of a machine's groups, and reports each rebalance when it begins and when it ends. */
export class Historian {
  readonly #turn: Turn
  readonly #options: Pick<GroupMachineOptions, 'log' | 'onRebalanced'>

  constructor(turn: Turn, options: Pick<GroupMachineOptions, 'log' | 'onRebalanced'>) {
    this.#turn = turn
    this.#options = options
  }

  onCause(group: Historical, cause: Cause): void {
    const { id, home } = group
    const { member, reason } = cause
    const who =
      member === null
        ? ''
        : `member ${member.memberId} (client ${member.clientId}, host ${member.clientHost.slice(1)}): `
    this.#options.log?.(`group ${id} rebalances: ${who}${short(reason)}`)
    if (home.history.open !== null && hasStalled(cause, home.history.open)) {
      home.history.open.slowestMember = member
      this.onSettled(group)
    }
    home.history.onCause(cause, this.#turn)
  }

  onSettled({ id, home, epoch }: Historical): void {
    const rebalance = home.history.end(epoch, this.#turn.nowMs)
    if (rebalance === null) return
    this.#options.log?.(`group ${id} has rebalanced in ${rebalance.durationMs} ms, and has epoch ${epoch}`)
    this.#options.onRebalanced?.(id, rebalance)
  }
}

/**
 * A member that stalls a rebalance ends it, and gets an entry of its own, or its name would be lost among the later
 * causes. Members that crash together share one entry.
 */
function hasStalled({ kind }: Cause, open: OpenRebalance): boolean {
  return kind === 'max-poll-interval' || (kind === 'session-timeout' && open.cause !== 'session-timeout')
}

export function rebalanceMember(
  id: string,
  { instanceId, clientId, clientHost }: Omit<RebalanceMember, 'memberId'>,
): RebalanceMember {
  return { memberId: short(id), instanceId: instanceId && short(instanceId), clientId: short(clientId), clientHost }
}

function short(text: string): string {
  return text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}…` : text
}

export function rebalanceBytes({ reason, member, slowestMember }: Rebalance): number {
  const texts = [member, slowestMember].flatMap((each) => (each === null ? [] : Object.values(each)))
  return texts.reduce((sum, text) => sum + textBytes(text), 2 * VALUE_BYTES + textBytes(reason))
}
