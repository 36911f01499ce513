// The share sessions of a broker (KIP-932): one for a group and member. Each lives on the shard of the connection that
// opened it, and moves and ends with that connection. A request on another shard's connection asks all shards for it,
// which clients hardly ever need.
//
// A user who has little may exceed a limit, so that one who has reached it does not lock the others out.
//
// Owner: the shard.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CLOSING_EPOCH, OPENING_EPOCH } from '../../../base/model/protocol-values.ts'
import { COUNTER, type Counters, type TotalCounters } from '../../../base/observe/counters.ts'
import {
  keyOf,
  type Member,
  type PartitionId,
  type SessionStep,
  type ShareShards,
  type SteppedSession,
} from './contract.ts'

const EPOCH_MAX = 2 ** 31 - 1
/** The limit on the partitions of all sessions of a shard. */
const PARTITIONS_MAX = 500_000
/** Each user may have this part of a limit whatever the others have, until all exceed the limit by the second part. */
const ALLOWANCE_PART = 1 / 32
const EXCESS_PART = 1 / 8

/** A session that moves to another shard with its connection. It survives JSON. */
export interface MovedSession extends Member {
  readonly principal: string
  readonly partitions: readonly PartitionId[]
  readonly epoch: number
}

export interface SessionConnection {
  /** It is null while the connection has no share session. */
  shareSessions: {
    /** The connection has ended. */
    close(): void
    /** The connection leaves this shard. */
    takeAlong(): MovedSession[]
  } | null
}

/** A holding counts one user's sessions on this shard, and their partitions. */
interface Holding {
  readonly principal: string
  sessionCount: number
  partitionCount: number
}

interface ShareSession extends Member {
  readonly connection: SessionConnection
  readonly holding: Holding
  readonly partitions: Map<string, PartitionId>
  epoch: number
}

export interface ShareSessionsOptions {
  shardIndex: number
  shards: ShareShards
  /** The limit for the whole broker. */
  sessionsMax: number
  counters: Counters
  totals: TotalCounters
}

export class ShareSessions {
  readonly #options: ShareSessionsOptions
  readonly #byKey = new Map<string, ShareSession>()
  readonly #byConnection = new Map<SessionConnection, Set<ShareSession>>()
  /** The releases of closed sessions that some shard has yet to carry out. */
  readonly #releases = new Map<string, Promise<unknown>>()
  readonly #holdings = new Map<string, Holding>()
  #partitionCount = 0

  constructor(options: ShareSessionsOptions) {
    this.#options = options
  }

