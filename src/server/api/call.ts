// One request in flight on a connection, from its decoded form to its encoded response.
//
// Owner: the connection's shard. Responses leave in request order: a call reports that it is ready, and encodes when
// its turn comes. Produce and Fetch calls are pooled and carry their own state; nothing here is a promise.

import type { Caller } from '../../base/model/caller.ts'
import type { ConnectionUse } from '../../base/model/connection-use.ts'
import type { Writer } from '../../base/wire/writer.ts'

/** Values of `Call.shard`: the call has no partition yet, or has partitions on several shards. */
export const NO_SHARD = -1
const SEVERAL_SHARDS = -2

/** The connection, as a call uses it. */
export interface CallOwner {
  /** This is unique among the node's open connections, except after very many others. */
  readonly id: number
  readonly use: ConnectionUse
  /** The number of requests without a response. */
  readonly inFlight?: number
  /** The name and the version that the client has given, or empty. */
  readonly clientSoftware?: string
  /** This shard holds state that the next requests need, so the connection must not move to another shard. */
  pin(): void
  /**
   * The connection has a new follower's session. `close` is called when the connection ends, leaves the shard, or gets
   * another one.
   */
  ownSession(close: () => void): void
  /** The call can be encoded now. Called exactly once for each call. */
  onReady(call: Call): void
}

export abstract class Call {
  apiKey = 0
  apiVersion = 0
  correlationId = 0
  /** Readings of the shard's TickClock: when the frame arrived, when the call began, and when it was ready. */
  arrivedAt = 0
  begunAt = 0
  readyAt = 0
  owner: CallOwner | null = null
  /** Set from the start to the end of the request. */
  caller: Caller | null = null
  isReady = false
  /** No response is sent (acks=0). */
  isSilent = false
  /** The connection is closed instead of getting a response. */
  mustClose = false
  /** The request comes from another node, or is part of a login, so no quota applies. */
  isExempt = false
  /** Another broker fetches records for its replica. */
  isReplication = false
  /** The shard that owns all partitions of a Produce, a Fetch or a share call; negative if there is no such shard. */
  shard = NO_SHARD
  /** The memory that the call takes while in flight: its frame, its decoded request and itself. */
  costBytes = 0
  /** The frame's share of `costBytes`. */
  frameBytes = 0
  /** The memory retained from earlier requests: see call-pool.ts. */
  keptBytes = 0
  /** The next call of the connection. */
  next: Call | null = null
  /** The response may refer to records in memory or in files, which are held until they have been sent. */
  readonly lendsRecords: boolean = false

  /** It is false for a SASL token after SaslHandshake version 0. */
  hasHeader = true

  /** Writes the response body. */
  abstract encode(writer: Writer): void

  /**
   * The response has been encoded, or never will be. The call releases what it holds, at once or when its bytes have
   * been sent.
   */
  abstract finish(isSent: boolean): void

  /**
   * The connection takes no more responses. Returns true if the call may leave the connection's queue now: it was only
   * waiting, and cleans up after itself.
   */
  cancel(): boolean {
    return false
  }

  /**
   * Memory is short and requests are queued behind this call, so it should stop waiting. Returns false if it cannot.
   */
  hurry(): boolean {
    return true
  }

  /** A later request of the connection is waiting for this call to end. */
  onRequestBehind(): void {}

  /** Notes that `shard` owns one of the call's partitions. */
  protected visits(shard: number): void {
    if (this.shard === NO_SHARD) this.shard = shard
    else if (this.shard !== shard) this.shard = SEVERAL_SHARDS
  }

  protected ready(): void {
    this.isReady = true
    this.owner!.onReady(this)
  }

  protected clearCall(): void {
    this.owner = null
    this.caller = null
    this.next = null
    this.isReady = false
    this.isSilent = false
    this.mustClose = false
    this.isExempt = false
    this.isReplication = false
    this.shard = NO_SHARD
  }
}
