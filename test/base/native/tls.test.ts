// TLS connections in the reactor, on the add-on and on the stand-in, against node:tls and openssl on 127.0.0.1.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, ftruncateSync, openSync, writeSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  ADD_TLS,
  ADD_TRUSTED,
  CLOSED_BAD_FRAME_LENGTH,
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  CLOSED_OUTPUT_OVERFLOW,
} from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { seededIntegers } from '../../kit/random.ts'
import { hasProgram } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { framed, type SmallShard } from './small-shard.ts'
import { authority, Peer, relayed, TlsShard } from './tls-shard.ts'

const MEBIBYTE = 1 << 20
const request = framed(Buffer.from('a request'))

function fileWith(bytes: Buffer, holeBytes = 0): number {
  const directory = temporaryDirectory('tls')
  const descriptor = openSync(join(directory, 'segment'), 'w+')
  ftruncateSync(descriptor, holeBytes)
  writeSync(descriptor, bytes, 0, bytes.length, holeBytes)
  onTestFinished(() => {
    closeSync(descriptor)
    return removeDirectory(directory)
  })
  return descriptor
}

/** Resolves once the shard has had its turns for whatever is ready. */
async function ticks(shard: SmallShard, count = 3): Promise<void> {
  for (const last = shard.ticks + count; shard.ticks < last;) {
    const before = shard.ticks
    shard.waitMs = 1
    shard.flush()
    await shard.until(() => shard.ticks > before)
  }
}

async function namedAuthorities({ port }: TlsShard, version = '-tls1_3'): Promise<string[]> {
  const openssl = spawn('openssl', ['s_client', '-connect', `127.0.0.1:${port}`, version], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const output = (await openssl.stdout.toArray()).join('')
  expect(output).toContain('Requested Signature Algorithms')
  return output.match(/(?<=^CN ?= ?)\S.*/gm) ?? []
}

test.runIf(hasProgram('openssl'))(
  "the add-on names the issuer of a client's own certificate, and none of more authorities than Java reads",
  async () => {
    const named = (ca: string) =>
      namedAuthorities(
        new TlsShard(loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }), { peerCertificate: 'requested', ca }),
      )
    expect(await named(issueCertificate(authority, { subject: 'alice', hosts: [], days: 1 }).cert)).toEqual([
      'test authority',
    ])
    const many = Array.from({ length: 33 }, (_, i) => createAuthority(`${i}`.padEnd(1000, 'x'), 1).cert)
    expect(await named(many.join(''))).toEqual([])
  },
)

