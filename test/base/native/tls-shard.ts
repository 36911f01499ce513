// A small shard behind a handshaker, and the node:tls clients that its tests connect with.
import { connect as connectPlain, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { onTestFinished } from 'vitest'
import { ADD_TLS, type Native } from '../../../src/base/native/contract.ts'
import type { Handshaker, TlsOptions } from '../../../src/base/native/tls-contract.ts'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { until } from '../../kit/until.ts'
import { type ShardOptions, SmallShard } from './small-shard.ts'

export const authority = createAuthority('test authority', 30)
export const node = issueCertificate(authority, { subject: 'node', hosts: ['localhost', '127.0.0.1'], days: 1 })

export const SERVER: TlsOptions = {
  ...node,
  ca: authority.cert,
  peerCertificate: 'none',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
  ciphers12: 'ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384',
  ciphers13: 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384',
}

export interface Outcome {
  readonly ticket: number
  readonly descriptor: number
  readonly certificate: Uint8Array | null
  readonly error: string
}

/** Slot 0 serves the shard's port. Everything is closed when the test ends. */
export class TlsShard extends SmallShard {
  readonly handshaker: Handshaker
  readonly outcomes: Outcome[] = []
  /** Gets the socket of each handshake that succeeds. */
  onSecured = (descriptor: number): unknown => this.add(descriptor, ADD_TLS)
  #tickets = 0
  #onOutcome = () => {}

  constructor(native: Native, tls: Partial<TlsOptions> = {}, options: Partial<ShardOptions> = {}, timeoutMs = 20_000) {
    super(native, options)
    this.handshaker = native.createHandshaker(timeoutMs, (ticket, descriptor, certificate, error) => {
      this.outcomes.push({ ticket, descriptor, certificate, error })
      if (descriptor >= 0) this.onSecured(descriptor)
      this.#onOutcome()
    })
    this.handshaker.configure(0, { ...SERVER, ...tls })
    this.onAccepted = (descriptor) => this.handshaker.accept(this.#tickets++, 0, descriptor)
    onTestFinished(() => {
      this.handshaker.close()
      this.closeAll()
    })
  }

  get accepted(): number {
    return this.#tickets
  }

  echo(frame: (bytes: Uint8Array) => Uint8Array): this {
    this.onFrame = (connection, bytes) => this.send(connection, frame(bytes))
    return this
  }

  async outcome(index = 0): Promise<Outcome> {
    while (this.outcomes.length <= index) await new Promise<void>((resolve) => (this.#onOutcome = resolve))
    return this.outcomes[index]!
  }
}

/** A client that collects what it gets. */
export class Peer<Kind extends Socket = TLSSocket> {
  readonly socket: Kind
  /** Resolves once the other side has closed, to the error if there was one. */
  readonly closed: Promise<NodeJS.ErrnoException | null>
  readonly #chunks: Buffer[] = []
  #length = 0

  static secure(port: number, options: ConnectionOptions = {}): Peer {
    return new Peer(connect({ port, host: '127.0.0.1', ca: authority.cert, ...options }))
  }

  static plain(port: number): Peer<Socket> {
    return new Peer(connectPlain({ port, host: '127.0.0.1', noDelay: true }))
  }

  constructor(socket: Kind) {
    this.socket = socket
    this.closed = new Promise((resolve) =>
      socket
        .on('error', resolve)
        .on('end', () => resolve(null))
        .on('close', () => resolve(null)),
    )
    socket.on('data', (chunk: Buffer) => {
      this.#chunks.push(chunk)
      this.#length += chunk.length
    })
    onTestFinished(() => void socket.destroy())
  }

  /** Resolves to everything that has come, once that is `count` bytes or more. */
  async got(count: number): Promise<Buffer> {
    await until(() => this.#length >= count)
    return Buffer.concat(this.#chunks)
  }
}

/** A client whose encrypted bytes pass through `pass`, which writes them to the socket when and how it likes. */
export function relayed(
  port: number,
  pass: (bytes: Buffer, wire: Duplex) => void,
  options: ConnectionOptions = {},
): Peer {
  const wire = Peer.plain(port).socket
  const socket = new Duplex({
    read() {},
    write(bytes, _, done) {
      pass(bytes, wire)
      done()
    },
  })
  wire.on('data', (bytes) => socket.push(bytes)).on('close', () => socket.push(null))
  return Peer.secure(port, { socket, ...options })
}
