// Tries a certificate in a handshake in memory, so that OpenSSL judges it as a peer would: its chain, uses, key and
// host names.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { TlsOptions } from '../native/tls-contract.ts'
import { acceptTls } from './accept.ts'
import { nodeTls, secureContextOf } from './node-tls.ts'

const HANDSHAKE_MS_MAX = 60_000

export interface Trial {
  /** These options have the certificate. The peer has their versions and ciphers too. */
  readonly shown: TlsOptions
  readonly role: 'server' | 'client'
  /** The certificates that the peer trusts, in PEM. */
  readonly ca: string
  /** The name that the peer expects of a server, if it checks one. */
  readonly host?: string | undefined
}

/** Resolves to the reason why the peer refuses the certificate, or to null. */
export async function refusalIn({ shown, role, ca, host }: Trial): Promise<string | null> {
  const options: TlsOptions = { ...shown, ca, peerCertificate: role === 'client' ? 'required' : 'none' }
  const near: Duplex = wireTo(() => far)
  const far = wireTo(() => near)
  const accepted = acceptTls(far as Socket, options, HANDSHAKE_MS_MAX)
  const client = nodeTls().connect({
    socket: near,
    secureContext: secureContextOf(options),
    rejectUnauthorized: role === 'server',
    checkServerIdentity: (_, certificate) => (host ? nodeTls().checkServerIdentity(host, certificate) : undefined),
  })
  const refused = new Promise<string>((resolve) => client.on('error', ({ message }) => resolve(message)))
  const connected = new Promise<null>((resolve) => client.once('secureConnect', () => resolve(null)))
  const refusal = await Promise.race([
    refused,
    accepted.then((result) => (typeof result === 'string' ? result : connected)),
  ])
  client.destroy()
  far.destroy()
  return refusal
}

function wireTo(other: () => Duplex): Duplex {
  return new Duplex({
    read() {},
    write(bytes, _, done) {
      // OpenSSL must not get a response while it is still writing.
      queueMicrotask(() => other().push(bytes))
      done()
    },
  })
}