describe.each(['on', 'off'])('with MILLRACE_NATIVE=%s', (mode) => {
  const native = loadNative({ ...process.env, MILLRACE_NATIVE: mode })

  async function connected(shard: TlsShard, maxVersion: 'TLSv1.2' | 'TLSv1.3' = 'TLSv1.3'): Promise<Peer> {
    await shard.listening()
    const client = Peer.secure(shard.port, { maxVersion })
    await Promise.all([once(client.socket, 'secureConnect'), shard.outcome()])
    return client
  }

  test('a request in the same packet as the end of the handshake is served', async () => {
    const shard = await new TlsShard(native).echo(framed).listening()
    const held: Buffer[] = []
    const client = relayed(shard.port, (bytes, wire) => {
      held.push(bytes)
      // The hello goes alone. The rest waits for the record of the request, which has a header, a type and a tag.
      if (held.length === 1) wire.write(bytes)
      else if (bytes.at(-(request.length + 22)) === 23) wire.write(Buffer.concat(held.slice(1)))
    })
    client.socket.once('secureConnect', () => client.socket.write(request))
    expect(await client.got(request.length)).toEqual(request)
  })

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'frames of all sizes arrive whole, however %s records are cut',
    async (version) => {
      const seed = Number(process.env.SEED ?? Date.now() % 1e9)
      const below = seededIntegers(seed)
      const shard = await new TlsShard(native, {}, { eventRows: 256, blocks: 256 }).listening()
      let needs = 0
      shard.onTick = () => {
        for (const [, , length] of shard.happened('need').slice(needs)) {
          // Each long frame has its own run of blocks at the end of the arena.
          const offset = (255 - 8 * ++needs) * shard.options.blockBytes
          expect(length).toBeLessThan(8 * shard.options.blockBytes)
          shard.tables.blockHolders[offset / shard.options.blockBytes]!++
          shard.assign(0, offset)
        }
      }
      const cut = (bytes: Buffer, wire: Duplex) => {
        for (let at = 0, length = 0; at < bytes.length; at += length) {
          length = 1 + below(40_000)
          wire.write(bytes.subarray(at, at + length))
        }
      }
      const client = relayed(shard.port, cut, { maxVersion: version })
      const frames = Array.from({ length: 3000 }, (_, index) =>
        randomBytes(8 + below(index % 300 === 0 ? 500_000 : index % 20 === 0 ? 60_000 : 30)),
      )
      for (const frame of frames) client.socket.write(framed(frame))
      await shard.until(() => shard.frames.length === frames.length || shard.happened('closed').length > 0)
      expect(
        frames.findIndex((frame, index) => !shard.frames[index]?.bytes.equals(frame)),
        `SEED=${seed}`,
      ).toBe(-1)
      expect(shard.holders).toBe(0)
    },
  )

  test('input that is decrypted already waits while the connection is paused, and comes without new bytes', async () => {
    // One record has more frames than the table has rows.
    const shard = await new TlsShard(native, {}, { eventRows: 256 }).listening()
    const client = await connected(shard)
    shard.onTick = () => shard.frames.length > 0 && shard.pause(0)
    client.socket.write(Buffer.concat(Array(1000).fill(request)))
    await shard.until(() => shard.frames.length > 0)
    const count = shard.frames.length
    await ticks(shard)
    expect([count < 1000, shard.frames.length]).toEqual([true, count])
    expect(shard.reactor.release(0)).toBe(-1)
    shard.onTick = () => {}
    shard.resume(0)
    shard.flush()
    await shard.until(() => shard.frames.length === 1000)
  })

  test('input waits without ticks while there is no window', async () => {
    const shard = await new TlsShard(native, {}, { blockBytes: 32 * 1024 }).listening()
    const client = await connected(shard)
    shard.isOutOfBlocks = true
    client.socket.write(Buffer.concat(Array(90).fill(framed(randomBytes(1000)))))
    await shard.until(() => shard.frames.length > 0)
    await ticks(shard, 10)
    const before = shard.ticks
    for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate)
    expect([shard.frames.length < 90, shard.ticks - before < 5]).toEqual([true, true])
    shard.isOutOfBlocks = false
    shard.flush()
    await shard.until(() => shard.frames.length === 90)
  })

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'bytes, leases and files reach a slow reader of %s byte for byte',
    async (version) => {
      const seed = Number(process.env.SEED ?? Date.now() % 1e9)
      const below = seededIntegers(seed)
      const shard = await new TlsShard(native, {}, { outputBytesMax: 8 * MEBIBYTE }).listening()
      const client = await connected(shard, version)
      client.socket.pause()
      const contents = randomBytes(2 * MEBIBYTE)
      const file = fileWith(contents)
      const cold = fileWith(Buffer.from('the end'), MEBIBYTE)
      shard.fill(2 * MEBIBYTE, contents)
      const expected: Buffer[] = []
      const tokens: number[] = []
      for (let token = 0; token < 240; token++) {
        const kind = token % 3
        const length = [0, below(100), 16_384, below(40_000), below(kind === 0 ? 40_000 : 800_000)][below(5)]!
        const start = below(contents.length - length)
        expected.push(contents.subarray(start, start + length))
        if (kind === 0) shard.send(0, expected.at(-1)!)
        else if (kind === 1) shard.sendLeased(0, 2 * MEBIBYTE + start, length, token)
        else shard.sendFile(0, file, start, length, token)
        if (kind !== 0) tokens.push(token)
        if (below(10) === 0) shard.flush()
      }
      shard.sendFile(0, cold, 0, MEBIBYTE + 7, 240)
      shard.flush()
      await ticks(shard)
      expect(shard.happened('sent').length).toBeLessThan(tokens.length)
      client.socket.resume()
      const all = Buffer.concat([...expected, Buffer.alloc(MEBIBYTE), Buffer.from('the end')])
      expect((await client.got(all.length)).equals(all), `SEED=${seed}`).toBe(true)
      await shard.until(() => shard.happened('sent').length > tokens.length)
      expect(shard.happenings).toEqual([...tokens, 240].map((token) => ['sent', 0, token]))
    },
  )

  test('a file that is too short, and a client that never reads, close the connection and return the tokens', async () => {
    const shard = await new TlsShard(native).listening()
    await connected(shard)
    shard.sendFile(0, fileWith(randomBytes(20_000)), 0, 30_000, 1)
    shard.flush()
    await shard.until(() => shard.happenings.length === 2)
    expect(shard.happenings).toEqual([
      ['sent', 0, 1],
      ['closed', 0, CLOSED_BY_ERROR, constants.errno.EIO],
    ])
    Peer.secure(shard.port).socket.pause()
    await shard.outcome(1)
    for (let count = 0; count < 100 && shard.happenings.length === 2; count++) {
      shard.send(1, Buffer.alloc(MEBIBYTE / 2))
      await ticks(shard, 1)
    }
    expect(shard.happenings[2]).toEqual(['closed', 1, CLOSED_OUTPUT_OVERFLOW, 0])
  })

  test('a client that has closed its side still gets its responses, up to the close', async () => {
    const shard = await new TlsShard(native).listening()
    const client = await connected(shard)
    client.socket.end(request)
    await shard.until(() => shard.happenings.length > 0)
    expect([shard.frames.length, shard.happenings]).toEqual([1, [['closed', 0, CLOSED_BY_PEER, 0]]])
    for (const _ of [1, 2, 3]) shard.send(0, request)
    shard.forget(0)
    shard.flush()
    expect(await client.got(3 * request.length)).toHaveLength(3 * request.length)
    expect(await client.closed).toBeNull()
  })

  test('the token of an empty lease returns only when the socket has taken all before it', async () => {
    const shard = await new TlsShard(native).listening()
    const client = await connected(shard)
    client.socket.pause()
    client.socket.end(request)
    await shard.until(() => shard.happened('closed').length > 0)
    const piece = Buffer.alloc(100_000)
    shard.send(0, piece)
    shard.sendLeased(0, 0, 0, 0)
    shard.flush()
    await shard.until(() => shard.happened('sent').length === 1)
    let pieces = 1
    while (shard.happened('sent').length === pieces) {
      shard.send(0, piece)
      shard.sendLeased(0, 0, 0, pieces++)
      await ticks(shard)
    }
    // The last piece may be cut off, but none whose token has returned.
    shard.forget(0)
    shard.flush()
    client.socket.resume()
    await client.closed
    expect((await client.got(0)).length).toBeGreaterThanOrEqual((pieces - 1) * piece.length)
  })

  test('a damaged record closes the connection, and the client is told why', async () => {
    const shard = await new TlsShard(native).listening()
    let isDamaged = false
    const client = relayed(shard.port, (bytes, wire) =>
      wire.write(isDamaged ? Buffer.concat([bytes.subarray(0, -4), Buffer.alloc(4)]) : bytes),
    )
    client.socket.write(request)
    await shard.until(() => shard.frames.length === 1)
    isDamaged = true
    client.socket.write(request)
    await shard.until(() => shard.happenings.length > 0)
    expect([shard.frames.length, shard.happenings]).toEqual([
      1,
      [['closed', 0, CLOSED_BY_ERROR, constants.errno.EPROTO]],
    ])
    const error = await client.closed
    if (mode === 'on') expect(error?.message).toMatch(/bad record mac/)
  })

  test('renegotiation is refused', async () => {
    const client = await connected(new TlsShard(native), 'TLSv1.2')
    client.socket.renegotiate({}, () => {})
    expect((await client.closed)?.message).toMatch(/no renegotiation/)
  })

  test.runIf(hasProgram('openssl'))('a key update is served', async () => {
    const shard = await new TlsShard(native).echo(() => Buffer.from(`response ${++responses}\n`)).listening()
    let responses = 0
    const openssl = spawn('openssl', ['s_client', '-connect', `127.0.0.1:${shard.port}`, '-tls1_3', '-msg'])
    onTestFinished(() => void openssl.kill())
    let output = ''
    for (const stream of [openssl.stdout, openssl.stderr]) stream.on('data', (bytes) => (output += bytes))
    for (const round of [1, 2]) {
      // The letter asks both sides for new keys.
      openssl.stdin.write('K\n')
      await until(() => output.split('KEYUPDATE').length > round)
      openssl.stdin.write(request)
      await until(() => output.includes(`response ${round}`))
    }
    expect(output.match(/<<< .*KeyUpdate/g)).toHaveLength(2)
  })

  test.runIf(hasProgram('openssl')).each(['-tls1_2', '-tls1_3'])(
    'with %s a request for a certificate names the authorities',
    async (version) => {
      const shard = await new TlsShard(native, { peerCertificate: 'requested' }).listening()
      expect(await namedAuthorities(shard, version)).toEqual(['test authority'])
    },
  )

  test('one token may be shorter than a request', async () => {
    const shard = await new TlsShard(native).listening()
    const client = await connected(shard)
    shard.expectToken(0)
    shard.flush()
    client.socket.write(Buffer.concat([framed(Buffer.of(1)), request, framed(Buffer.of(1))]))
    await shard.until(() => shard.happenings.length > 0)
    expect(shard.frames.map(({ bytes }) => bytes.length)).toEqual([1, 9])
    expect(shard.happenings).toEqual([['closed', 0, CLOSED_BAD_FRAME_LENGTH, 1]])
  })

  test.each([
    [0, 1],
    [ADD_TRUSTED, 0],
  ])('with the flags %i a long first frame asks for a place %i times', async (flags, needs) => {
    const shard = await new TlsShard(native, {}, { firstFrameBytesMax: 8192 }).listening()
    shard.onSecured = (descriptor) => shard.add(descriptor, ADD_TLS | flags)
    const client = await connected(shard)
    client.socket.write(framed(Buffer.alloc(30_000)).subarray(0, needs > 0 ? 10_000 : undefined))
    await shard.until(() => shard.frames.length + shard.happenings.length > 0)
    expect([shard.happened('need').length, shard.frames.length]).toEqual([needs, 1 - needs])
  })

  test.runIf(mode === 'on')(
    'a connection moves between reactors with its keys, but not with half a record',
    async () => {
      const first = new TlsShard(native).echo(framed)
      const shards = [first, new TlsShard(native).echo(framed)]
      let sendRest: (() => void) | null = null
      const client = relayed(first.port, (bytes, wire) => {
        wire.write(first.connections.length === 0 ? bytes : bytes.subarray(0, 10))
        if (first.connections.length > 0) sendRest = () => wire.write(bytes.subarray(10))
      })
      await first.outcome()
      for (let round = 0; round < 6; round++) {
        const from = shards[round % 2]!
        const to = shards[1 - (round % 2)]!
        sendRest = null
        client.socket.write(request)
        await until(() => sendRest !== null)
        await ticks(from)
        expect(from.reactor.release(0)).toBe(-1)
        sendRest!()
        await client.got((round + 1) * request.length)
        to.add(from.reactor.release(0), ADD_TLS | ADD_TRUSTED)
      }
      expect(await client.got(0)).toEqual(Buffer.concat(Array(6).fill(request)))
    },
  )
})
