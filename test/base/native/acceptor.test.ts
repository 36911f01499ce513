// Listening sockets, on the add-on and on the stand-in.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { errnoOf } from '../../../src/base/lib/errno.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { freePort } from '../../kit/ports.ts'
import { SmallShard } from './small-shard.ts'

const cleanups: (() => void)[] = []
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup()
})

describe.each([
  { name: 'add-on', native: loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }) },
  { name: 'stand-in', native: loadNative({ MILLRACE_NATIVE: 'off' }) },
])('$name', ({ native }) => {
  /** An acceptor whose sockets go to a reactor, and the listeners that it has reported. */
  function open() {
    const shard = new SmallShard(native)
    const listeners: number[] = []
    const acceptor = native.createAcceptor((descriptor, listener) => {
      listeners.push(listener)
      shard.onAccepted(descriptor)
    })
    cleanups.push(() => {
      acceptor.close()
      shard.closeAll()
    })
    return { acceptor, listeners }
  }

  async function reaches(port: number, host: string): Promise<boolean> {
    const socket = connect({ port, host })
    cleanups.push(() => socket.destroy())
    try {
      await once(socket, 'connect')
      return true
    } catch {
      return false
    }
  }

  test('reports which listener a connection came in on', async () => {
    const { acceptor, listeners } = open()
    const first = await acceptor.listen(10, '127.0.0.1', 0, 16)
    const second = await acceptor.listen(20, '127.0.0.2', 0, 16)
    const probes = [await reaches(second, '127.0.0.2'), await reaches(first, '127.0.0.1')]
    while (listeners.length < 2) await new Promise((resolve) => setImmediate(resolve))
    expect(probes).toEqual([true, true])
    expect(listeners).toEqual([20, 10])
  })

  test('binds an ephemeral port, or the requested one', async () => {
    const { acceptor } = open()
    const port = await acceptor.listen(0, '127.0.0.1', 0, 16)
    expect(port).toBeGreaterThan(0)
    expect(await acceptor.listen(1, '127.0.0.2', port, 16)).toBe(port)
  })

  test('fails on an address that is in use', async () => {
    const taken = createServer().listen(0, '127.0.0.1')
    cleanups.push(() => taken.close())
    await once(taken, 'listening')
    const { port } = taken.address() as { port: number }
    const { acceptor } = open()
    await expect(async () => acceptor.listen(0, '127.0.0.1', port, 16)).rejects.toThrow(
      expect.objectContaining({ code: 'EADDRINUSE', errno: errnoOf('EADDRINUSE') }),
    )
  })

  test.each(['localhost', '', '127.0.0.1.5', ':::1'])('rejects an address that is not numeric: %j', async (address) => {
    const { acceptor } = open()
    await expect(async () => acceptor.listen(0, address, 0, 16)).rejects.toThrow(
      expect.objectContaining({ code: 'EINVAL' }),
    )
  })

  test.each([-1, 65_536])('rejects an invalid port: %i', async (port) => {
    const { acceptor } = open()
    await expect(async () => acceptor.listen(0, '127.0.0.1', port, 16)).rejects.toThrow(
      expect.objectContaining({ code: 'EINVAL' }),
    )
  })

  test('the unspecified IPv6 address serves both families, another one only its own', async () => {
    const { acceptor } = open()
    const both = await acceptor.listen(0, '::', 0, 16)
    expect(await reaches(both, '127.0.0.1')).toBe(true)
    expect(await reaches(both, '::1')).toBe(true)
    const six = await acceptor.listen(0, '::1', 0, 16)
    expect(await reaches(six, '::1')).toBe(true)
    expect(await reaches(six, '127.0.0.1')).toBe(false)
  })

  test('frees its port at once when it is closed', async () => {
    const { acceptor } = open()
    const port = await acceptor.listen(0, '127.0.0.1', 0, 16)
    acceptor.close()
    acceptor.close()
    const { acceptor: next } = open()
    expect(await next.listen(0, '127.0.0.1', port, 16)).toBe(port)
    await expect(async () => acceptor.listen(0, '127.0.0.1', 0, 16)).rejects.toThrow()
  })

  test('frees a port whose binding its close has overtaken', async () => {
    const port = await freePort()
    const { acceptor } = open()
    const binding = acceptor.listen(0, '127.0.0.1', port, 16)
    acceptor.close()
    await Promise.allSettled([binding])
    expect(await reaches(port, '127.0.0.1')).toBe(false)
  })
})
