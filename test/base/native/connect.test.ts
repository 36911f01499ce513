// Connections that the reactor opens, each history played on the add-on and on the stand-in, over 127.0.0.1.
import { once } from 'node:events'
import { createServer } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { errnoOf } from '../../../src/base/lib/errno.ts'
import { CLOSED_BY_ERROR, CLOSED_BY_PEER, WINDOW_OFFSET } from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { framed, SmallShard } from './small-shard.ts'

const shards: SmallShard[] = []
afterEach(() => {
  for (const shard of shards.splice(0)) shard.closeAll()
})

describe.each([
  { name: 'add-on', native: loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }) },
  { name: 'stand-in', native: loadNative({ MILLRACE_NATIVE: 'off' }) },
])('$name', ({ native }) => {
  function open(): Promise<SmallShard> {
    const shard = new SmallShard(native)
    shards.push(shard)
    return shard.listening()
  }

  /** `requester` opens a connection to `responder`. */
  async function connected(requester: SmallShard, responder: SmallShard) {
    const opened = requester.connect(responder.port)
    requester.flush()
    await responder.until(() => responder.connections.length === 1)
    return { opened, accepted: responder.connections[0]! }
  }

  test('bytes sent before the connection is established arrive, and so do the responses', async () => {
    const requester = await open()
    const responder = await open()
    const connection = requester.connect(responder.port)
    expect(requester.reactor.peer(connection)).toBe(`127.0.0.1:${responder.port}`)
    requester.send(connection, framed(Buffer.alloc(100, 7)))
    requester.flush()
    await responder.until(() => responder.frames.length === 1)
    responder.send(responder.connections[0]!, framed(Buffer.alloc(50_000, 8)))
    responder.flush()
    await requester.until(() => requester.frames.length === 1)
    expect(responder.frames[0]!.bytes).toEqual(Buffer.alloc(100, 7))
    expect(requester.frames).toEqual([{ connection, bytes: Buffer.alloc(50_000, 8) }])
    expect([requester.holders, responder.holders]).toEqual([0, 0])
  })

  test('a refused connection closes with its errno', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as { port: number }
    await new Promise((resolve) => server.close(resolve))
    const shard = await open()
    const connection = shard.connect(port)
    shard.send(connection, framed(Buffer.alloc(100)))
    shard.flush()
    await shard.until(() => shard.happenings.length > 0)
    expect(shard.happenings).toEqual([['closed', connection, CLOSED_BY_ERROR, errnoOf('ECONNREFUSED')]])
    shard.forget(connection)
    shard.flush()
    expect(shard.connect(port)).toBe(connection)
  })

  test('the other side closes it', async () => {
    const requester = await open()
    const responder = await open()
    const { opened, accepted } = await connected(requester, responder)
    responder.close(accepted)
    responder.flush()
    await requester.until(() => requester.happenings.length > 0)
    expect(requester.happenings).toEqual([['closed', opened, CLOSED_BY_PEER, 0]])
  })

  test('responses are read while accepted connections have used up their memory', async () => {
    const requester = await open()
    const responder = await open()
    const { opened, accepted } = await connected(requester, responder)
    const client = responder.connect(requester.port)
    await requester.until(() => requester.connections.length === 1)
    requester.isOutOfBlocks = true
    for (let i = 0; i < 100; i++) responder.send(client, framed(Buffer.alloc(2000, 1)))
    responder.flush()
    await requester.until(() => requester.tables.window[WINDOW_OFFSET]! < 0)
    responder.send(accepted, framed(Buffer.alloc(100, 2)))
    responder.flush()
    await requester.until(() => requester.frames.at(-1)!.bytes[0] === 2)
    expect(requester.frames.at(-1)!.connection).toBe(opened)
    expect(requester.frames.length).toBeLessThan(101)
    requester.isOutOfBlocks = false
    requester.flush()
    await requester.until(() => requester.frames.length === 101)
  })

  test.each([
    ['localhost', 80],
    ['127.0.0.1', 0],
    ['127.0.0.1', 65_536],
    ['', 80],
  ])('%j and port %i are rejected', async (address, port) => {
    const { reactor } = await open()
    expect(() => reactor.connect(address, port)).toThrow(expect.objectContaining({ code: 'EINVAL' }))
  })
})
