// A shard's loop: frames come in, the shard works, responses go out. The reactor calls `#tick` with the events that
// have arrived, and every tick ends with a flush.
//
// Thread: the shard's worker. It sleeps only after it has announced that and checked its rings once more
// (base/ring/sleep.ts).

import { LIMITS } from '../../base/config/limits.ts'
import type { Clock } from '../../base/lib/env.ts'
import { errnoOf } from '../../base/lib/errno.ts'
import { List, removeFirst } from '../../base/lib/list.ts'
import type { Arena, ArenaView } from '../../base/memory/arena.ts'
import { Pieces } from '../../base/memory/pieces.ts'
import { NO_DAMAGE } from '../../base/model/damage.ts'
import { FRAME_SIZE_BYTES } from '../../base/model/protocol-values.ts'
import {
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  COUNTER_WORDS,
  EVENT_CLOSED,
  EVENT_FRAME,
  EVENT_IDLE,
  EVENT_NEED,
  EVENT_SENT,
  EVENT_WORDS,
  type Native,
  type Reactor,
  WAIT_NONE,
  WAIT_UNCHANGED,
} from '../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { ErrorCounts } from '../../base/observe/error-counts.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { responseHeaderVersion } from '../../base/wire/generated/apis.ts'
import { ResponseHeader, writeResponseHeader } from '../../base/wire/request-header.ts'
import type { Sessions } from '../../cluster/security/sessions.ts'
import type { Call } from '../api/call.ts'
import { brokerApis } from '../api/table.ts'
import type { ShardState } from '../shard/reports/shard-state.ts'
import type { Shard } from '../shard/shard.ts'
import { BrokerConnections, type LinkSecurity } from './broker-connections.ts'
import { logClosed } from './closed-reason.ts'
import type { Connection } from './connection.ts'
import type { ConnectionLimits } from './connection-limits.ts'
import { ConnectionMoves } from './connection-moves.ts'
import { Connections } from './connections.ts'
import { Leases } from './leases.ts'
import { LongFrames } from './long-frames.ts'
import { ALL_SENT_TOKEN, NoMemoryError, Output } from './output.ts'
import { publishReactorCounters } from './reactor-counters.ts'
import { ReceiveWindow } from './receive-window.ts'
import type { Requests } from './requests.ts'
import { Throttles } from './throttles.ts'

/** A timer of the stand-in may fire this much early. */
const TIMER_SLACK_MS = 2
/** A deferred frame up to this size is copied out of its block. */
const SHORT_FRAME_BYTES_MAX = 16 << 10
/** How often allocation is retried while memory is short. */
const SHORT_RETRY_MS = 5
const EVICT_RETRY_MS = 100
/** The longest delay of the reactor's timer. For a longer one it is set again. */
const REACTOR_TIMER_MS_MAX = 2 ** 31 - 1

export interface FrameLoopOptions {
  shardIndex: number
  /** By listener number. */
  listenerNames: readonly string[]
  native: Native
  arena: Arena
  arenas: readonly ArenaView[]
  clock: Clock
  counters: Counters
  errors: ErrorCounts
  limits: ConnectionLimits
  /** Whether the sends of a tick may go by io_uring. */
  isRingWanted?: boolean
  /** See `ReactorTables`. */
  ownsThread?: boolean
  /** The client id and the request timeout of this shard's requests to other brokers. */
  clientId: string
  requestTimeoutMs: number
  log: LimitedLog
  /** Without them, every listener and every connection to another broker is plaintext. */
  sessions?: Sessions
  linkSecurity?: LinkSecurity
  /** Returns a shard's number of connections. Absent if there is only one shard. */
  openCountOf?: (shard: number) => number
  /** A connection has ended, and no longer counts towards its address's limit. */
  onEnded: (addressSlot: number) => void
  /** A tick has thrown. That is a broken invariant, which ends the process. */
  onFatal: (error: Error) => void
}

