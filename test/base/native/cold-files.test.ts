// Sending files that are not in the page cache, on the add-on and on the stand-in: which responses wait for the disk.
//
// The files are cold because they have holes. No file system has a page of a hole in memory until it is read.
import { closeSync, ftruncateSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import {
  CLOSED_BY_US,
  COUNTER_COLD_READ_BYTES,
  COUNTER_COLD_READS,
  COUNTER_SENDFILE_BYTES,
} from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { SmallShard } from './small-shard.ts'

const MEBIBYTE = 1024 * 1024

const cleanups: (() => void)[] = []
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup()
})

/** A file with a hole of `length` bytes, followed by `end`. */
function coldFile(length: number, end: string): number {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-cold-'))
  const descriptor = openSync(join(folder, 'segment'), 'w+')
  ftruncateSync(descriptor, length)
  writeSync(descriptor, end, length)
  cleanups.push(() => rmSync(folder, { recursive: true }))
  return descriptor
}

describe.each([
  { name: 'add-on', native: loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }) },
  { name: 'stand-in', native: loadNative({ MILLRACE_NATIVE: 'off' }) },
])('$name', ({ native }) => {
  const isAddon = native.kind === 'addon'

  function open(): SmallShard {
    const shard = new SmallShard(native)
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

  /** Resolves to the received bytes once there are `length` of them. */
  async function got(socket: Socket, length: number): Promise<Buffer> {
    const chunks: Buffer[] = []
    let received = 0
    for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
      chunks.push(chunk)
      received += chunk.length
      if (received >= length) break
    }
    return Buffer.concat(chunks)
  }

  test('everything arrives in order, and a connection that needs no cold bytes is served first', async () => {
    const shard = open()
    const one = await connected(shard)
    const other = await connected(shard)
    const file = coldFile(5 * MEBIBYTE, 'the end')
    cleanups.push(() => closeSync(file))
    shard.send(one.connection, Buffer.from('first '))
    shard.sendFile(one.connection, file, 100, 5 * MEBIBYTE - 100, 1)
    shard.send(one.connection, Buffer.from(' then '))
    shard.sendFile(one.connection, file, 5 * MEBIBYTE, 7, 2)
    shard.sendFile(other.connection, file, 5 * MEBIBYTE, 7, 3)
    shard.flush()
    if (isAddon) {
      // The flush has returned without blocking.
      expect(shard.happenings).toEqual([['sent', other.connection, 3]])
      expect([shard.counter(COUNTER_COLD_READS), shard.counter(COUNTER_SENDFILE_BYTES)]).toEqual([1, 0])
      // The bytes after the awaited piece are read ahead too.
      expect(shard.counter(COUNTER_COLD_READ_BYTES)).toBe(2 * MEBIBYTE)
    }
    expect(`${await got(other.socket, 7)}`).toBe('the end')
    const hole = 5 * MEBIBYTE - 100
    const received = await got(one.socket, 6 + hole + 6 + 7)
    expect(`${received.subarray(0, 6)}`).toBe('first ')
    expect(received.subarray(6, 6 + hole).equals(Buffer.alloc(hole))).toBe(true)
    expect(`${received.subarray(6 + hole)}`).toBe(' then the end')
    await shard.until(() => shard.happened('sent').length === 3)
    const tokens = shard.happened('sent').filter(([, connection]) => connection === one.connection)
    expect(tokens.map(([, , token]) => token)).toEqual([1, 2])
  })

  test('a connection and its file may be closed while a read is in flight', async () => {
    const shard = open()
    for (let round = 0; round < 20; round++) {
      const { socket, connection } = await connected(shard)
      const file = coldFile(3 * MEBIBYTE, '')
      shard.sendFile(connection, file, 0, 3 * MEBIBYTE, round)
      shard.flush()
      shard.close(connection)
      shard.flush()
      expect(shard.happenings.slice(-2)).toEqual([
        ['sent', connection, round],
        ['closed', connection, CLOSED_BY_US, 0],
      ])
      closeSync(file)
      shard.forget(connection)
      shard.flush()
      socket.destroy()
    }
    // The new connection reuses the last one's number, and gets only its own bytes.
    const { socket, connection } = await connected(shard)
    const file = coldFile(MEBIBYTE, 'mine')
    cleanups.push(() => closeSync(file))
    shard.sendFile(connection, file, 0, MEBIBYTE + 4, 99)
    shard.flush()
    expect(`${(await got(socket, MEBIBYTE + 4)).subarray(MEBIBYTE)}`).toBe('mine')
    await shard.until(() => shard.happened('sent').length === 21)
  })

  test('the reactor may be closed while reads are in flight', async () => {
    const shard = open()
    const links = await Promise.all(Array.from({ length: 8 }, () => connected(shard)))
    const file = coldFile(64 * MEBIBYTE, '')
    for (const [i, { connection }] of links.entries())
      shard.sendFile(connection, file, i * 8 * MEBIBYTE, 8 * MEBIBYTE, i)
    shard.flush()
    shard.closeAll()
    closeSync(file)
    expect(shard.reactor.flush(0, 0)).toBe(0)
  })
})
