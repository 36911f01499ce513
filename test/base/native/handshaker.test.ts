// TLS handshakes on the add-on and on the stand-in, against node:tls on 127.0.0.1.
import { spawnSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { Duplex } from 'node:stream'
import { connect, createServer as createTlsServer } from 'node:tls'
import { Worker } from 'node:worker_threads'
import { describe, expect, onTestFinished, test } from 'vitest'
import { addonPath } from '../../../src/base/native/addon-path.ts'
import { ADD_OUTBOUND, ADD_TLS, ADD_TRUSTED } from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { freePort } from '../../kit/ports.ts'
import { until } from '../../kit/until.ts'
import { framed } from './small-shard.ts'
import { authority, node, Peer, SERVER, TlsShard } from './tls-shard.ts'

const REJECTED = "the peer's certificate is rejected: "
const alice = issueCertificate(authority, { subject: 'alice', hosts: [], days: 1 })
const expired = issueCertificate(authority, {
  subject: 'old',
  hosts: ['localhost'],
  days: 1,
  notBefore: Date.UTC(2020, 0),
})
const otherAuthority = createAuthority('other authority', 1)
const stranger = issueCertificate(otherAuthority, { subject: 'alice', hosts: ['localhost'], days: 1 })
const request = framed(Buffer.from('a request'))

function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => connect({ socket: new Duplex({ read() {}, write: resolve }) }))
}

