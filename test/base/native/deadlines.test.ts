// Connection timeouts, on the add-on and on the stand-in: for the first request, for progress of a partial frame, and
// for idleness. The timeouts are short here, and nothing else is waited for.
import { connect, type Socket } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import {
  ADD_UNHURRIED,
  CLOSED_EVICTED,
  CLOSED_NO_REQUEST,
  CLOSED_OUTPUT_OVERFLOW,
  CLOSED_SLOW_FRAME,
  CLOSED_SLOW_READER,
  COUNTER_RECEIVED_BYTES,
} from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { framed, type ShardOptions, SmallShard } from './small-shard.ts'

const cleanups: (() => void)[] = []
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup()
})

describe.each([
  { name: 'add-on', native: loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }) },
  { name: 'stand-in', native: loadNative({ MILLRACE_NATIVE: 'off' }) },
])('$name', ({ native }) => {
  function open(options: Partial<ShardOptions>): SmallShard {
    const shard = new SmallShard(native, options)
    cleanups.push(() => shard.closeAll())
    return shard
  }

  async function connected(shard: SmallShard): Promise<{ socket: Socket; connection: number }> {
    await shard.listening()
    const before = shard.connections.length
    const socket = connect({ port: shard.port, host: '127.0.0.1', noDelay: true })
    socket.on('error', () => {})
    cleanups.push(() => socket.destroy())
    await shard.until(() => shard.connections.length > before)
    return { socket, connection: shard.connections[before]! }
  }

  const closed = (shard: SmallShard, connection: number) =>
    shard.happenings.find(([kind, number]) => kind === 'closed' && number === connection)

  test('a connection without a valid request is closed, and one with it may be silent', async () => {
    const shard = open({ firstFrameMs: 50 })
    const silent = await connected(shard)
    const honest = await connected(shard)
    shard.trust(honest.connection)
    shard.flush()
    await shard.until(() => shard.happened('closed').length > 0)
    expect(shard.happenings).toEqual([['closed', silent.connection, CLOSED_NO_REQUEST, 0]])
    expect(shard.holders).toBe(0)
  })

  test('an unhurried connection may be silent from its start', async () => {
    const shard = open({ firstFrameMs: 50 })
    const add = shard.add.bind(shard)
    shard.add = (descriptor) => add(descriptor, shard.connections.length === 0 ? ADD_UNHURRIED : 0)
    await connected(shard)
    const hurried = await connected(shard)
    await shard.until(() => shard.happened('closed').length > 0)
    expect(shard.happenings).toEqual([['closed', hurried.connection, CLOSED_NO_REQUEST, 0]])
  })

  test('a partial frame must make progress, however little or much of it has arrived', async () => {
    const shard = open({ progressMs: 50 })
    const links = [await connected(shard), await connected(shard), await connected(shard)]
    for (const { connection } of links) shard.trust(connection)
    shard.flush()
    const frame = framed(Buffer.alloc(40_000))
    links[0]!.socket.write(frame.subarray(0, 2))
    links[1]!.socket.write(frame.subarray(0, 3000))
    links[2]!.socket.write(frame.subarray(0, 39_000))
    await shard.until(() => shard.happened('closed').length === 3)
    for (const { connection } of links)
      expect(closed(shard, connection)).toEqual(['closed', connection, CLOSED_SLOW_FRAME, 0])
    expect(shard.holders).toBe(0)
  })

  test('a frame that makes progress may take any time', async () => {
    const shard = open({ progressMs: 1100 })
    const { socket, connection } = await connected(shard)
    const stalled = await connected(shard)
    shard.trust(connection)
    shard.trust(stalled.connection)
    shard.flush()
    const frame = framed(Buffer.alloc(60_000, 7))
    let sent = 20_000
    socket.write(frame.subarray(0, sent))
    // A third of the frame each time that the clock of the one that stalls has been seen to run.
    stalled.socket.write(frame.subarray(0, 100))
    await shard.until(() => closed(shard, stalled.connection) !== undefined)
    expect(closed(shard, connection)).toBeDefined()
    expect(shard.frames).toHaveLength(0)

    const again = await connected(shard)
    shard.trust(again.connection)
    shard.flush()
    const dripping = setInterval(() => {
      again.socket.write(frame.subarray(sent, sent + 5000))
      sent += 5000
    }, 300)
    cleanups.push(() => clearInterval(dripping))
    sent = 5000
    again.socket.write(frame.subarray(0, sent))
    await shard.until(() => shard.frames.length === 1)
    expect(shard.frames[0]!.bytes).toEqual(frame.subarray(4))
    expect(closed(shard, again.connection)).toBeUndefined()
  })

  test('time in which a connection is not read does not count against it', async () => {
    const shard = open({ progressMs: 50, firstFrameMs: 50 })
    const paused = await connected(shard)
    const control = await connected(shard)
    shard.trust(control.connection)
    shard.pause(paused.connection)
    shard.flush()
    paused.socket.write(framed(Buffer.alloc(40_000)).subarray(0, 100))
    control.socket.write(Buffer.alloc(3))
    await shard.until(() => closed(shard, control.connection) !== undefined)
    expect(closed(shard, paused.connection)).toBeUndefined()
  })

  test('an idle connection is reported again and again, and stays open', async () => {
    const shard = open({ idleMs: 50 })
    const { socket, connection } = await connected(shard)
    shard.trust(connection)
    shard.flush()
    await shard.until(() => shard.happened('idle').length === 2)
    socket.write(framed(Buffer.alloc(20)))
    await shard.until(() => shard.frames.length === 1)
    expect(shard.happened('closed')).toEqual([])
  })

  test('a connection that does not read its responses is closed after the idle timeout', async () => {
    const shard = open({ idleMs: 50, outputBytesMax: 64 << 20, outputBytesHigh: 32 << 20 })
    const { socket, connection } = await connected(shard)
    socket.pause()
    shard.trust(connection)
    for (let i = 0; i < 8; i++) {
      shard.send(connection, Buffer.alloc(2 << 20))
      shard.flush()
    }
    await shard.until(() => shard.happened('closed').length > 0)
    expect(closed(shard, connection)).toEqual(['closed', connection, CLOSED_SLOW_READER, 0])
  })

  test('while memory is short, only a connection that does not read its responses is evicted', async () => {
    const shard = open({ outputBytesMax: 64 << 20, outputBytesHigh: 32 << 20 })
    const stuck = await connected(shard)
    const idle = await connected(shard)
    const reading = await connected(shard)
    stuck.socket.pause()
    reading.socket.resume()
    for (const { connection } of [stuck, idle, reading]) shard.trust(connection)
    for (let i = 0; i < 8; i++) {
      shard.send(stuck.connection, Buffer.alloc(2 << 20))
      shard.send(reading.connection, Buffer.alloc(100))
      shard.evict(stuck.connection, 3_600_000)
      shard.flush()
    }
    expect(shard.happened('closed')).toEqual([])
    shard.onTick = () => {
      shard.waitMs = 10
      shard.send(reading.connection, Buffer.alloc(100))
      for (const { connection } of [stuck, idle, reading]) shard.evict(connection, 1000)
    }
    shard.onTick()
    shard.flush()
    await shard.until(() => shard.happened('closed').length > 0)
    expect(shard.happened('closed')).toEqual([['closed', stuck.connection, CLOSED_EVICTED, 0]])
  })

  test('if connections hold too much output together, the one with the most is closed, and the others get all of theirs', async () => {
    const shard = open({ outputBytesMax: 64 << 20, outputBytesHigh: 32 << 20, heldOutputBytesMax: 24 << 20 })
    const greedy = await connected(shard)
    const modest = await connected(shard)
    greedy.socket.pause()
    modest.socket.pause()
    const piece = Buffer.alloc(1 << 20)
    for (let i = 0; i < 8; i++) {
      for (const { connection } of [greedy, modest, greedy]) shard.send(connection, piece)
      shard.flush()
    }
    expect(shard.happened('closed')).toEqual([])
    for (let i = 0; i < 20; i++) {
      shard.send(greedy.connection, piece)
      shard.flush()
    }
    expect(shard.happened('closed')).toEqual([['closed', greedy.connection, CLOSED_OUTPUT_OVERFLOW, 0]])
    let received = 0
    modest.socket.on('data', (bytes) => {
      received += bytes.length
      if (received === 8 << 20) modest.socket.end()
    })
    modest.socket.resume()
    await shard.until(() => closed(shard, modest.connection) !== undefined)
    expect(received).toBe(8 << 20)
  })

  test('a long frame of an untrusted connection needs an assignment, and reports its API key', async () => {
    const shard = open({ firstFrameBytesMax: 16 << 10 })
    const { socket, connection } = await connected(shard)
    const payload = Buffer.alloc(40_000)
    payload.writeInt16BE(3, 0)
    payload.writeInt16BE(12, 2)
    const frame = framed(payload)
    socket.write(frame.subarray(0, 10_000))
    await shard.until(() => shard.happened('need').length === 1)
    expect(shard.happenings).toEqual([['need', connection, 40_000]])
    expect(shard.needKeys).toEqual([(3 << 16) | 12])
    shard.assign(connection, shard.takeBlocks(1))
    shard.trust(connection)
    shard.flush()
    socket.write(frame.subarray(10_000))
    await shard.until(() => shard.frames.length === 1)
    socket.write(frame.subarray(0, 10_000))
    await shard.until(() => shard.counter(COUNTER_RECEIVED_BYTES) === frame.length + 10_000)
    socket.write(frame.subarray(10_000))
    await shard.until(() => shard.frames.length === 2)
    expect(shard.frames.map(({ bytes }) => bytes)).toEqual([payload, payload])
    expect(shard.happened('need')).toHaveLength(1)
    expect(shard.holders).toBe(0)
  })

  test('the remote address is available for log lines', async () => {
    const shard = open({})
    const { socket, connection } = await connected(shard)
    expect(shard.reactor.peer(connection)).toBe(`127.0.0.1:${socket.localPort}`)
    expect(shard.reactor.peer(99)).toBe('')
  })

  test("a client that connects during the acceptor's backoff is accepted after it", async () => {
    const shard = open({})
    shard.acceptor.pause(100)
    const { socket } = await connected(shard)
    expect(socket.localPort).toBeGreaterThan(0)
  })
})
