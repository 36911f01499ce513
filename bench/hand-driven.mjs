// A shard whose ticks the benchmark drives. It has the real loop, requests, partitions and journal, but no sockets and
// no disk. Requests are placed in the arena as the reactor would, responses are counted and dropped, and writes are
// durable at once. So the cost is that of the JavaScript, and of the add-on's validation and checksums.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadSettings } from '../dist/base/config/settings.js'
import { realEnv } from '../dist/base/lib/real-env.js'
import { Arena } from '../dist/base/memory/arena.js'
import * as native from '../dist/base/native/contract.js'
import { PROGRESS_DONE, PROGRESS_WRITTEN } from '../dist/base/native/disk-contract.js'
import { loadNative } from '../dist/base/native/load.js'
import { Counters } from '../dist/base/observe/counters.js'
import { ErrorCounts } from '../dist/base/observe/error-counts.js'
import { LimitedLog } from '../dist/base/observe/limited-log.js'
import { createLog } from '../dist/base/observe/log.js'
import { requestFrame } from '../dist/client/frames.js'
import { openGate } from '../dist/server/api/gate.js'
import { ShardRequests } from '../dist/server/net/cold-requests.js'
import { connectionLimits } from '../dist/server/net/connection-limits.js'
import { FrameLoop } from '../dist/server/net/frame-loop.js'
import { Requests } from '../dist/server/net/requests.js'
import { Shard } from '../dist/server/shard/shard.js'
import { createSharedMemory } from '../dist/server/shard/shared-memory.js'
import { topicRecords } from './topic-records.mjs'

const ARENA_BYTES = 256 << 20
/** A journal this large is seldom full. */
const JOURNAL_BYTES = 2 ** 33
const PREFIX_BYTES = 4
const TICKS_PER_TURN = 64
const TOPIC = 'orders'
const TOPIC_ID = 'AAECAwQFBgcICQoLDA0ODw'

export class HandDriven {
  static topic = TOPIC
  responses = 0
  #directory
  #tables
  #view
  #onTick
  #shard
  #loop
  #failure = null
  #connections = 0
  #ticks = 0
  #journalOpened

  static async start(partitions) {
    const one = new HandDriven(partitions)
    const shard = one.#shard
    await one.#settled(shard.recover())
    await one.#settled(shard.checkpoint())
    await one.#settled(shard.open())
    // The journal opens its files in the background, and a batch would wait for the first one.
    await one.#settled(one.#journalOpened)
    return one
  }

