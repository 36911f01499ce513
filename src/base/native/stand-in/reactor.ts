// The stand-in's Reactor: node:net sockets in the thread of the shard, ticks gathered with setImmediate.
//
// It differs from the add-on in that "descriptors" are the acceptor's numbers, wake.ts replaces the doorbell, and Node
// receives into its own buffers, from which bytes are copied to where the add-on would have received them. A socket
// that may not be read fills Node's buffer once, then TCP's. Its end is seen only when it is read again.

import { connect, isIP, type Socket } from 'node:net'
import { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from '../../lib/timers.ts'
import {
  ADD_OUTBOUND,
  ADD_TLS,
  ADD_TRUSTED,
  ADD_UNHURRIED,
  CLOSED_BAD_FRAME_LENGTH,
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  CLOSED_BY_US,
  CLOSED_EVICTED,
  CLOSED_NO_REQUEST,
  CLOSED_OUTPUT_OVERFLOW,
  CLOSED_SLOW_FRAME,
  CLOSED_SLOW_READER,
  COUNTER_TICKS,
  EVENT_CLOSED,
  EVENT_IDLE,
  EVENT_SENT,
  type OnTick,
  type Reactor,
  type ReactorTables,
  SEND_ASSIGN,
  SEND_BYTES,
  SEND_CLOSE,
  SEND_EVICT,
  SEND_EXPECT_TOKEN,
  SEND_FILE,
  SEND_FORGET,
  SEND_LEASED,
  SEND_PAUSE,
  SEND_RESUME,
  SEND_TRUST,
  SEND_WORDS,
  WAIT_NONE,
} from '../contract.ts'
import { plainAddress, takeAccepted } from './acceptor.ts'
import { Counters } from './counters.ts'
import { EventTable } from './event-table.ts'
import { FrameInput, type Intake } from './frame-input.ts'
import { ReceiveWindow } from './receive-window.ts'
import { isEncrypted, SocketOutput } from './socket-output.ts'
import { systemError } from './system-error.ts'
import { judge, SWEEP_MS, Watched } from './timeouts.ts'
import { onWake } from './wake.ts'

interface Connection {
  readonly number: number
  readonly socket: Socket
  readonly window: ReceiveWindow
  readonly input: FrameInput
  readonly output: SocketOutput
  readonly watched: Watched
  readonly peer: string
  /** Whether EVENT_CLOSED was reported. */
  isReported: boolean
  isPaused: boolean
  hasEnded: boolean
  isHigh: boolean
}

function trust({ watched, input }: Connection): void {
  watched.isTrusted = true
  input.isTrusted = true
}

export class StandInReactor implements Reactor {
  readonly doorbell = -1
  readonly #tables: ReactorTables
  readonly #onTick: OnTick
  /** Accepted and outbound connections each have their own window, and share the rest. */
  readonly #accepted: Intake
  readonly #opened: Intake
  readonly #windows: readonly ReceiveWindow[]
  readonly #connections: (Connection | undefined)[] = []
  readonly #freeNumbers: number[] = []
  readonly #ready = new Set<Connection>()
  readonly #waiting = new Set<Connection>()
  readonly #stopListening: () => void
  readonly #sweeping = setInterval(() => this.#sweep(), SWEEP_MS).unref()
  #sweeps = 0
  #deadline: NodeJS.Timeout | undefined
  #scheduled: NodeJS.Immediate | undefined
  #isDue = false
  #isClosed = false

  constructor(tables: ReactorTables, onTick: OnTick) {
    this.#tables = tables
    this.#onTick = onTick
    const accepted = {
      window: new ReceiveWindow(tables, tables.window),
      events: new EventTable(tables.events),
      counters: new Counters(tables.counters),
      frameBytesMax: tables.frameBytesMax,
      firstFrameBytesMax: tables.firstFrameBytesMax,
    }
    this.#accepted = accepted
    this.#opened = { ...accepted, window: new ReceiveWindow(tables, tables.openedWindow) }
    this.#windows = [accepted.window, this.#opened.window]
    this.#adoptWindows()
    this.#stopListening = onWake(() => this.#schedule(true))
  }

  wake(): void {
    this.#schedule(true)
  }

  add(descriptor: number, flags = 0): number {
    const socket = takeAccepted(descriptor)
    if (!socket || socket.destroyed || this.#isClosed || this.#isFull) {
      socket?.destroy()
      throw systemError('add', socket && this.#isFull ? 'ENOBUFS' : 'EBADF')
    }
    if (flags & ADD_TLS && !isEncrypted(socket)) {
      socket.destroy()
      throw systemError('add', 'EPROTO')
    }
    const intake = flags & ADD_OUTBOUND ? this.#opened : this.#accepted
    const connection = this.#takeIn(socket, intake, `${plainAddress(socket.remoteAddress ?? '')}:${socket.remotePort}`)
    if (flags & ADD_TRUSTED) trust(connection)
    if (flags & ADD_UNHURRIED) connection.watched.isTrusted = true
    // The handshake has read the socket already, so its end may have come.
    if (connection.hasEnded) this.#becomeReady(connection)
    return connection.number
  }

  connect(address: string, port: number): number {
    const family = isIP(address)
    if (family === 0 || !(port > 0 && port <= 65535)) throw systemError('connect', 'EINVAL')
    if (this.#isClosed || this.#isFull) throw systemError('connect', this.#isClosed ? 'EBADF' : 'ENOBUFS')
    const socket = connect({ host: address, port, noDelay: true, allowHalfOpen: true }).unref()
    const connection = this.#takeIn(socket, this.#opened, `${family === 6 ? `[${address}]` : address}:${port}`)
    trust(connection)
    return connection.number
  }

  get #isFull(): boolean {
    return this.#freeNumbers.length === 0 && this.#connections.length >= this.#tables.connectionsMax
  }

  #takeIn(socket: Socket, intake: Intake, peer: string): Connection {
    const number = this.#freeNumbers.pop() ?? this.#connections.length
    const connection: Connection = {
      number,
      socket,
      window: intake.window,
      input: new FrameInput(number, intake),
      output: new SocketOutput(socket, intake.counters, {
        onSent: (token) => {
          connection.watched.onSent(this.#nowMs)
          this.#report(EVENT_SENT, number, token, 0)
        },
        onEmpty: () => this.#drained(connection),
        onError: (errno) => this.#shut(connection, CLOSED_BY_ERROR, errno),
      }),
      watched: new Watched(this.#nowMs),
      peer,
      isReported: false,
      isPaused: false,
      hasEnded: socket.readableEnded,
      isHigh: false,
    }
    this.#connections[number] = connection
    socket.on('readable', () => this.#becomeReady(connection))
    socket.on('end', () => {
      connection.hasEnded = true
      this.#becomeReady(connection)
    })
    socket.on('error', (error: NodeJS.ErrnoException) => this.#shut(connection, CLOSED_BY_ERROR, -(error.errno ?? 0)))
    return connection
  }

  release(): number {
    return -1
  }

  peer(connection: number): string {
    return this.#connections[connection]?.peer ?? ''
  }

  flush(sendCount: number, waitMs: number): number {
    if (this.#isClosed) return 0
    const { events } = this.#accepted
    const touched = new Set<Connection>()
    events.start()
    this.#adoptWindows()
    for (let row = 0; row < sendCount; row++) this.#carryOut(row * SEND_WORDS, touched)
    for (const connection of touched) this.#afterSends(connection)
    this.#boundOutput()
    this.#resumeReceiving()
    this.#setDeadline(waitMs)
    if (this.#wereWindowsUsedUp() || events.holdsBack) this.#schedule(true)
    this.#scheduleIfReady()
    return events.finish()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#stopListening()
    clearInterval(this.#sweeping)
    clearTimeout(this.#deadline)
    clearImmediate(this.#scheduled)
    for (const connection of this.#connections) {
      connection?.input.drop()
      connection?.output.drop()
      connection?.socket.destroy()
    }
    this.#adoptWindows()
    for (const window of this.#windows) window.giveUpAll()
  }

  // --- The poll.

  #schedule(isDue: boolean): void {
    this.#isDue ||= isDue
    if (!this.#isClosed) this.#scheduled ??= setImmediate(() => this.#poll())
  }

  #scheduleIfReady(): void {
    for (const connection of this.#ready) {
      if (!this.#wantsInput(connection)) continue
      this.#schedule(false)
      return
    }
  }

  #poll(): void {
    const { events, counters } = this.#accepted
    this.#scheduled = undefined
    events.start()
    this.#adoptWindows()
    for (const connection of [...this.#ready]) {
      if (this.#wantsInput(connection)) this.#receive(connection)
    }
    const rows = events.finish()
    if (rows === 0 && !this.#wereWindowsUsedUp() && !this.#isDue) {
      this.#scheduleIfReady()
      return
    }
    this.#isDue = false
    counters.add(COUNTER_TICKS, 1)
    this.#onTick(rows)
  }

  #adoptWindows(): void {
    for (const window of this.#windows) window.adopt()
  }

  #wereWindowsUsedUp(): boolean {
    let wereUsedUp = false
    for (const window of this.#windows) if (window.wasUsedUp()) wereUsedUp = true
    return wereUsedUp
  }

  #wantsInput(connection: Connection): boolean {
    const isWanted = !connection.isReported && !connection.isPaused && !connection.isHigh
    return isWanted && (connection.input.hasRoom || connection.hasEnded)
  }

  #becomeReady(connection: Connection): void {
    this.#ready.add(connection)
    if (this.#wantsInput(connection)) this.#schedule(false)
  }

  #receive(connection: Connection): void {
    const { socket, input } = connection
    if (connection.hasEnded && socket.readableLength === 0) {
      this.#endInput(connection, CLOSED_BY_PEER, 0)
      return
    }
    const received = input.receive(socket)
    // A client that only sends and never reads counts as idle.
    const isActive = connection.output.isEmpty && (received === 'bytes' || received === 'waiting')
    if (isActive) connection.watched.activeMs = this.#nowMs
    // Requests more input, and the end, which the stream reports only when it is read empty.
    if (socket.readableLength === 0 && !connection.hasEnded) {
      this.#ready.delete(connection)
      socket.read(0)
    }
    if (received === 'bad-length') this.#shut(connection, CLOSED_BAD_FRAME_LENGTH, input.rejectedLength)
    if (received === 'waiting' && !input.needsAssignment) this.#waiting.add(connection)
    // Only a tick brings a spare block, and nothing else may cause one.
    if (received === 'waiting') this.#isDue = true
  }

  // --- The flush.

  #carryOut(at: number, touched: Set<Connection>): void {
    const { sends, arenas, own } = this.#tables
    const connection = this.#connections[sends[at + 1]!]
    if (!connection) throw new RangeError('reactor: bad send row')
    const kind = sends[at]!
    const offset = sends[at + 3]! >>> 0
    const length = sends[at + 4]!
    switch (kind) {
      case SEND_BYTES:
      case SEND_LEASED: {
        const arena = arenas[kind === SEND_BYTES ? own : sends[at + 2]!]
        if (!arena || length < 0 || offset + length > arena.length) throw new RangeError('reactor: bad send row')
        const bytes = Buffer.from(arena.buffer, arena.byteOffset + offset, length)
        if (kind === SEND_BYTES) connection.output.pushBytes(bytes)
        else connection.output.pushLeased(bytes, sends[at + 7]!)
        break
      }
      case SEND_FILE: {
        const position = sends[at + 4]! * 2 ** 32 + offset
        if (position < 0 || sends[at + 5]! < 0) throw new RangeError('reactor: bad send row')
        connection.output.pushFile(sends[at + 2]!, position, sends[at + 5]!, sends[at + 7]!)
        break
      }
      case SEND_CLOSE:
        this.#afterSends(connection)
        this.#shut(connection, CLOSED_BY_US, 0)
        break
      case SEND_FORGET:
        if (!connection.isReported) throw new RangeError('reactor: bad send row')
        this.#afterSends(connection)
        this.#shut(connection, CLOSED_BY_US, 0)
        this.#connections[connection.number] = undefined
        this.#freeNumbers.push(connection.number)
        return
      case SEND_ASSIGN:
        this.#assign(connection, sends[at + 2]!)
        break
      case SEND_TRUST:
        trust(connection)
        break
      case SEND_EXPECT_TOKEN:
        connection.input.expectsToken = true
        break
      case SEND_EVICT:
        // Time advances in whole sweeps here, so the exact time of the last send is unknown.
        if (!connection.output.isEmpty && this.#nowMs > connection.watched.sentMs + sends[at + 2]!)
          this.#shut(connection, CLOSED_EVICTED, 0)
        return
      case SEND_PAUSE:
      case SEND_RESUME:
        connection.isPaused = kind === SEND_PAUSE
        break
      default:
        throw new RangeError('reactor: bad send row')
    }
    touched.add(connection)
  }

  #afterSends(connection: Connection): void {
    const { output, socket } = connection
    if (!socket.writable) output.drop()
    else output.send()
    const { copiedBytes } = output
    if (copiedBytes > this.#tables.outputBytesMax) this.#shut(connection, CLOSED_OUTPUT_OVERFLOW, 0)
    else if (copiedBytes > this.#tables.outputBytesHigh) connection.isHigh = true
  }

  #boundOutput(): void {
    for (;;) {
      let held = 0
      let greatest: Connection | undefined
      for (const connection of this.#connections) {
        if (connection === undefined) continue
        held += connection.output.copiedBytes
        if (connection.output.copiedBytes > (greatest?.output.copiedBytes ?? 0)) greatest = connection
      }
      if (held <= this.#tables.heldOutputBytesMax) return
      this.#shut(greatest!, CLOSED_OUTPUT_OVERFLOW, 0)
    }
  }

  #resumeReceiving(): void {
    const givenUp = new Set<ReceiveWindow>()
    for (const connection of this.#waiting) {
      const { window } = connection
      const place = connection.input.isWaiting ? window.reserve(connection.input.length) : -1
      if (place < 0 && connection.input.isWaiting) {
        if (!givenUp.has(window)) window.giveUpCurrent()
        givenUp.add(window)
        continue
      }
      this.#waiting.delete(connection)
      if (place >= 0) connection.input.moveTo(place)
    }
  }

  #assign(connection: Connection, offset: number): void {
    const { input, window } = connection
    const isRun = offset >= 0 && offset % window.blockBytes === 0 && offset < window.arena.length
    if (connection.isReported && isRun) {
      window.release(offset)
      return
    }
    if (!isRun || !input.needsAssignment || input.length > window.arena.length - offset) {
      throw new RangeError('reactor: bad send row')
    }
    input.moveTo(offset)
  }

  #setDeadline(waitMs: number): void {
    if (waitMs < WAIT_NONE) return
    clearTimeout(this.#deadline)
    if (waitMs !== WAIT_NONE) this.#deadline = setTimeout(() => this.#schedule(true), waitMs).unref()
  }

  // --- Time.

  get #nowMs(): number {
    return this.#sweeps * SWEEP_MS
  }

  #sweep(): void {
    this.#sweeps++
    const isShort = this.#waiting.size > 0 || !this.#accepted.window.isOpen
    for (const connection of this.#connections) if (connection !== undefined) this.#judge(connection, isShort)
  }

  #judge(connection: Connection, isShort: boolean): void {
    const { watched, input, output, number } = connection
    // Input that waits in the socket's buffer is not the client's delay.
    const isRead = this.#wantsInput(connection) && !this.#ready.has(connection)
    switch (judge(watched, input, this.#tables, { nowMs: this.#nowMs, isRead, isShort })) {
      case 'ok':
        break
      case 'no-request':
        this.#shut(connection, CLOSED_NO_REQUEST, 0)
        break
      case 'slow-frame':
        this.#shut(connection, CLOSED_SLOW_FRAME, 0)
        break
      case 'idle':
        if (!output.isEmpty) this.#shut(connection, CLOSED_SLOW_READER, 0)
        else if (!connection.isReported) this.#report(EVENT_IDLE, number, 0, 0)
    }
  }

  // --- Connections.

  #report(kind: number, connection: number, first: number, second: number): void {
    this.#accepted.events.put(kind, connection, first, second)
    if (this.#accepted.events.holdsBack) this.#schedule(false)
  }

  #drained(connection: Connection): void {
    connection.watched.onSent(this.#nowMs)
    connection.isHigh = false
    this.#scheduleIfReady()
  }

  /** Ends the input: no more frames come. */
  #endInput(connection: Connection, reason: number, errno: number): void {
    connection.input.drop()
    this.#ready.delete(connection)
    this.#waiting.delete(connection)
    if (!connection.isReported) this.#report(EVENT_CLOSED, connection.number, reason, errno)
    connection.isReported = true
  }

  /** Ends both input and output. */
  #shut(connection: Connection, reason: number, errno: number): void {
    if (this.#connections[connection.number] !== connection) return
    connection.output.close(reason === CLOSED_BY_US)
    this.#endInput(connection, reason, errno)
  }
}
