// A shard's reactor on the simulated network. Frames lie in the arena where the add-on would have received them, and
// sent bytes are copied at the flush. Its owner polls it, and each poll is a tick.

import { constants } from 'node:os'
import {
  CLOSED_BAD_FRAME_LENGTH,
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  CLOSED_BY_US,
  COUNTER_TICKS,
  EVENT_CLOSED,
  EVENT_SENT,
  type OnTick,
  type Reactor,
  type ReactorTables,
  SEND_ASSIGN,
  SEND_BYTES,
  SEND_CLOSE,
  SEND_EVICT,
  SEND_FILE,
  SEND_FORGET,
  SEND_LEASED,
  SEND_PAUSE,
  SEND_RESUME,
  SEND_TRUST,
  SEND_WORDS,
} from '../../../src/base/native/contract.ts'
import { Counters } from '../../../src/base/native/stand-in/counters.ts'
import { EventTable } from '../../../src/base/native/stand-in/event-table.ts'
import { FrameInput, type Intake } from '../../../src/base/native/stand-in/frame-input.ts'
import { ReceiveWindow } from '../../../src/base/native/stand-in/receive-window.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { End, Ending, Wire } from './network.ts'

const ECONNRESET = 104
const ECONNREFUSED = 111

/** The received bytes of a connection, as a stream. */
class Inbox {
  #bytes: Buffer = Buffer.alloc(0)

  get readableLength(): number {
    return this.#bytes.length
  }

  push(bytes: Buffer): void {
    this.#bytes = this.#bytes.length === 0 ? bytes : Buffer.concat([this.#bytes, bytes])
  }

  read(length: number): Uint8Array | null {
    const taken = this.#bytes.subarray(0, length)
    this.#bytes = this.#bytes.subarray(length)
    return taken
  }
}

class Connection implements End {
  readonly number: number
  readonly window: ReceiveWindow
  readonly input: FrameInput
  readonly inbox = new Inbox()
  wire: Wire | null = null
  /** Set once the other end has stopped sending. */
  ending: Ending | null = null
  /** EVENT_CLOSED has been reported. */
  isReported = false
  isPaused = false
  /** The bytes of this tick's send rows. */
  readonly output: Buffer[] = []

  constructor(number: number, intake: Intake) {
    this.number = number
    this.window = intake.window
    this.input = new FrameInput(number, intake)
  }

  onBytes(bytes: Buffer): void {
    this.inbox.push(bytes)
  }

  onEnded(reason: Ending): void {
    this.ending = reason
  }
}

export interface SimulatedReactorOptions {
  readonly tables: ReactorTables
  readonly onTick: OnTick
  readonly disk: FakeDisk
  /** Opens a connection to the node that listens there. */
  readonly connect: (address: string, port: number, end: End) => Wire
}

export class SimulatedReactor implements Reactor {
  readonly doorbell = 0
  readonly #options: SimulatedReactorOptions
  readonly #accepted: Intake
  readonly #opened: Intake
  readonly #connections: (Connection | undefined)[] = []
  /** The connections that the shard has not added yet, by file descriptor. */
  readonly #arrived = new Map<number, { wire: Wire; end: Arrival }>()
  #descriptors = 0
  #isClosed = false