  constructor(partitions) {
    this.#directory = mkdtempSync(join(tmpdir(), 'millrace-bench-'))
    // Retention never starts.
    const overrides = ['log.initial.task.delay.ms=86400000']
    const settings = { ...loadSettings({ overrides }).settings, 'millrace.journal.bytes': JOURNAL_BYTES }
    const shared = createSharedMemory(1, ARENA_BYTES)
    const arena = new Arena(shared.arenas[0])
    let onJournalOpened
    this.#journalOpened = new Promise((resolve) => {
      onJournalOpened = resolve
    })
    const env = withoutJournal(realEnv(), onJournalOpened)
    const log = createLog({ level: 'fatal', thread: 'bench' })
    const clientLog = new LimitedLog(log, 0, () => 0)
    const addon = {
      ...loadNative(),
      createReactor: (tables, onTick) => this.#reactor(tables, onTick),
      createDiskQueue: (_arenas, progress) => nullQueue(progress),
      createDiskRing: () => null,
      ringDoorbell: () => undefined,
    }
    const onFatal = (error) => {
      this.#failure ??= error
    }
    const shardSettings = {
      shardIndex: 0,
      nodeId: 1,
      runEpoch: 1,
      logStarts: [],
      cleanOffsets: [],
      recoveryPoints: [],
      lossMs: -1,
      directory: this.#directory,
      settings,
      shared,
    }
    const arenas = [arena]
    const limits = { ...connectionLimits(settings), requestsMax: 4096 }
    const clock = env.clock
    const onEnded = () => undefined
    this.#loop = new FrameLoop({
      shardIndex: 0,
      listenerNames: ['PLAINTEXT'],
      native: addon,
      arena,
      arenas,
      clock,
      counters: new Counters(shared.counters, 0),
      errors: new ErrorCounts(shared.errors, 0),
      limits,
      log: clientLog,
      onEnded,
      onFatal,
    })
    this.#shard = new Shard({
      ...shardSettings,
      env,
      native: addon,
      arena,
      arenas,
      doorbell: -1,
      log,
      background: null,
      wake: () => undefined,
      onFatal,
      onAccepted: () => undefined,
    })
    const cold = new ShardRequests(this.#shard, { ...shardSettings, clusterId: 'bench' }, openGate, null)
    this.#loop.attach(this.#shard, new Requests({ shard: this.#shard, cold, gate: openGate, log: clientLog }))
    this.#shard.applyMetadata({ offset: 1, epoch: 1, records: topicRecords(TOPIC, TOPIC_ID, partitions) })
  }

  connect() {
    this.#loop.connections.accept(-1, 0, -1)
    return this.#connections - 1
  }

  /**
   * Runs a tick that receives `frames`, each [connection, bytes]. It sometimes returns a promise, so that files can be
   * opened.
   */
  tick(frames) {
    if (this.#failure !== null) throw this.#failure
    if (this.#tables.window[native.WINDOW_SPARE_OFFSET] < 0) return this.#whenDrained().then(() => this.tick(frames))
    const { events, window, arenas, blockHolders, blockBytes } = this.#tables
    let row = 0
    for (const [connection, bytes] of frames) {
      if (window[native.WINDOW_END] - window[native.WINDOW_OFFSET] < bytes.length) this.#nextBlock()
      const offset = window[native.WINDOW_OFFSET]
      arenas[0].set(bytes, offset)
      // Frames are aligned, because JavaScript copies unaligned data into shared memory byte by byte. The kernel does
      // not.
      window[native.WINDOW_OFFSET] = (offset + bytes.length + 7) & ~7
      blockHolders[Math.floor(offset / blockBytes)]++
      events[row++] = native.EVENT_FRAME
      events[row++] = connection
      events[row++] = offset + PREFIX_BYTES
      events[row++] = bytes.length - PREFIX_BYTES
    }
    this.#onTick(frames.length)
    return this.#ticks++ % TICKS_PER_TURN === 0 ? new Promise((resolve) => setImmediate(resolve)) : undefined
  }

  async close() {
    for (let i = 0; i < 4; i++) await this.tick([])
    await this.#settled(this.#shard.close())
    this.#loop.close()
    rmSync(this.#directory, { recursive: true })
  }

  /** Waits for a free block, as a reactor would while it leaves the bytes in its sockets. */
  async #whenDrained() {
    while (this.#tables.window[native.WINDOW_SPARE_OFFSET] < 0) {
      this.#onTick(0)
      await new Promise((resolve) => setImmediate(resolve))
    }
  }

  #nextBlock() {
    const { window, blockHolders, blockBytes } = this.#tables
    const { WINDOW_OFFSET, WINDOW_END, WINDOW_SPARE_OFFSET, WINDOW_SPARE_END } = native
    if (window[WINDOW_SPARE_OFFSET] < 0) throw new Error('a tick brings more than a block')
    blockHolders[Math.floor((window[WINDOW_END] - 1) / blockBytes)]--
    window[WINDOW_OFFSET] = window[WINDOW_SPARE_OFFSET]
    window[WINDOW_END] = window[WINDOW_SPARE_END]
    window[WINDOW_SPARE_OFFSET] = -1
  }

  #reactor(tables, onTick) {
    this.#tables = tables
    this.#view = new DataView(tables.arenas[0].buffer)
    this.#onTick = onTick
    return {
      doorbell: -1,
      add: () => this.#connections++,
      peer: () => '127.0.0.1:9',
      wake: () => undefined,
      close: () => undefined,
      flush: (rows) => this.#flush(rows),
    }
  }

  /** Every send completes at once. */
  #flush(rows) {
    const { sends, events } = this.#tables
    let count = 0
    let bytesLeft = 0
    for (let row = 0, at = 0; row < rows; row++, at += native.SEND_WORDS) {
      const kind = sends[at]
      if (kind === native.SEND_CLOSE) throw new Error('the shard closed a connection')
      if (kind > native.SEND_FILE) continue
      // The rows of a response are adjacent, and the first begins with its length.
      if (bytesLeft === 0) bytesLeft = PREFIX_BYTES + this.#view.getInt32(sends[at + 3])
      bytesLeft -= sends[at + (kind === native.SEND_FILE ? 5 : 4)]
      if (bytesLeft === 0) this.responses++
      const token = sends[at + 7]
      if (kind === native.SEND_BYTES || token < 0) continue
      const event = count++ * native.EVENT_WORDS
      events[event] = native.EVENT_SENT
      events[event + 1] = sends[at + 1]
      events[event + 2] = token
      events[event + 3] = 0
    }
    return count
  }

  async #settled(promise) {
    let isOver = false
    const over = promise.finally(() => {
      isOver = true
    })
    while (!isOver) {
      const turn = this.tick([])
      await (turn ?? new Promise((resolve) => setImmediate(resolve)))
    }
    await over
  }
}

/** Returns the bytes of a request. `write` writes its body. */
export function frameOf(api, version, write) {
  return requestFrame(api.key, version, 7, 'bench', write)
}

/** A disk queue whose writes complete at once. */
function nullQueue(progress) {
  let tickets = 0
  return {
    submit() {
      tickets = (tickets + 1) & 0x7fffffff || 1
      Atomics.store(progress, PROGRESS_WRITTEN, tickets)
      Atomics.store(progress, PROGRESS_DONE, tickets)
      return tickets
    },
    uncork: () => undefined,
    close: () => undefined,
  }
}

/**
 * Replaces journal files with stubs that already have their full size. `onOpened` is called once the first is in use.
 */
function withoutJournal(env, onOpened) {
  const file = (path) => ({
    path,
    descriptor: -1,
    size: async () => JOURNAL_BYTES / 4,
    close: async () => undefined,
    sync: async () => undefined,
  })
  const open = async (path, mode) => {
    if (path.endsWith('.journal-1')) onOpened()
    return /journal-\d+/.test(path) && mode !== 'read' ? file(path) : env.disk.open(path, mode)
  }
  return { ...env, disk: { ...env.disk, open } }
}