export class FrameLoop {
  readonly connections: Connections
  /** The connections to other brokers. */
  readonly links: BrokerConnections
  readonly #options: FrameLoopOptions
  readonly #reactor: Reactor
  readonly #events: Int32Array
  readonly #counters = new Int32Array(COUNTER_WORDS)
  readonly #window: ReceiveWindow
  readonly #output: Output
  readonly #header = new ResponseHeader()
  readonly #leases = new Leases()
  readonly #longFrames: LongFrames
  /** The memory in which short deferred frames wait. */
  readonly #shortFrames: Pieces
  /** Null where there is no other shard. */
  readonly #moves: ConnectionMoves | null
  /** The memory that the requests in flight take, over all connections. */
  requestBytes = 0
  /** Connections whose deferred frames may start, or that may be read again. */
  readonly #unblocked = new List<Connection>()
  /** Responses that did not fit before the flush, in order. */
  readonly #backlog: { connection: Connection; call: Call }[] = []
  #isTicking = false
  #isStopping = false
  #onSettled: (() => void) | null = null
  #shard: Shard | null = null
  #requests: Requests | null = null
  #throttles!: Throttles
  #armedMs = Number.POSITIVE_INFINITY
  /** Frames wait for memory. */
  #isShort = false
  #relieveAtMs = 0
  #evictAtMs = 0

