// Malformed and excessive requests against a broker in a child process. The connection closes or gets an error, the log
// names the cause and the client's address, and a healthy client is still served. The process survives.

import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, fetch, fetchAll, metadata, produce, readAll } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { findCoordinators, join as joinGroup, listGroups } from '../kit/group-client.ts'

let directory: string
let broker: BrokerProcess
let healthy: Client
let sockets: Socket[] = []

async function begin(settings: Record<string, string | number>): Promise<void> {
  directory = temporaryDirectory('hostile')
  // The batches have old timestamps, which retention would delete.
  const defaults = { 'num.partitions': 1, 'log.retention.ms': -1 }
  broker = await startBroker({ directory: join(directory, 'data'), settings: { ...defaults, ...settings } })
  healthy = await Client.connect(broker.port)
  await createTopic(healthy, 'well', 1)
}

async function end(): Promise<void> {
  healthy.close()
  await broker.stop()
  await removeDirectory(directory)
}

interface RawConnection {
  socket: Socket
  /** Resolves when the broker has closed the connection. */
  closed: Promise<void>
}

async function dial(localAddress = '127.0.0.1'): Promise<RawConnection> {
  const socket = connect({ port: broker.port, host: '127.0.0.1', localAddress, noDelay: true })
  socket.on('error', () => undefined)
  sockets.push(socket)
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()))
  await new Promise((resolve) => socket.once('connect', resolve).once('close', resolve))
  socket.resume()
  return { socket, closed }
}

/** Sends the bytes on a new connection, and waits until the broker closes it. */
async function untilClosedFor(bytes: Uint8Array): Promise<RawConnection> {
  const stranger = await dial()
  stranger.socket.write(bytes)
  await stranger.closed
  return stranger
}

interface Line {
  msg: string
  peer?: string
  apiKey?: number
  apiVersion?: number
  clientId?: string
  leftOut?: number
}

/** The complete lines of the log. The last one may still be arriving. */
function lines(): Line[] {
  return broker.log
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line))
}

async function expectServed(): Promise<void> {
  const { errorCode, baseOffset } = await produce(healthy, 'well', 0, batchOf(['still here']))
  expect(errorCode).toBe(0)
  expect(await readAll(healthy, 'well', 0, { from: baseOffset })).toEqual(['still here'])
}

/**
 * Resolves to the log lines that match. They may come after the connection has closed. A healthy client is served
 * meanwhile.
 */
async function untilLogged(after: number, pattern: RegExp, times = 1): Promise<Line[]> {
  for (;;) {
    await expectServed()
    const logged = lines()
      .slice(after)
      .filter(({ msg }) => pattern.test(msg))
    if (logged.length >= times) return logged
  }
}

function framed(...parts: Uint8Array[]): Buffer {
  const body = Buffer.concat(parts)
  const prefix = Buffer.alloc(4)
  prefix.writeInt32BE(body.length)
  return Buffer.concat([prefix, body])
}

function header(apiKey: number, apiVersion: number, clientId = 'stranger', tags = ''): Buffer {
  const bytes = Buffer.alloc(10)
  bytes.writeInt16BE(apiKey, 0)
  bytes.writeInt16BE(apiVersion, 2)
  bytes.writeInt32BE(7, 4)
  bytes.writeInt16BE(clientId.length, 8)
  return Buffer.concat([bytes, Buffer.from(clientId), Buffer.from(tags, 'hex')])
}

afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
  sockets = []
})

