// The add-on receives from many small senders in one call of io_uring. That must report what single receives report.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { constants } from 'node:os'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  CLOSED_BAD_FRAME_LENGTH,
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  COUNTER_RECEIVE_CALLS,
  COUNTER_RECEIVED_BYTES,
} from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { seededIntegers } from '../../kit/random.ts'
import { framed, hasIoUring, type ShardOptions, SmallShard } from './small-shard.ts'

const native = loadNative({ ...process.env, MILLRACE_NATIVE: 'on' })
const SEED = Number(process.env.SEED ?? Date.now() % 2 ** 31)
/** One call has rows for all that 32 receives may bring, and the window has room for it. */
const ROOMY = { eventRows: 8192, blockBytes: 256 * 1024, blocks: 32 }
const BAD_LENGTH = Buffer.from([0, 0, 0, 7])

type Step = Buffer | 'end' | 'reset'

/** Connections whose last receive was a small one. A sender's index is also the number of its connection. */
class Senders {
  readonly shard: SmallShard
  readonly #sockets: Socket[] = []
  /** Everything that each has sent. */
  readonly #streams: Buffer[] = []
  #sentBytes = 0
  #frameCount = 0

  constructor(options: Partial<ShardOptions>) {
    this.shard = new SmallShard(native, options)
    onTestFinished(() => {
      this.shard.closeAll()
      for (const socket of this.#sockets) socket.destroy()
    })
  }

  async open(count: number): Promise<this> {
    for (let index = 0; index < count; index++) {
      const socket = connect({ port: this.shard.port, host: '127.0.0.1', noDelay: true }).on('error', () => {})
      this.#sockets.push(socket)
      this.#streams.push(Buffer.alloc(0))
      await Promise.all([once(socket, 'connect'), this.shard.until(() => this.shard.connections.length > index)])
    }
    expect(this.shard.connections).toEqual([...this.#sockets.keys()])
    await this.play(this.#sockets.map(() => this.frames(8)))
    return this
  }

  /** Returns frames of these lengths. No two frames are alike. */
  frames(...lengths: number[]): Buffer {
    return Buffer.concat(lengths.map((length) => framed(Buffer.alloc(length, `${this.#frameCount++};`))))
  }

  /** Has one poll find the step of each sender. Resolves to the number of calls by which all was received. */
  async play(steps: readonly (Step | undefined)[]): Promise<number> {
    const { shard } = this
    const playing = [...steps.keys()].filter((index) => steps[index] !== undefined)
    const isLast = (step?: Step) => typeof step === 'string' || step?.subarray(-4).equals(BAD_LENGTH)
    const closedCount = shard.happenings.length + steps.filter(isLast).length
    for (const index of playing) shard.pause(index)
    shard.flush()
    await Promise.all(playing.map((index) => this.#write(index, steps[index]!)))
    for (const index of playing) shard.resume(index)
    shard.flush()
    // The reset of a paused connection would be noticed without a receive.
    for (const index of playing) if (steps[index] === 'reset') this.#sockets[index]!.resetAndDestroy()
    const callsBefore = shard.counter(COUNTER_RECEIVE_CALLS)
    // A partial frame causes no tick.
    while (shard.counter(COUNTER_RECEIVED_BYTES) < this.#sentBytes || shard.happenings.length < closedCount)
      await nextTurn()
    return shard.counter(COUNTER_RECEIVE_CALLS) - callsBefore
  }

  /** Each connection has reported exactly its whole frames, in order. */
  expectFrames(): void {
    const reported = this.#streams.map((): string[] => [])
    for (const { connection, bytes } of this.shard.frames) reported[connection]!.push(bytes.toString())
    for (const [index, stream] of this.#streams.entries())
      expect(reported[index], `connection ${index}`).toEqual(wholeFramesIn(stream))
  }

  get closings() {
    return this.shard.happenings.toSorted((a, b) => Number(a[1]) - Number(b[1]))
  }

  async #write(index: number, step: Step): Promise<void> {
    const socket = this.#sockets[index]!
    if (step === 'reset') return
    if (step === 'end') return new Promise((resolve) => socket.end(resolve))
    this.#streams[index] = Buffer.concat([this.#streams[index]!, step])
    this.#sentBytes += step.length
    return new Promise((resolve) => socket.write(step, () => resolve()))
  }
}

function wholeFramesIn(stream: Buffer): string[] {
  const frames: string[] = []
  for (let at = 0; at + 4 <= stream.length;) {
    const end = at + 4 + stream.readInt32BE(at)
    if (end > stream.length) break
    frames.push(stream.toString('utf8', at + 4, end))
    at = end
  }
  return frames
}

const times = <Item>(count: number, make: (index: number) => Item) => Array.from({ length: count }, (_, i) => make(i))

describe.each([true, false])('small senders, io_uring %s', (isRingWanted) => {
  const hasRing = isRingWanted && hasIoUring(native)
  const open = (count: number, options: Partial<ShardOptions> = ROOMY) =>
    new Senders({ ...options, isRingWanted }).open(count)

  test.each([
    [3, 3],
    [4, 1],
    [35, 4],
    [40, 2],
  ])('%i of them take %i calls with a ring', async (count, calls) => {
    const senders = await open(count)
    expect(await senders.play(times(count, (i) => senders.frames(8, 100 + i, 9)))).toBe(hasRing ? calls : count)
    senders.expectFrames()
    expect(senders.shard.holders).toBe(0)
  })

  test('a frame may be cut anywhere, also in its length', async () => {
    const senders = await open(23)
    const streams = times(23, () => senders.frames(8, 8))
    expect(await senders.play(streams.map((bytes, i) => bytes.subarray(0, i + 1)))).toBe(hasRing ? 1 : 23)
    senders.expectFrames()
    await senders.play(streams.map((bytes, i) => bytes.subarray(i + 1)))
    senders.expectFrames()
  })

  test('one may send more than a small receive takes', async () => {
    const senders = await open(8)
    const lengths = [[2043], [2044], [2045], [2044, 8], [2042, 8], [5000], [30_000, 8], times(400, () => 8)]
    await senders.play(lengths.map((each) => senders.frames(...each)))
    senders.expectFrames()
    expect(senders.shard.holders).toBe(0)
  })

  test('a bad length, an end and a reset close only their own connections', async () => {
    const senders = await open(7)
    const good = () => senders.frames(20)
    const steps: Step[] = [good(), Buffer.concat([good(), BAD_LENGTH]), good(), 'end', good(), 'reset', good()]
    expect(await senders.play(steps)).toBe(hasRing ? 1 : 7)
    expect(senders.closings).toEqual([
      ['closed', 1, CLOSED_BAD_FRAME_LENGTH, 7],
      ['closed', 3, CLOSED_BY_PEER, 0],
      ['closed', 5, CLOSED_BY_ERROR, constants.errno.ECONNRESET],
    ])
    await senders.play(times(7, (i) => (i % 2 === 0 ? good() : undefined)))
    senders.expectFrames()
    expect(senders.shard.holders).toBe(0)
  })

  // 170 of the shortest frames fill a small receive.
  test.each([
    ['event table', { ...ROOMY, eventRows: 4 * 171 }],
    ['window', { ...ROOMY, blockBytes: 32 * 1024 }],
  ])('nothing is lost when they all fill their receives and the %s is short', async (_, options) => {
    const senders = await open(40, options)
    await senders.play(times(40, () => senders.frames(...times(171, () => 8))))
    senders.expectFrames()
    expect(senders.shard.holders).toBe(0)
  })

  test('without a block they wait for one', async () => {
    const senders = await open(40, { ...ROOMY, blockBytes: 32 * 1024 })
    const { shard } = senders
    shard.isOutOfBlocks = true
    const played = senders.play(times(40, () => senders.frames(2000)))
    await shard.until(() => shard.tables.window.every((word) => word < 0))
    expect(shard.frames.length).toBeLessThan(80)
    await nextTurn()
    shard.isOutOfBlocks = false
    shard.flush()
    await played
    senders.expectFrames()
  })

  test.each([ROOMY, { eventRows: 700, blockBytes: 32 * 1024, blocks: 256 }])(
    `random streams arrive whole, with seed ${SEED} and %j`,
    async (options) => {
      const below = seededIntegers(SEED)
      const senders = await open(48, options)
      const unsent = times(48, (): Buffer | null => Buffer.alloc(0))
      const closings: (string | number)[][] = []
      const stepOf = (index: number): Step | undefined => {
        const rest = unsent[index]
        if (!rest || below(5) === 0) return undefined
        if (below(60) === 0) {
          const [step, ...closing] = [
            ['end', CLOSED_BY_PEER, 0] as const,
            ['reset', CLOSED_BY_ERROR, constants.errno.ECONNRESET] as const,
            [Buffer.concat([rest, BAD_LENGTH]), CLOSED_BAD_FRAME_LENGTH, 7] as const,
          ][below(3)]!
          closings[index] = ['closed', index, ...closing]
          unsent[index] = null
          return step
        }
        const lengths = times(1 + below(4), () => 8 + below(below(12) === 0 ? 6000 : 100))
        const bytes = Buffer.concat([rest, senders.frames(...lengths)])
        const cut = below(4) === 0 ? 1 + below(bytes.length) : bytes.length
        unsent[index] = bytes.subarray(cut)
        return bytes.subarray(0, cut)
      }
      for (let round = 0; round < 40; round++) await senders.play(times(48, stepOf))
      await senders.play(unsent.map((rest) => (rest?.length ? rest : undefined)))
      senders.expectFrames()
      expect(senders.closings).toEqual(closings.filter(Boolean))
    },
  )
})