  constructor(options: FrameLoopOptions) {
    this.#options = options
    const { arena, arenas, counters, native, shardIndex, limits, log, openCountOf, onEnded } = options
    this.#events = new Int32Array(LIMITS.reactorEventRowsMax * EVENT_WORDS)
    this.#window = new ReceiveWindow(arena)
    this.#output = new Output(arena, arenas, options.errors, LIMITS.reactorSendRowsMax, LIMITS.shardConnectionsMax)
    this.#window.refill()
    this.#shortFrames = new Pieces(arena)
    this.#longFrames = new LongFrames({
      arena,
      log,
      assign: ({ number }, offset) => this.#output.assign(number, offset),
      close: (connection) => this.connections.close(connection),
    })
    this.links = new BrokerConnections({
      clientId: options.clientId,
      requestTimeoutMs: options.requestTimeoutMs,
      arena,
      output: this.#output,
      resolveName: options.native.resolveName,
      clock: options.clock,
      log,
      security: options.linkSecurity ?? { tls: null, login: null },
      wake: () => this.wake(),
    })
    const tables = {
      arenas: arenas.map(({ bytes }) => bytes),
      own: shardIndex,
      blockHolders: arena.holders,
      blockBytes: arena.blockBytes,
      window: this.#window.words,
      openedWindow: this.links.window.words,
      events: this.#events,
      sends: this.#output.sends,
      counters: this.#counters,
      frameBytesMax: limits.frameBytesMax,
      outputBytesMax: limits.outputBytesMax,
      outputBytesHigh: limits.outputBytesHigh,
      heldOutputBytesMax: limits.heldOutputBytesMax,
      connectionsMax: LIMITS.shardConnectionsMax,
      firstFrameBytesMax: limits.firstFrameBytesMax,
      firstFrameMs: limits.firstFrameMs,
      progressMs: limits.progressMs,
      idleMs: limits.idleMs,
      isRingWanted: options.isRingWanted === true,
      ownsThread: options.ownsThread === true,
    }
    this.#reactor = native.createReactor(tables, (eventCount) => this.#tick(eventCount))
    this.links.attach(this.#reactor)
    this.connections = new Connections({
      shardIndex,
      clock: options.clock,
      loop: this,
      listenerNames: options.listenerNames,
      native,
      sessions: options.sessions ?? null,
      reactor: this.#reactor,
      output: this.#output,
      counters,
      log,
      hurriesAll: limits.hurriesAll,
      mayMove: openCountOf !== undefined,
      onShareSession: (...moved) => this.#shard!.shareGroups.get().shares.sessions.adopt(...moved),
      onEnded,
    })
    const release = (connection: Connection) => (this.#isStopping ? -1 : this.connections.release(connection))
    this.#moves = openCountOf === undefined ? null : new ConnectionMoves({ shardIndex, openCountOf, release })
  }

  get doorbell(): number {
    return this.#reactor.doorbell
  }

  /** Schedules a tick, also while one is running. */
  wake(): void {
    this.#reactor.wake()
  }

  attach(shard: Shard, requests: Requests): void {
    this.#shard = shard
    this.#requests = requests
    this.#output.uuids = shard.core.topicIds
    const { clock, counters } = this.#options
    const onUnmuted = (connection: Connection) => this.#unblocked.push(connection)
    this.#throttles = new Throttles({
      quotas: requests.quotas,
      clock,
      counters,
      onMuted: (each) => this.#pause(each),
      onUnmuted,
    })
  }

  /** The remote address and port, for a log line. */
  peerOf({ number }: Connection): string {
    return this.#reactor.peer(number)
  }

  /** Deals the connections to these shards, which need not include this one. */
  shareConnections(shards: readonly number[]): void {
    this.#moves?.sendAway(this.connections.share(shards))
    this.wake()
  }

  /** Stops taking requests from clients. Responses in flight are still sent. */
  closeConnections(): void {
    this.#isStopping = true
  }

  /** Resolves when the shard has finished the work in flight. */
  whenIdle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onSettled = resolve
      this.wake()
    })
  }

  close(): void {
    this.links.close()
    this.#reactor.close()
  }

  /** This tick's reading of the clock; outside of a tick a fresh one. */
  nowMicros(): number {
    const { tick } = this.#shard!.core
    if (!this.#isTicking) tick.read(this.#options.clock.nowMs())
    return tick.micros
  }

  /** The gauges for metrics: open connections by listener, requests in flight, and held memory. */
  state(): ShardState {
    const arenaHeldBytes = this.#options.arena.heldBytes()
    const reports = this.#shard?.reports
    return {
      ...this.connections.counts(),
      arenaHeldBytes,
      groupHeldBytes: reports?.groupHeldBytes ?? 0,
      isRetentionHeld: reports?.isRetentionHeld ?? false,
      heldForGroups: reports?.heldForGroups ?? { bytes: 0, usedShareMax: 0 },
      isDiskFull: reports?.isDiskFull ?? false,
      hasLogs: reports?.hasLogs ?? false,
      cleaning: reports?.cleaning ?? { dirtyBytes: 0, dirtyRatioMax: 0, idleMs: 0, logsSetAside: 0 },
      damage: reports?.damage() ?? NO_DAMAGE,
      queueNotices: reports?.queueNotices ?? [],
      rejectedMarkers: reports?.rejectedMarkers ?? [],
      heldPartitions: reports?.heldPartitions ?? [],
    }
  }

  /** Encodes the response of a call whose turn has come, or ends the call without one. */
  respond(connection: Connection, call: Call): void {
    if (connection.exclusive === call) connection.exclusive = null
    // A call that becomes ready outside a tick needs one to send its response.
    if (!this.#isTicking) this.wake()
    if (call.mustClose) this.connections.close(connection)
    if (call.isSilent || call.mustClose || connection.isClosing) this.#end(connection, call)
    else if (this.#backlog.length > 0 || !this.#output.hasRoom) this.#backlog.push({ connection, call })
    else this.#encode(connection, call)
    this.#onProgress(connection)
  }

  /** A call of a closed connection has ended. */
  onCallGone(connection: Connection): void {
    this.connections.forgetIfIdle(connection)
  }

  #tick(eventCount: number): void {
    const shard = this.#shard
    this.#isTicking = true
    try {
      if (shard === null) {
        this.#flush()
        return
      }
      const { shardIndex, clock } = this.#options
      shard.core.sleep.awake(shardIndex)
      const nowMs = clock.nowMs()
      shard.beginTick(nowMs)
      this.#throttles.beginTick(nowMs)
      this.#handleEvents(eventCount)
      // A timer that was due has fired, or is about to. It is armed again if its deadline still applies.
      if (this.#armedMs <= nowMs + TIMER_SLACK_MS) this.#armedMs = Number.NaN
      // This comes before the work, which carries out the calls that it starts. Frames that this tick unblocks wait for
      // the next.
      this.#serveUnblocked()
      const isLinkServed = this.links.run(nowMs)
      shard.work()
      // Small frames proceed even if a long one has no blocks yet: those may take long to become free, or never.
      const isServed = this.#longFrames.serve(nowMs)
      this.#isShort = !this.#window.refill() || !isServed || !isLinkServed
      if (this.#isShort) this.#relieve(shard, nowMs)
      publishReactorCounters(this.#counters, shard.counters)
      if (this.#options.log.hasLeftOut) this.#options.log.logLeftOut(nowMs)
      this.#flush()
      this.#throttles.endTick(nowMs)
      if (this.#moves?.hasDue) this.#moves.carryOut(shard)
      if (this.#onSettled !== null && shard.isQuiet) this.#onSettled()
      shard.core.sleep.fallAsleep(shardIndex)
      if (shard.hasMore || this.#unblocked.count > 0) {
        shard.core.sleep.awake(shardIndex)
        this.wake()
      }
      shard.endTick()
    } catch (error) {
      this.#options.onFatal(error as Error)
    } finally {
      this.#isTicking = false
    }
  }

  #handleEvents(count: number): void {
    const events = this.#events
    const { clock } = this.#options
    for (let i = 0, at = 0; i < count; i++, at += EVENT_WORDS) {
      const number = events[at + 1]!
      if (this.links.onEvent(events[at]!, number, events[at + 2]!, events[at + 3]!)) continue
      switch (events[at]) {
        case EVENT_FRAME:
          this.#onFrame(this.connections.at(number), events[at + 2]!, events[at + 3]!)
          break
        case EVENT_SENT:
          if (events[at + 2] === ALL_SENT_TOKEN) this.connections.forget(this.connections.at(number))
          else this.#onSent(events[at + 2]!)
          break
        case EVENT_CLOSED:
          this.#shard!.alert()
          this.#onClosed(this.connections.at(number), events[at + 2]!, events[at + 3]!)
          break
        case EVENT_NEED:
          this.#longFrames.enqueue(this.connections.at(number), events[at + 2]!, events[at + 3]!, clock.nowMs())
          break
        case EVENT_IDLE:
          this.#onIdle(this.connections.at(number))
          break
      }
    }
  }

  #onFrame(connection: Connection, offset: number, length: number): void {
    this.#options.counters.add(COUNTER.frames, 1)
    connection.requests++
    connection.receivedBytes += length
    if (connection.deferred.length > 0 || !this.#mayBegin(connection, offset)) {
      connection.deferred.push(this.#setAside(offset, length), length, this.nowMicros())
      this.#pause(connection)
      connection.onDeferred()
      return
    }
    this.#begin(connection, offset, length, this.nowMicros())
  }

  #pause(connection: Connection): void {
    if (connection.isPaused || connection.isClosed || connection.isEnding) return
    connection.isPaused = true
    this.#output.pause(connection.number)
  }

  /** Copies a short deferred frame out of its receive block, which it would otherwise keep from being reused. */
  #setAside(offset: number, length: number): number {
    if (length > SHORT_FRAME_BYTES_MAX) return offset
    const { arena } = this.#options
    const place = this.#shortFrames.put(arena.bytes.subarray(offset, offset + length))
    if (place < 0) return offset
    arena.release(arena.blockOf(offset))
    return place
  }

  /**
   * Responses leave in order, so a request that needs the connection to itself loses nothing by waiting for earlier
   * ones.
   */
  #mayBegin({ exclusive, inFlight, inFlightBytes, isMuted, isTrusted }: Connection, offset: number): boolean {
    const { requestsMax, requestBytesMax } = this.#options.limits
    if (isMuted) return false
    if (inFlight === 0) return true
    if (exclusive !== null || !isTrusted || inFlight >= requestsMax || inFlightBytes >= requestBytesMax) return false
    return brokerApis.hot.has(this.#options.arena.view.getInt16(offset))
  }

  #begin(connection: Connection, offset: number, length: number, arrivedAt: number): void {
    const { arena } = this.#options
    connection.arrivedAt = arrivedAt
    const isWanted = !connection.isClosed && !connection.isClosing && !this.#isStopping
    if (isWanted) {
      const requests = this.#requests!
      const startedMs = this.#throttles.isActive ? this.#options.clock.nowMs() : -1
      if (!requests.begin(connection, offset, length, this.#hasRequestRoom())) this.connections.close(connection)
      else if (!connection.isTrusted && connection.login === null) this.connections.trust(connection)
      if (startedMs >= 0 && requests.charged !== null)
        this.#throttles.onBegun(connection, requests.charged, requests.apiKey, startedMs)
    }
    arena.release(arena.blockOf(offset))
  }

  #hasRequestRoom(): boolean {
    return this.requestBytes < this.#options.limits.shardRequestBytesMax
  }

  /** Starts the deferred frames that may run now. */
  #serveUnblocked(): void {
    for (let i = 0; i < this.#unblocked.count; i++) {
      const connection = this.#unblocked.at(i)
      const { deferred } = connection
      let next = 0
      while (next < deferred.length && this.#mayBegin(connection, deferred[next]!)) {
        this.#begin(connection, deferred[next]!, deferred[next + 1]!, deferred[next + 2]!)
        next += 3
      }
      removeFirst(deferred, next)
      if (deferred.length > 0) connection.onDeferred()
      this.connections.forgetIfIdle(connection)
      const { requestsMax, requestBytesMax } = this.#options.limits
      const isLight = connection.inFlight <= requestsMax / 2 && connection.inFlightBytes <= requestBytesMax / 2
      const isCalm = deferred.length === 0 && isLight && !connection.isMuted
      if (connection.isPaused && isCalm && !connection.isClosed && !connection.isEnding) {
        connection.isPaused = false
        this.#output.resume(connection.number)
      }
    }
    this.#unblocked.clear()
  }

  /** The connection has been idle for connections.max.idle.ms. It is closed unless a response is due. */
  #onIdle(connection: Connection): void {
    if (connection.inFlight > 0 || connection.deferred.length > 0 || connection.isClosed) return
    const { peer } = connection
    this.#options.log.write('debug', () => ({ peer }), 'idle for connections.max.idle.ms: the connection is closed')
    this.connections.close(connection)
  }

  #relieve(shard: Shard, nowMs: number): void {
    if (nowMs < this.#relieveAtMs) return
    this.#relieveAtMs = nowMs + SHORT_RETRY_MS
    shard.relieveMemory()
    shard.core.channels.publish()
    if (nowMs >= this.#evictAtMs) {
      this.connections.hurry(this.nowMicros() - LIMITS.slowReaderMs * 1000)
      // A muted connection may hold memory for its next requests. Their use is charged, so its next pause is longer.
      this.#throttles.unmuteDue(Number.POSITIVE_INFINITY)
    }
    this.evictSlowReaders(nowMs)
  }

  /**
   * Memory is short, on this shard or on one whose records it sends. A client that holds some and does not read loses
   * its connection, and may reconnect and retry.
   */
  evictSlowReaders(nowMs: number): void {
    if (nowMs < this.#evictAtMs) return
    this.#evictAtMs = nowMs + EVICT_RETRY_MS
    const { slowReaderMs } = LIMITS
    this.#leases.forEachOlder(nowMs - slowReaderMs, LIMITS.evictionsMax, ({ number }) =>
      this.#output.evict(number, slowReaderMs),
    )
  }

  #encode(connection: Connection, call: Call): void {
    const output = this.#output
    const firstRow = output.rowCount
    const token = call.lendsRecords ? this.#leases.issue() : -1
    try {
      output.begin(connection.number, call.apiKey)
      this.#header.correlationId = call.correlationId
      if (call.hasHeader) writeResponseHeader(output, responseHeaderVersion(call.apiKey, call.apiVersion), this.#header)
      call.encode(output)
      const isLent = output.finish(token)
      connection.sentBytes += output.frameBytes
      if (!call.isReplication) this.#options.counters.add(COUNTER.clientSentBytes, FRAME_SIZE_BYTES + output.frameBytes)
      if (this.#throttles.isActive && !call.isExempt) this.#throttles.muteIfOver(connection, call.caller!, call.apiKey)
      if (isLent) {
        this.#leases.lend(token, call, connection, this.#shard!.core.nowMs())
        return
      }
    } catch (error) {
      if (!(error instanceof NoMemoryError)) throw error
      const { apiKey } = call
      const message = `${error.message}: the connection is closed`
      this.#options.log.write('warn', () => ({ apiKey, peer: connection.peer }), message)
      output.abandon(firstRow)
      this.connections.close(connection)
    }
    if (token >= 0) this.#leases.end(token)
    this.#end(connection, call)
  }

  #onSent(token: number): void {
    const call = this.#leases.callOf(token)
    const connection = this.#leases.connectionOf(token)
    this.#leases.end(token)
    this.#end(connection, call)
    this.#onProgress(connection)
  }

  /** A call has left the connection, so the frames behind it may proceed. */
  #onProgress(connection: Connection): void {
    if (connection.deferred.length > 0) this.#unblocked.push(connection)
    else if (connection.isClosed || connection.isEnding) this.connections.forgetIfIdle(connection)
    else if (connection.isPaused) this.#unblocked.push(connection)
  }

  #end(connection: Connection, call: Call): void {
    connection.leave(call.costBytes)
    const { apiKey, arrivedAt, begunAt, readyAt } = call
    this.#shard!.core.histograms.observeRequest(apiKey, arrivedAt, begunAt, readyAt, this.nowMicros())
    connection.home.onServed(call.shard, call.costBytes)
    call.finish(true)
    if (connection.login !== null) this.connections.followLogin(connection)
    this.#moves?.onResponse(connection)
  }

  #onClosed(connection: Connection, reason: number, detail: number): void {
    const { log, limits } = this.#options
    logClosed(log, connection, reason, detail, limits.frameBytesMax)
    const isFileUnreadable = reason === CLOSED_BY_ERROR && detail === errnoOf('EIO')
    if (isFileUnreadable) this.#shard!.core.holds.onSendFailed(this.#options.clock.wallMs())
    this.#throttles.forget(connection)
    // A client may close its side after its last requests. Only calls that wait for more records are cancelled.
    if (reason === CLOSED_BY_PEER) {
      connection.isEnding = true
      connection.cancelWaiting()
      if (connection.deferred.length > 0) this.#unblocked.push(connection)
    } else {
      const { arena } = this.#options
      for (let i = 0; i < connection.deferred.length; i += 3) arena.release(arena.blockOf(connection.deferred[i]!))
      connection.deferred.length = 0
      connection.drop()
    }
    this.connections.forgetIfIdle(connection)
  }

  /** Sends the queued output. Events of the flush itself are handled at once, and may queue a little more. */
  #flush(): void {
    let waitMs = this.#waitMs()
    do {
      const count = this.#reactor.flush(this.#output.rowCount, waitMs)
      this.#output.clear()
      waitMs = WAIT_UNCHANGED
      this.#handleEvents(count)
      this.#serveBacklog()
    } while (this.#output.rowCount > 0)
  }

  #serveBacklog(): void {
    let served = 0
    for (; served < this.#backlog.length && this.#output.hasRoom; served++) {
      const { connection, call } = this.#backlog[served]!
      if (connection.isClosed || connection.isClosing) this.#end(connection, call)
      else this.#encode(connection, call)
      this.#onProgress(connection)
    }
    removeFirst(this.#backlog, served)
  }

  #waitMs(): number {
    let deadlineMs = this.#shard?.nextDeadlineMs() ?? Number.POSITIVE_INFINITY
    deadlineMs = Math.min(deadlineMs, this.links.nextDeadlineMs())
    if (this.#shard !== null) deadlineMs = Math.min(deadlineMs, this.#throttles.nextDeadlineMs())
    // Other threads release their holds silently, so the loop polls while memory is short.
    if (this.#isShort) deadlineMs = Math.min(deadlineMs, this.#relieveAtMs)
    if (deadlineMs === this.#armedMs) return WAIT_UNCHANGED
    this.#armedMs = deadlineMs
    if (deadlineMs === Number.POSITIVE_INFINITY) return WAIT_NONE
    const waitMs = Math.max(0, Math.ceil(deadlineMs - this.#options.clock.nowMs()))
    if (waitMs <= REACTOR_TIMER_MS_MAX) return waitMs
    this.#armedMs = Number.NaN
    return REACTOR_TIMER_MS_MAX
  }
}