describe('malformed requests', () => {
  beforeAll(() => begin({ 'millrace.log.client.lines.max': 1000 }))
  afterAll(end)

  const int32 = (value: number) => {
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(value)
    return bytes
  }
  const flexible = '00'
  const cases: [name: string, bytes: Buffer, pattern: RegExp][] = [
    ['a negative length', Buffer.concat([int32(-1), Buffer.alloc(64)]), /impossible length/],
    ['a length that no header fits', Buffer.concat([int32(7), Buffer.alloc(64)]), /impossible length/],
    ['an unknown API', framed(header(999, 0), Buffer.alloc(30)), /API key 999 version 0 is not served/],
    ['a version from the future', framed(header(0, 99), Buffer.alloc(30)), /API key 0 version 99 is not served/],
    ['a version from the past', framed(header(0, 2), Buffer.alloc(30)), /API key 0 version 2 is not served/],
    ['a truncated body', framed(header(3, 12, 'stranger', flexible), Buffer.of(5)), /closed/],
    ['a body without bytes', framed(header(1, 4)), /truncated/],
    ['a count of 2^31 - 1 topics', framed(header(3, 1), int32(2 ** 31 - 1)), /count beyond the bytes/],
    ['a negative count', framed(header(3, 1), int32(-2)), /negative length/],
    ['a count that is a varint without end', framed(header(3, 12, 'a', flexible), Buffer.alloc(10, 0xff)), /varint/],
    ['a tag count of 2^32 - 1', framed(header(3, 12, 'a', 'ffffffff0f'), Buffer.alloc(30)), /count beyond the bytes/],
    ['a tag longer than the frame', framed(header(3, 12, 'a', '0163ffff7f'), Buffer.alloc(30)), /truncated/],
    ['a client id longer than the frame', framed(Buffer.from('00030001000000077fff', 'hex'), Buffer.alloc(9)), /trunc/],
    ['noise', framed(Buffer.from(Array.from({ length: 300 }, (_, i) => (i * 197 + 89) & 0xff))), /closed/],
    ['a bad request for the control thread', framed(header(19, 2), int32(2 ** 30)), /count beyond the bytes/],
  ]

  test('a client that is too old gets one line with the remedy, however often it tries', async () => {
    const before = lines().length
    for (let attempt = 0; attempt < 5; attempt++) await untilClosedFor(framed(header(8, 1), Buffer.alloc(30)))
    await untilClosedFor(framed(header(999, 0), Buffer.alloc(30)))
    await untilLogged(before, /API key 999/)
    const logged = await untilLogged(before, /must send OffsetCommit in version 2 or later\. Upgrade it/)
    expect(logged).toHaveLength(1)
  })

  test.each(cases)('%s', async (_name, bytes, pattern) => {
    const before = lines().length
    const { socket } = await untilClosedFor(bytes)
    await untilLogged(before, pattern)
    expect(socket.destroyed).toBe(true)
    await expectServed()
  })

  test('an excessive length is logged with the limit and the address, and only once for a client that retries', async () => {
    const before = lines().length
    const { socket, closed } = await dial()
    const peer = `127.0.0.1:${socket.localPort}`
    socket.write(Buffer.concat([int32(2 ** 31 - 1), Buffer.alloc(64)]))
    await closed
    await untilClosedFor(Buffer.from('GET / HTTP/1.1\r\nHost: a\r\n\r\n'))
    await untilClosedFor(Buffer.concat([int32(-1), Buffer.alloc(64)]))
    await untilLogged(before, /impossible length/)
    const limit = 'is longer than socket.request.max.bytes (104857600): the connection is closed'
    const logged = lines()
      .slice(before)
      .filter(({ msg }) => msg.includes('longer'))
    expect(logged).toMatchObject([{ level: 'warn', msg: `a request of 2147483647 bytes ${limit}`, peer }])
  })

  test('an unsupported version is logged with client id, key, version and address', async () => {
    const before = lines().length
    const stranger = await dial()
    const peer = `127.0.0.1:${stranger.socket.localPort}`
    stranger.socket.write(framed(header(1, 3, 'old client'), Buffer.alloc(60)))
    await stranger.closed
    const logged = await untilLogged(before, /./)
    expect(logged).toMatchObject([{ apiKey: 1, apiVersion: 3, clientId: 'old client', peer }])
  })

  test('a request over its memory budget is logged with its client id', async () => {
    const count = 700_000
    const produceOf = framed(header(0, 3, 'greedy'), Buffer.alloc(8, 0xff), int32(count), Buffer.alloc(count * 8))
    const before = lines().length
    await untilClosedFor(produceOf)
    // The same happens after a valid first request, which raises the budget.
    const { socket, closed } = await dial()
    socket.write(framed(header(18, 0)))
    await new Promise((resolve) => socket.once('data', resolve))
    socket.write(produceOf)
    await closed
    const logged = await untilLogged(before, /over budget/, 2)
    expect(logged.map(({ clientId }) => clientId)).toEqual(['greedy', 'greedy'])
  })

  test('thousands of tagged fields are skipped', async () => {
    const tags = Buffer.alloc(60_000)
    for (let i = 0; i < tags.length; i += 2) tags[i] = (i >> 1) & 0x7f
    const count = Buffer.from([0xb0, 0xea, 0x01])
    const { socket } = await dial()
    const received = new Promise((resolve) => socket.once('data', resolve))
    // This is DescribeCluster v0 with 30,000 tagged fields in its header.
    socket.write(framed(header(60, 0), count, tags, Buffer.of(0, 0)))
    expect(Buffer.isBuffer(await received)).toBe(true)
    await expectServed()
  })

  test('offsets beyond 2^53 get an error code', async () => {
    for (const offset of [2 ** 63 - 1024, -(2 ** 63), 2 ** 53 + 2, -5]) {
      const { partitions } = await fetchAll(healthy, 'well', [[0, offset]])
      expect(partitions[0]!.errorCode).toBe(1)
    }
    await expectServed()
  })

  test('a first fetch of 16,384 unknown partitions gets a response', async () => {
    const count = 16_384
    const partitions = Buffer.alloc(count * 16)
    for (let i = 0; i < count; i++) partitions.writeInt32BE(i, i * 16)
    const bounds = Buffer.concat([int32(-1), int32(0), int32(0), int32(1 << 20), Buffer.of(0)])
    const { socket } = await dial()
    let received = 0
    const hasResponse = new Promise<void>((resolve) => {
      socket.on('data', (bytes) => {
        received += bytes.length
        if (received > count * 16) resolve()
      })
    })
    socket.write(framed(header(1, 4), bounds, int32(1), int16(4), Buffer.from('none'), int32(count), partitions))
    await hasResponse
    await expectServed()
  })

  test('a half-close or a reset in the middle of a frame does no harm', async () => {
    const frame = framed(header(0, 9, 'half', flexible), Buffer.alloc(30_000))
    for (const part of [2, 20, 20_000]) {
      const goodbye = await dial()
      goodbye.socket.end(frame.subarray(0, part))
      await goodbye.closed
      const reset = await dial()
      reset.socket.write(frame.subarray(0, part))
      reset.socket.resetAndDestroy()
      await reset.closed
    }
    await expectServed()
  })
})

