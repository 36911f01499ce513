// One connection's input: native/net/frame_input.h in TypeScript. A socket's buffered bytes are copied to where the
// add-on would have received them, so that frames, holds and events come out the same.
import { assert } from '../../lib/assert.ts'
import {
  COUNTER_MOVED_INPUT_BYTES,
  COUNTER_RECEIVE_CALLS,
  COUNTER_RECEIVED_BYTES,
  EVENT_FRAME,
  EVENT_NEED,
} from '../contract.ts'
import type { Counters } from './counters.ts'
import type { EventTable } from './event-table.ts'
import type { ReceiveWindow } from './receive-window.ts'

const prefixBytes = 4
const frameBytesMin = 8
const receiveBytesMax = 256 * 1024
const stashBytesMax = 4096
const eventRowsMin = 64

/** The state that the connections of one reactor share. */
export interface Intake {
  window: ReceiveWindow
  events: EventTable
  counters: Counters
  frameBytesMax: number
  firstFrameBytesMax: number
}

/** A socket's buffered input. */
export interface ByteSource {
  readonly readableLength: number
  read(length: number): Uint8Array | null
}

export type Received = 'bytes' | 'nothing' | 'no-rows' | 'no-window' | 'waiting' | 'bad-length'

/** An unfinished frame that has a place in the arena, or waits for one. */
interface Unfinished {
  place: number
  length: number
  filled: number
  isWaiting: boolean
  /** Whether EVENT_NEED was reported for it. */
  isNeedReported: boolean
}

export class FrameInput {
  readonly #connection: number
  readonly #intake: Intake
  #stash = new Uint8Array(0)
  #frame: Unfinished | undefined
  /** The number of complete frames, which tells one partial frame from the next. */
  frames = 0
  /** Set after 'bad-length'. */
  rejectedLength = 0
  /** Whether frames may have the full length. */
  isTrusted = false
  /** Whether the next frame is a SASL token, which may be shorter than any request. */
  expectsToken = false

  constructor(connection: number, intake: Intake) {
    this.#connection = connection
    this.#intake = intake
  }

  get isWaiting(): boolean {
    return this.#frame?.isWaiting === true
  }
  /** Whether a partial frame has arrived. */
  get isBegun(): boolean {
    return this.#frame !== undefined || this.#stash.length > 0
  }
  get filled(): number {
    return this.#frame?.filled ?? this.#stash.length
  }
  get needsAssignment(): boolean {
    return this.isWaiting && this.#frame!.isNeedReported
  }
  /** Whether a receive would find room. */
  get hasRoom(): boolean {
    return !this.isWaiting && (this.#frame !== undefined || this.#intake.window.isOpen)
  }
  /** The length of the partial frame; 0 while it is unknown. */
  get length(): number {
    return this.#frame?.length ?? 0
  }

  receive(source: ByteSource): Received {
    const { window, events, counters } = this.#intake
    if (this.isWaiting) return 'waiting'
    if (events.rowsFree < eventRowsMin) return 'no-rows'
    const bytesMax = Math.min(
      receiveBytesMax,
      (events.rowsFree - (this.expectsToken ? 3 : 2)) * (prefixBytes + frameBytesMin),
    )
    const frame = this.#frame
    if (!frame && !window.isOpen) return 'no-window'
    const room = frame ? frame.length - frame.filled : window.room - this.#stash.length
    const count = Math.min(room, bytesMax, source.readableLength)
    if (count === 0) return 'nothing'
    const bytes = source.read(count)
    if (!bytes) return 'nothing'
    counters.add(COUNTER_RECEIVE_CALLS, 1)
    counters.addPair(COUNTER_RECEIVED_BYTES, bytes.length)
    if (frame) return this.#fill(frame, bytes)
    const start = window.offset
    window.arena.set(this.#stash, start)
    window.arena.set(bytes, start + this.#stash.length)
    const end = start + this.#stash.length + bytes.length
    this.#stash = new Uint8Array(0)
    return this.#split(start, end)
  }

  /** Continues the frame at `place`, and takes over one hold on that block. */
  moveTo(place: number): void {
    const { window, counters } = this.#intake
    const frame = this.#frame
    assert(frame !== undefined, 'only an unfinished frame moves')
    window.arena.copyWithin(place, frame.place, frame.place + frame.filled)
    counters.addPair(COUNTER_MOVED_INPUT_BYTES, frame.filled)
    window.release(frame.place)
    frame.place = place
    frame.isWaiting = false
    frame.isNeedReported = false
  }

  /** Drops the partial frame. */
  drop(): void {
    if (this.#frame) this.#intake.window.release(this.#frame.place)
    this.#frame = undefined
    this.#stash = new Uint8Array(0)
  }

  #fill(frame: Unfinished, bytes: Uint8Array): Received {
    this.#intake.window.arena.set(bytes, frame.place + frame.filled)
    frame.filled += bytes.length
    if (frame.filled < frame.length) return 'bytes'
    this.#intake.events.put(EVENT_FRAME, this.#connection, frame.place, frame.length)
    this.frames++
    this.expectsToken = false
    this.#frame = undefined
    return 'bytes'
  }

  #split(start: number, end: number): Received {
    const { window, events, frameBytesMax, firstFrameBytesMax } = this.#intake
    const view = new DataView(window.arena.buffer, window.arena.byteOffset)
    let at = start
    let length = 0
    while (end - at >= prefixBytes) {
      length = view.getInt32(at)
      if (length < (this.expectsToken ? 1 : frameBytesMin) || length > frameBytesMax) {
        window.advance(at)
        this.rejectedLength = length
        return 'bad-length'
      }
      if (end - at - prefixBytes < length) break
      at += prefixBytes
      events.put(EVENT_FRAME, this.#connection, at, length)
      this.frames++
      this.expectsToken = false
      window.hold(at)
      at += length
    }

    if (end - at <= stashBytesMax) {
      this.#stash = window.arena.slice(at, end)
      window.advance(at)
      return 'bytes'
    }
    const place = at + prefixBytes
    const isNeedReported = length > window.blockBytes || (!this.isTrusted && length > firstFrameBytesMax)
    this.#frame = { place, length, filled: end - place, isWaiting: false, isNeedReported }
    window.hold(place)
    if (!isNeedReported && length <= window.end - place) {
      window.advance(place + length)
      return 'bytes'
    }
    const spare = isNeedReported ? -1 : window.reserveInSpare(length)
    if (spare >= 0) {
      window.advance(at)
      this.moveTo(spare)
      return 'bytes'
    }
    this.#frame.isWaiting = true
    window.advance(end)
    if (isNeedReported) events.put(EVENT_NEED, this.#connection, length, view.getInt32(place))
    else window.giveUpCurrent()
    return 'waiting'
  }
}