  constructor(options: SimulatedReactorOptions) {
    const { tables } = options
    this.#options = options
    this.#accepted = {
      window: new ReceiveWindow(tables, tables.window),
      events: new EventTable(tables.events),
      counters: new Counters(tables.counters),
      frameBytesMax: tables.frameBytesMax,
      firstFrameBytesMax: tables.firstFrameBytesMax,
    }
    this.#opened = { ...this.#accepted, window: new ReceiveWindow(tables, tables.openedWindow) }
    this.#adoptWindows()
  }

  /** Registers a new connection. Returns its file descriptor for `add`, and the end that receives its bytes. */
  arrive(wire: Wire): { readonly descriptor: number; readonly end: End } {
    const descriptor = ++this.#descriptors
    const end = new Arrival()
    this.#arrived.set(descriptor, { wire, end })
    return { descriptor, end }
  }

  add(descriptor: number): number {
    const { wire, end } = this.#arrived.get(descriptor)!
    this.#arrived.delete(descriptor)
    const connection = this.#takeIn(this.#accepted)
    connection.wire = wire
    end.hand(connection)
    return connection.number
  }

  connect(address: string, port: number): number {
    const connection = this.#takeIn(this.#opened)
    connection.input.isTrusted = true
    connection.wire = this.#options.connect(address, port, connection)
    return connection.number
  }

  /** The simulation decides when a shard ticks. */
  wake(): void {}

  release(): number {
    return -1
  }

  peer(connection: number): string {
    return `simulated:${connection}`
  }

  poll(): void {
    if (this.#isClosed) return
    const { events, counters } = this.#accepted
    events.start()
    this.#adoptWindows()
    for (const connection of this.#connections) if (connection !== undefined) this.#receive(connection)
    counters.add(COUNTER_TICKS, 1)
    this.#options.onTick(events.finish())
  }

  flush(sendCount: number): number {
    if (this.#isClosed) return 0
    const { events } = this.#accepted
    const touched = new Set<Connection>()
    events.start()
    this.#adoptWindows()
    for (let row = 0; row < sendCount; row++) this.#carryOut(row * SEND_WORDS, touched)
    for (const connection of touched) this.#send(connection)
    for (const connection of this.#connections) if (connection?.input.isWaiting) this.#findRoom(connection)
    return events.finish()
  }

  close(): void {
    this.#isClosed = true
  }

  #takeIn(intake: Intake): Connection {
    let number = this.#connections.indexOf(undefined)
    if (number < 0) number = this.#connections.length
    const connection = new Connection(number, intake)
    this.#connections[number] = connection
    return connection
  }

  #adoptWindows(): void {
    this.#accepted.window.adopt()
    this.#opened.window.adopt()
  }

  #receive(connection: Connection): void {
    const { input, inbox, isPaused, ending } = connection
    if (connection.isReported || isPaused) return
    while (inbox.readableLength > 0) {
      const received = input.receive(inbox)
      if (received === 'bad-length') this.#shut(connection, CLOSED_BAD_FRAME_LENGTH, input.rejectedLength)
      if (received !== 'bytes') return
    }
    if (ending === 'closed') this.#end(connection)
    else if (ending !== null) this.#shut(connection, CLOSED_BY_ERROR, ending === 'refused' ? ECONNREFUSED : ECONNRESET)
  }

  #carryOut(at: number, touched: Set<Connection>): void {
    const { tables, disk } = this.#options
    const { sends, arenas, own } = tables
    const connection = this.#connections[sends[at + 1]!]!
    const offset = sends[at + 3]! >>> 0
    const length = sends[at + 4]!
    touched.add(connection)
    switch (sends[at]) {
      case SEND_BYTES:
        connection.output.push(Buffer.from(arenas[own]!.subarray(offset, offset + length)))
        break
      case SEND_LEASED:
        if (length > 0) connection.output.push(Buffer.from(arenas[sends[at + 2]!]!.subarray(offset, offset + length)))
        this.#giveBack(connection, sends[at + 7]!)
        break
      case SEND_FILE: {
        const position = length * 2 ** 32 + offset
        const file = disk.files[sends[at + 2]!]!
        const bytes = file.readNow(position, sends[at + 5]!)
        const isShort = bytes.length < sends[at + 5]!
        // A repair may read records that are not committed, and their replica may truncate them before they are sent.
        const isExcused = disk.wasTamperedWith || file.wasCutBefore(position + sends[at + 5]!)
        if (isShort && !isExcused) throw new Error('the other end was promised more than the file has')
        if (isShort) this.#shut(connection, CLOSED_BY_ERROR, constants.errno.EIO)
        else connection.output.push(Buffer.from(bytes))
        this.#giveBack(connection, sends[at + 7]!)
        break
      }
      case SEND_CLOSE:
        this.#send(connection)
        this.#shut(connection, CLOSED_BY_US, 0)
        break
      case SEND_FORGET:
        this.#send(connection)
        this.#shut(connection, CLOSED_BY_US, 0)
        this.#connections[connection.number] = undefined
        break
      case SEND_ASSIGN:
        if (connection.isReported) connection.window.release(sends[at + 2]!)
        else connection.input.moveTo(sends[at + 2]!)
        break
      case SEND_TRUST:
        connection.input.isTrusted = true
        break
      case SEND_PAUSE:
      case SEND_RESUME:
        connection.isPaused = sends[at] === SEND_PAUSE
        break
      case SEND_EVICT:
        break
      default:
        throw new RangeError('reactor: bad send row')
    }
  }

  #giveBack({ number }: Connection, token: number): void {
    if (token >= 0) this.#accepted.events.put(EVENT_SENT, number, token, 0)
  }

  #send(connection: Connection): void {
    const { wire, output } = connection
    if (output.length > 0) wire?.send(Buffer.concat(output.splice(0)))
  }

  /** Retries a frame that found no room in the arena. */
  #findRoom({ input, window }: Connection): void {
    if (input.needsAssignment) return
    const place = window.reserve(input.length)
    if (place >= 0) input.moveTo(place)
    else window.giveUpCurrent()
  }

  /** The other end sends no more, but may still read. */
  #end(connection: Connection): void {
    connection.isReported = true
    connection.input.drop()
    this.#accepted.events.put(EVENT_CLOSED, connection.number, CLOSED_BY_PEER, 0)
  }

  #shut(connection: Connection, reason: number, detail: number): void {
    connection.wire?.close()
    connection.wire = null
    if (connection.isReported) return
    connection.isReported = true
    connection.input.drop()
    this.#accepted.events.put(EVENT_CLOSED, connection.number, reason, detail)
  }
}

/** Buffers the events that arrive before the shard has added the connection. */
class Arrival implements End {
  #to: End | null = null
  readonly #kept: ((end: End) => void)[] = []

  onBytes(bytes: Buffer): void {
    this.#pass((end) => end.onBytes(bytes))
  }

  onEnded(reason: Ending): void {
    this.#pass((end) => end.onEnded(reason))
  }

  hand(end: End): void {
    this.#to = end
    for (const pass of this.#kept.splice(0)) pass(end)
  }

  #pass(event: (end: End) => void): void {
    if (this.#to === null) this.#kept.push(event)
    else event(this.#to)
  }
}