describe('strings that would be too long when they are echoed', () => {
  beforeAll(() => begin({ 'millrace.log.client.lines.max': 1000 }))
  afterAll(end)

  const longest = 32_767
  const malformed = Buffer.concat([int16(longest), Buffer.alloc(longest, 0xff)])
  const one = Buffer.of(0, 0, 0, 1)
  const cases: [name: string, bytes: Buffer][] = [
    ['a topic', framed(header(3, 1), one, malformed)],
    [
      'a topic to produce to',
      framed(header(0, 3), Buffer.of(255, 255, 0, 1, 0, 0, 0, 9), one, malformed, one, Buffer.alloc(8)),
    ],
    ['a group', framed(header(15, 0), one, malformed)],
    ['a client id', framed(Buffer.of(0, 11, 0, 4, 0, 0, 0, 7), malformed, joinOf('a'))],
    [
      'a compact text',
      framed(header(15, 5, 'a', '00'), Buffer.of(2, 0x81, 0x80, 0x04), Buffer.alloc(65_536, 'x'), Buffer.of(0, 0)),
    ],
  ]

  test.each(cases)('%s', async (_name, bytes) => {
    const before = lines().length
    await findCoordinators(healthy, ['a'])
    await untilClosedFor(bytes)
    await untilLogged(before, /text too long/)
  })

  test('a client id that leaves no room for a member id', async () => {
    await findCoordinators(healthy, ['a'])
    const { socket } = await dial()
    const received = new Promise<Buffer>((resolve) => socket.once('data', resolve))
    socket.write(framed(header(11, 4, 'x'.repeat(longest)), joinOf('a')))
    expect((await received).readInt16BE(12)).toBe(79)
    await expectServed()
  })
})