async function listening(server: Server): Promise<number> {
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

describe.each(['on', 'off'])('with MILLRACE_NATIVE=%s', (mode) => {
  const native = loadNative({ ...process.env, MILLRACE_NATIVE: mode })

  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('%s', (maxVersion) => {
    test('the server chooses the cipher, and a client without a certificate has none', async () => {
      const shard = await new TlsShard(native, { peerCertificate: 'requested' }).echo(framed).listening()
      const client = Peer.secure(shard.port, { maxVersion })
      client.socket.write(request)
      expect(await client.got(request.length)).toEqual(request)
      expect(shard.outcomes).toMatchObject([{ ticket: 0, certificate: null, error: '' }])
      expect(client.socket.getProtocol()).toBe(maxVersion)
      expect(client.socket.getCipher().standardName).toMatch(/AES_128_GCM/)
    })

    test('a certificate is reported, also to a client that offers its last session', async () => {
      const shard = await new TlsShard(native, { peerCertificate: 'required' }).echo(framed).listening()
      let session: Buffer | undefined
      for (const index of [0, 1]) {
        const client = Peer.secure(shard.port, { maxVersion, ...alice, session })
        client.socket.write(request)
        await client.got(request.length)
        expect(Buffer.from(shard.outcomes[index]!.certificate!)).toEqual(new X509Certificate(alice.cert).raw)
        expect(client.socket.isSessionReused()).toBe(false)
        session = client.socket.getSession()
      }
    })

    test.each([
      ['no certificate', 'required', {}, 'peer did not return a certificate'],
      ['an expired one', 'required', expired, `${REJECTED}certificate has expired`],
      [
        "a stranger's",
        'requested',
        stranger,
        new RegExp(`^${REJECTED}unable to (get local issuer|verify the first) certificate$`),
      ],
      [
        'a self-signed one',
        'required',
        otherAuthority,
        /rejected: (self.signed certificate|un\w+ certificate purpose)$/,
      ],
    ] as const)('a client with %s is refused', async (_, peerCertificate, identity, reason) => {
      const shard = await new TlsShard(native, { peerCertificate }).listening()
      const client = Peer.secure(shard.port, { maxVersion, ...identity })
      client.socket.write(request)
      expect(await shard.outcome()).toMatchObject({
        descriptor: -1,
        certificate: null,
        error: expect.stringMatching(reason),
      })
      await client.closed
      expect(shard.connections).toEqual([])
    })
  })

  test('every certificate of the truststore is trusted, a root or not', async () => {
    const shard = await new TlsShard(native, { peerCertificate: 'required', ca: stranger.cert }).listening()
    Peer.secure(shard.port, stranger)
    expect((await shard.outcome()).error).toBe('')
  })

  test.each([
    ['another version', { minVersion: 'TLSv1.3', ciphers12: '' }, { maxVersion: 'TLSv1.2' }, 'unsupported protocol'],
    [
      'only a newer version',
      { maxVersion: 'TLSv1.2', ciphers13: '' },
      { minVersion: 'TLSv1.3' },
      'unsupported protocol',
    ],
    ['other ciphers', {}, { ciphers: 'TLS_CHACHA20_POLY1305_SHA256' }, 'no shared cipher'],
  ] as const)('a client with %s is told so', async (_, server, options, reason) => {
    const shard = await new TlsShard(native, server).listening()
    const client = Peer.secure(shard.port, options)
    expect((await shard.outcome()).error).toBe(reason)
    expect((await client.closed)?.message).toMatch(/alert/)
  })

  test('peers that speak no TLS, leave, or stall', async () => {
    const shard = await new TlsShard(native, {}, {}, 400).listening()
    const hello = await clientHello()
    Peer.plain(shard.port).socket.write(request)
    expect((await shard.outcome(0)).error).toBe('the peer does not speak TLS')
    Peer.plain(shard.port).socket.end()
    expect(await shard.outcome(1)).toMatchObject({ descriptor: -1, error: '' })
    Peer.plain(shard.port).socket.end(hello.subarray(0, 20))
    expect((await shard.outcome(2)).error).toBe('the peer closed the connection')
    const silent = Peer.plain(shard.port)
    const stalled = Peer.plain(shard.port)
    stalled.socket.write(hello)
    await Promise.all([silent.closed, stalled.closed, shard.outcome(4)])
    expect(shard.outcomes.slice(3).map(({ error }) => error)).toEqual(['it timed out', 'it timed out'])
  })

  test('stalled handshakes beyond the bound give way to a healthy one', async () => {
    const shard = await new TlsShard(native).echo(framed).listening()
    const beginning = (await clientHello()).subarray(0, 20)
    for (let count = 1; count <= 520; count++) {
      Peer.plain(shard.port).socket.write(beginning)
      // The listener's backlog is short.
      if (count % 104 === 0) await until(() => shard.accepted === count)
    }
    await shard.outcome(7)
    const client = Peer.secure(shard.port)
    client.socket.write(request)
    expect(await client.got(request.length)).toEqual(request)
    const stalled = shard.outcomes.filter(({ error }) => error === 'it stalled while other handshakes were waiting')
    expect([stalled.length, shard.outcomes.length]).toEqual([9, 10])
  })

  test('new options count for new handshakes, and open connections stay', async () => {
    const shard = await new TlsShard(native).echo(framed).listening()
    const first = Peer.secure(shard.port)
    await shard.outcome()
    expect(() => shard.handshaker.configure(0, { ...SERVER, key: alice.key })).toThrow(/key values mismatch/)
    const renewed = issueCertificate(authority, { subject: 'renewed', hosts: ['127.0.0.1'], days: 1 })
    shard.handshaker.configure(0, { ...SERVER, ...renewed })
    for (const [client, name] of [
      [first, 'node'],
      [Peer.secure(shard.port), 'renewed'],
    ] as const) {
      client.socket.write(request)
      await client.got(request.length)
      expect(client.socket.getPeerCertificate().subject.CN).toBe(name)
    }
  })

  test('discard and close end their sockets, and nothing is reported after close', async () => {
    const shard = await new TlsShard(native).listening()
    shard.onSecured = (descriptor) => shard.handshaker.discard(descriptor)
    await Peer.secure(shard.port).closed
    const stalled = Peer.plain(shard.port)
    stalled.socket.write(await clientHello())
    await stalled.got(1)
    shard.handshaker.close()
    await stalled.closed
    expect(shard.outcomes).toHaveLength(1)
  })

  test('a socket without a handshake is not added as TLS, and a note is taken once', async () => {
    const shard = await new TlsShard(native).listening()
    const client = Peer.plain(shard.port)
    const descriptor = await new Promise<number>((resolve) => (shard.onAccepted = resolve))
    for (const note of ['first', 'User:zoë \ud800']) native.attachNote(descriptor, note)
    expect([native.takeNote(descriptor), native.takeNote(descriptor)]).toEqual(['User:zoë \ud800', ''])
    expect(() => shard.add(descriptor, ADD_TLS)).toThrow(/EPROTO/)
    await client.closed
  })

  describe('as a client', () => {
    async function connectTo(port: number, host: string, checksHost = true) {
      const shard = await new TlsShard(native).listening()
      shard.onSecured = (descriptor) => shard.add(descriptor, ADD_TLS | ADD_OUTBOUND | ADD_TRUSTED)
      shard.handshaker.configure(1, { ...SERVER, ...alice, peerCertificate: 'required' })
      shard.handshaker.connect(7, 1, '127.0.0.1', port, host, checksHost)
      return { shard, ...(await shard.outcome()) }
    }

    test.each(['localhost', '127.0.0.1'])('it shows its certificate to %s, and gets a response', async (host) => {
      const server = createTlsServer({ ...node, ca: authority.cert, requestCert: true }, (socket) => {
        socket.on('error', () => {})
        socket.once('data', () => socket.write(framed(Buffer.from(`hello, ${socket.getPeerCertificate().subject.CN}`))))
      })
      const { shard, ticket, error } = await connectTo(await listening(server), host)
      expect([ticket, error]).toEqual([7, ''])
      shard.send(0, request)
      shard.flush()
      await shard.until(() => shard.frames.length > 0)
      expect(`${shard.frames[0]!.bytes}`).toBe('hello, alice')
    })

    test.each([
      [node, 'elsewhere.test', true, `${REJECTED}hostname mismatch`],
      [node, '127.0.0.2', true, `${REJECTED}IP address mismatch`],
      [node, 'elsewhere.test', false, /^$/],
      [expired, 'localhost', false, `${REJECTED}certificate has expired`],
      [stranger, 'localhost', false, `${REJECTED}unable to`],
    ])('it judges the certificate of the server (%#)', async (identity, host, checksHost, reason) => {
      const server = createTlsServer(identity, (socket) => socket.on('error', () => {}))
      expect((await connectTo(await listening(server), host, checksHost)).error).toMatch(reason)
    })

    test('it says why nobody answers in TLS', async () => {
      expect((await connectTo(await freePort(), 'localhost')).error).toBe('connection refused')
      const web = createServer((socket) =>
        socket
          .on('error', () => {})
          .resume()
          .write('HTTP/1.1 400 Bad Request\r\n\r\n'),
      )
      expect((await connectTo(await listening(web), 'localhost')).error).toBe('the peer does not speak TLS')
    })
  })
})

describe('the end of the thread that owns a handshaker', () => {
  /**
   * Its handshaker plays both sides, and begins a new handshake whenever one ends. It calls `end` in the midst of them.
   */
  const busy = (end: string) => `
    const addon = require(${JSON.stringify(addonPath())})
    let ended = 0
    const handshaker = new addon.Handshaker(20000, (ticket, descriptor) => {
      if (descriptor >= 0) handshaker.discard(descriptor)
      if (ticket === 1 && ended < 2000) handshaker.connect(1, 0, '127.0.0.1', port, 'localhost', true)
      if (++ended === 20) ${end}
    })
    handshaker.configure(0, ${JSON.stringify({ ...SERVER, peerCertificate: 'required' })})
    const acceptor = new addon.Acceptor((descriptor) => handshaker.accept(0, 0, descriptor))
    const port = acceptor.listen(0, '127.0.0.1', 0, 128)
    for (let count = 0; count < 16; count++) handshaker.connect(1, 0, '127.0.0.1', port, 'localhost', true)
    setTimeout(() => [acceptor, handshaker], 20000)`

  test('a worker that is terminated closes the sockets of its handshakes', async () => {
    const worker = new Worker(busy("require('node:worker_threads').parentPort.postMessage(port)"), { eval: true })
    const [port] = await once(worker, 'message')
    const stalled = Peer.plain(port)
    stalled.socket.write(await clientHello())
    await stalled.got(1)
    expect(await worker.terminate()).toBe(1)
    await stalled.closed
  })

  test('a process exits with its own code', () => {
    const { status, signal, stderr } = spawnSync(process.execPath, ['-'], {
      input: busy('process.exit(5)'),
      encoding: 'utf8',
    })
    expect({ status, signal, stderr }).toEqual({ status: 5, signal: null, stderr: '' })
  })
})
