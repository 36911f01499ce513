// Plays the server in a TLS handshake on one of Node's sockets.
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { clearTimeout, setTimeout } from '../lib/timers.ts'
import type { TlsOptions } from '../native/tls-contract.ts'
import { nodeTls, secureContextOf } from './node-tls.ts'

export interface AcceptedTls {
  readonly socket: TLSSocket
  /** The client's verified certificate in DER, if it has shown one. */
  readonly certificate: Uint8Array | null
}

/**
 * Resolves to the reason if the handshake fails, which is empty for a peer that left without a word. The caller closes
 * `raw` then.
 */
export function acceptTls(raw: Socket, options: TlsOptions, timeoutMs: number): Promise<AcceptedTls | string> {
  const { peerCertificate } = options
  const socket = new (nodeTls().TLSSocket)(raw, {
    isServer: true,
    secureContext: secureContextOf(options),
    requestCert: peerCertificate !== 'none',
    rejectUnauthorized: peerCertificate === 'required',
  })
  return new Promise<AcceptedTls | string>((resolve) => {
    const timer = setTimeout(() => resolve('it timed out'), timeoutMs).unref()
    const end = (result: AcceptedTls | string) => {
      clearTimeout(timer)
      resolve(result)
    }
    socket.on('error', ({ code, reason, message }: NodeJS.ErrnoException & { reason?: string }) => {
      const isNoTls = /WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/.test(code ?? '')
      end(code === 'ECONNRESET' ? '' : isNoTls ? 'the peer does not speak TLS' : (reason ?? message))
    })
    socket.once('end', () => end('')).once('close', () => end(''))
    socket.once('secure', () => {
      socket.disableRenegotiation()
      const certificate = socket.getPeerX509Certificate()?.raw ?? null
      // Only tls.Server reads the verdict of OpenSSL, and it takes no cached context.
      const error = certificate && (socket as TLSSocket & { ssl: { verifyError(): Error | null } }).ssl.verifyError()
      end(error ? `the peer's certificate is rejected: ${error.message}` : { socket, certificate })
    })
  })
}