  /** Replaces the member's session, whose locks stay. */
  async open(step: SessionStep, connection: SessionConnection, principal: string): Promise<SteppedSession> {
    const { groupId, memberId } = step
    const { shards, totals, sessionsMax } = this.#options
    const dropped = this.drop(step)
    const holding = this.#holdingOf(principal)
    const session: ShareSession = {
      groupId,
      memberId,
      connection,
      holding,
      partitions: new Map(),
      epoch: OPENING_EPOCH,
    }
    this.#add(session)
    await Promise.all([
      dropped,
      ...this.#others().map((shard) => shards.call(shard, 'dropSession', { groupId, memberId })),
    ])
    if (this.#byKey.get(sessionKey(step)) !== session) return failed(ErrorCode.ShareSessionNotFound)
    // Connections are spread evenly, so this shard stands for all.
    const ownCount = (holding.sessionCount - 1) * shards.running.length + 1
    if (fits(totals.get(COUNTER.shareSessions), ownCount, sessionsMax)) return this.stepHere(step)!
    this.#remove(session)
    return failed(ErrorCode.ShareSessionLimitReached)
  }

  /** The result is no promise if the session is on this shard. After a closing step the caller calls `release`. */
  step(step: SessionStep): SteppedSession | Promise<SteppedSession> {
    const { shards } = this.#options
    return (
      this.stepHere(step) ??
      Promise.all(this.#others().map((shard) => shards.call(shard, 'stepSession', step))).then(
        (results) => results.find((result) => result !== null) ?? failed(ErrorCode.ShareSessionNotFound),
      )
    )
  }

  stepHere(step: SessionStep): SteppedSession | null {
    const session = this.#byKey.get(sessionKey(step))
    if (session === undefined) return null
    if (step.epoch === CLOSING_EPOCH) {
      this.#remove(session)
      return { error: ErrorCode.None, partitions: [] }
    }
    if (step.epoch !== session.epoch) return failed(ErrorCode.InvalidShareSessionEpoch)
    session.epoch = (session.epoch % EPOCH_MAX) + 1
    const { partitions, holding } = session
    const countBefore = partitions.size
    for (const added of step.added) partitions.set(keyOf(added), added)
    for (const forgotten of step.forgotten) partitions.delete(keyOf(forgotten))
    this.#countPartitions(holding, partitions.size - countBefore)
    if (!fits(this.#partitionCount, holding.partitionCount, PARTITIONS_MAX)) {
      this.#close(session)
      return failed(ErrorCode.ShareSessionLimitReached)
    }
    const inTurn = [...partitions.values()]
    const [first] = inTurn
    if (step.takesTurn && first !== undefined) {
      partitions.delete(keyOf(first))
      partitions.set(keyOf(first), first)
    }
    return { error: ErrorCode.None, partitions: inTurn }
  }

  /** The connection has brought the session from another shard. One that the member has opened since prevails. */
  adopt({ principal, partitions, ...moved }: MovedSession, connection: SessionConnection): void {
    if (this.#byKey.has(sessionKey(moved))) return
    const holding = this.#holdingOf(principal)
    this.#add({ ...moved, connection, holding, partitions: new Map(partitions.map((each) => [keyOf(each), each])) })
    this.#countPartitions(holding, partitions.length)
  }

  async drop(member: Member): Promise<void> {
    const session = this.#byKey.get(sessionKey(member))
    if (session !== undefined) this.#remove(session)
    await this.#releases.get(sessionKey(member))
  }

  /** Gives back the member's records on every shard, also those of partitions that its session has forgotten. */
  async release({ groupId, memberId }: Member): Promise<void> {
    const { shardIndex, shards } = this.#options
    const key = sessionKey({ groupId, memberId })
    const released = Promise.all(
      [shardIndex, ...this.#others()].map((shard) => shards.call(shard, 'release', { groupId, memberId })),
    )
    this.#releases.set(key, released)
    await released
    if (this.#releases.get(key) === released) this.#releases.delete(key)
  }

  #holdingOf(principal: string): Holding {
    return this.#holdings.get(principal) ?? { principal, sessionCount: 0, partitionCount: 0 }
  }

  #others(): number[] {
    const { shardIndex, shards } = this.#options
    return shards.running.filter((shard) => shard !== shardIndex)
  }

  #add(session: ShareSession): void {
    const { connection, holding } = session
    holding.sessionCount++
    this.#holdings.set(holding.principal, holding)
    const ofConnection = this.#byConnection.get(connection) ?? new Set()
    this.#byConnection.set(connection, ofConnection.add(session))
    connection.shareSessions = {
      close: () => {
        for (const each of ofConnection) this.#close(each)
      },
      takeAlong: () => [...ofConnection].map((each) => this.#takeAlong(each)),
    }
    this.#byKey.set(sessionKey(session), session)
    this.#options.counters.add(COUNTER.shareSessions, 1)
  }

  #takeAlong(session: ShareSession): MovedSession {
    const { groupId, memberId, epoch, partitions, holding } = session
    this.#remove(session)
    return { groupId, memberId, epoch, partitions: [...partitions.values()], principal: holding.principal }
  }

  #close(session: ShareSession): void {
    this.#remove(session)
    void this.release(session)
  }

  #remove(session: ShareSession): void {
    const { connection, partitions, holding } = session
    const ofConnection = this.#byConnection.get(connection)!
    ofConnection.delete(session)
    if (ofConnection.size === 0) {
      this.#byConnection.delete(connection)
      connection.shareSessions = null
    }
    this.#byKey.delete(sessionKey(session))
    this.#countPartitions(holding, -partitions.size)
    if (--holding.sessionCount === 0) this.#holdings.delete(holding.principal)
    this.#options.counters.add(COUNTER.shareSessions, -1)
  }

  #countPartitions(holding: Holding, added: number): void {
    this.#partitionCount += added
    holding.partitionCount += added
  }
}

function fits(total: number, own: number, limit: number): boolean {
  return total <= limit || (own <= limit * ALLOWANCE_PART && total <= limit * (1 + EXCESS_PART))
}

function sessionKey({ groupId, memberId }: Member): string {
  return `${memberId.length} ${memberId}${groupId}`
}

function failed(error: number): SteppedSession {
  return { error, partitions: [] }
}