describe('limits', () => {
  beforeAll(() =>
    begin({
      'millrace.log.client.lines.max': 1000,
      'max.connections': 40,
      'max.connections.per.ip': 30,
      'max.connections.per.ip.overrides': '127.0.0.9:2',
      'millrace.first.request.timeout.ms': 500,
      'millrace.request.progress.timeout.ms': 500,
      'connections.max.idle.ms': 3000,
      'millrace.connection.output.bytes.max': 1 << 20,
    }),
  )
  afterAll(end)

  test('max.connections.per.ip limits an address, until its connections close', async () => {
    const first = await Promise.all([dial('127.0.0.9'), dial('127.0.0.9')])
    const third = await dial('127.0.0.9')
    await third.closed
    expect(await untilLogged(0, /max.connections.per.ip \(2\) are open/)).toMatchObject([{ peer: '127.0.0.9' }])
    for (const { socket } of first) socket.destroy()
    // There is room again once the shard has seen them close.
    for (;;) {
      const again = await dial('127.0.0.9')
      again.socket.write(framed(header(18, 0)))
      const response = new Promise((resolve) => again.socket.once('data', () => resolve('responded')))
      if ((await Promise.race([response, again.closed])) === 'responded') break
    }
    await expectServed()
  })

  test('max.connections limits all addresses together', async () => {
    const strangers = await Promise.all(Array.from({ length: 60 }, (_, i) => dial(`127.0.0.${20 + (i % 10)}`)))
    await Promise.all(strangers.map(({ closed }) => closed))
    await untilLogged(0, /max.connections \(40\) are open/)
  })

  test('a client that sends nothing, part of a header or part of a frame times out, and a healthy one does not', async () => {
    const silent = await dial('127.0.0.3')
    const header4 = await dial('127.0.0.3')
    header4.socket.write(Buffer.of(0, 0, 1))
    const trusted = await dial('127.0.0.3')
    trusted.socket.write(framed(header(18, 0)))
    await new Promise((resolve) => trusted.socket.once('data', resolve))
    trusted.socket.write(framed(Buffer.alloc(50_000)).subarray(0, 20_000))
    await Promise.all([silent.closed, header4.closed, trusted.closed])
    await untilLogged(0, /millrace.first.request.timeout.ms/, 2)
    await untilLogged(0, /millrace.request.progress.timeout.ms/)
  })

  test('a long first request must be for a supported API', async () => {
    const before = lines().length
    const claim = Buffer.alloc(10_000)
    claim.writeInt32BE(50_000_000)
    claim.writeInt16BE(555, 4)
    await untilClosedFor(claim)
    await untilLogged(before, /a first request of 50000000 bytes/)
    const long = await dial('127.0.0.4')
    const name = Buffer.alloc(90_000, 'x')
    const frame = framed(
      header(3, 1),
      Buffer.from([0, 0, 0, 3, ...int16(30_000)]),
      name.subarray(0, 30_000),
      int16(30_000),
      name.subarray(0, 30_000),
      int16(30_000),
      name.subarray(0, 30_000),
    )
    long.socket.write(frame.subarray(0, 8000))
    await expectServed()
    long.socket.write(frame.subarray(8000))
    expect(await new Promise((resolve) => long.socket.once('data', () => resolve('responded')))).toBe('responded')
  })

  test('a client that sends thousands of requests and reads no response is closed, and others are served', async () => {
    const { socket } = await Client.connect(broker.port)
    sockets.push(socket)
    socket.pause()
    const many = Buffer.concat(new Array(500).fill(framed(header(18, 0))))
    const before = lines().length
    for (let i = 0; i < 400; i++) socket.write(many)
    await untilLogged(before, /does not read its responses|has not read its responses/)
  })

  test('an idle connection is closed, and one with a waiting fetch is not', async () => {
    const idle = await Client.connect(broker.port)
    const waiting = await Client.connect(broker.port)
    sockets.push(idle.socket, waiting.socket)
    await metadata(idle, [])
    const { highWatermark } = await fetch(waiting, 'well', 0, 0)
    const fetched = fetchAll(waiting, 'well', [[0, highWatermark]], { maxWaitMs: 60_000 })
    await idle.closed
    healthy.close()
    healthy = await Client.connect(broker.port)
    await expectServed()
    expect((await fetched).partitions[0]!.bytes.length).toBeGreaterThan(0)
  })
})

describe.each([1, 2])('memory held by responses, with %d shards', (shards) => {
  beforeAll(() =>
    begin({
      'millrace.shards': shards,
      'millrace.shards.gather.ms': -1,
      'millrace.log.client.lines.max': 1000,
      'millrace.arena.bytes': 32 << 20,
      'millrace.journal.bytes': 16 << 20,
      'socket.request.max.bytes': 8 << 20,
      'group.initial.rebalance.delay.ms': 60_000,
    }),
  )
  afterAll(end)

  test('a client that does not read responses from memory is closed before others run out of it', async () => {
    await createTopic(healthy, 'long', 2)
    const long = batchOf(['v'.repeat(1_000_000)])
    for (let i = 0; i < 8; i++) expect((await produce(healthy, 'long', 0, long)).errorCode).toBe(0)
    // On a busy disk, a batch of 30 KiB may be written once, and then is served from a file: see once-threshold.ts.
    const journaled = batchOf(['v'.repeat(20_000)])
    const batch = batchOf(['v'.repeat(60_000)])
    const pattern = /memory is short, and the client does not read the responses that hold it/
    const after = lines().length
    while (!lines().some(({ msg }, line) => line >= after && pattern.test(msg))) {
      // Each client takes 4 MB of the kernel's memory for TCP, which other tests need too.
      expect(sockets.length, 'the slow readers hold no memory').toBeLessThan(200)
      const slow = await Client.connect(broker.port)
      sockets.push(slow.socket)
      slow.socket.pause()
      const { errorCode, baseOffset } = await produce(healthy, 'long', 1, journaled)
      expect(errorCode).toBe(0)
      // The kernel buffers a few megabytes for a client. The bytes from files fill that, and the rest waits in memory.
      const offsets = [
        [0, 0],
        [1, baseOffset],
      ] as const
      fetchAll(slow, 'long', offsets).catch(() => undefined)
      // One batch holds its whole block, so these fill the rest of it.
      await produceRounds(1, batch)
    }
    await produceRounds(4, batch)
  })

  /** Ten batches at a time share an fsync. */
  async function produceRounds(count: number, batch: Buffer): Promise<void> {
    for (let round = 0; round < count; round++) {
      const produced = await Promise.all(Array.from({ length: 10 }, () => produce(healthy, 'well', 0, batch)))
      expect(produced.map(({ errorCode }) => errorCode)).toEqual(new Array(10).fill(0))
    }
  }

  const fetchForEver = (client: Client, end: number) =>
    fetchAll(client, 'well', [[0, end]], { maxWaitMs: 60_000, minBytes: 1 << 30 })
  /** The join waits for group.initial.rebalance.delay.ms. */
  const joinForEver = (client: Client) => joinGroup(client, `group of ${client.socket.localPort}`)

  test.each([
    ['longer than a block, behind a fetch', 0x110000, fetchForEver],
    ['that reserve a block, behind a fetch', 0xf0000, fetchForEver],
    ['that reserve a block, behind one that joins a group', 0xf0000, joinForEver],
  ])('requests that wait do not keep memory from others: %s', async (_name, length, wait) => {
    const long = Buffer.concat([Buffer.of(0, length >> 16, 0, 0), header(0, 3), Buffer.alloc(5000)])
    const { highWatermark } = await fetch(healthy, 'well', 0, 0)
    for (let i = 0; i < 40; i++) {
      const greedy = await Client.connect(broker.port)
      sockets.push(greedy.socket)
      // A long request is only accepted after a valid first one.
      await metadata(greedy, [])
      wait(greedy, highWatermark).catch(() => undefined)
      metadata(greedy, []).catch(() => undefined)
      greedy.socket.write(long)
    }
    const batch = batchOf(['v'.repeat(60_000)])
    await produceRounds(20, batch)
  })
})

describe('the log', () => {
  beforeAll(() => begin({}))
  afterAll(end)

  test('a flood of bad frames logs few lines, and the number that were left out', async () => {
    const before = lines().length
    for (let round = 0; round < 10; round++) {
      await Promise.all(Array.from({ length: 30 }, () => untilClosedFor(framed(header(777, 1), Buffer.alloc(9)))))
    }
    // The count is logged with the next line, or at the next event after the second is over.
    while (!lines().some(({ leftOut }) => leftOut !== undefined)) await expectServed()
    const logged = lines().slice(before)
    expect(logged.length).toBeLessThan(150)
    const leftOut = logged.reduce((sum, line) => sum + (line.leftOut ?? 0), 0)
    expect(leftOut).toBeGreaterThan(0)
  })

  test('a flood of groups writes few lines', async () => {
    await findCoordinators(healthy, ['a'])
    const before = lines().length
    for (let i = 0; i < 150; i++) (await dial()).socket.write(framed(header(11, 3), joinOf(`group-${i}`)))
    while ((await listGroups(healthy)).groups.length < 150) await expectServed()
    const logged = lines().slice(before)
    expect(logged.filter(({ msg }) => /^group group-/.test(msg)).length).toBeLessThan(100)
  })
})

function int16(value: number): Buffer {
  const bytes = Buffer.alloc(2)
  bytes.writeInt16BE(value)
  return bytes
}

function joinOf(group: string): Buffer {
  const protocol = [Buffer.of(0, 0, 0, 1), int16(1), Buffer.from('p'), Buffer.alloc(4)]
  const timeouts = Buffer.of(0, 0, 0x75, 0x30, 0, 0, 0x75, 0x30)
  return Buffer.concat([
    int16(group.length),
    Buffer.from(group),
    timeouts,
    int16(0),
    int16(1),
    Buffer.from('t'),
    ...protocol,
  ])
}
