// The HTTP or HTTPS server behind the operator's port and the schema registry's. Each port brings its own limits and
// responses.
import type { IncomingMessage, RequestListener, Server } from 'node:http'
import type { Server as HttpsServer, ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { HttpConnections } from './connections.ts'

const REQUEST_TIMEOUT_MS = 10_000

export interface HttpListener {
  readonly host: string
  readonly port: number
  /** Null for plain HTTP. */
  readonly tls: ServerOptions | null
  /** A handshake, a token or a login has failed. `reason` has nothing that the client sent. */
  onRefused(address: string | undefined, reason: string): void
}

/** The timeouts are those of Node's server, with its defaults. */
export type HttpLimits = { readonly connectionsMax: number } & Partial<Pick<Server, 'keepAliveTimeout' | 'timeout'>>

export interface HttpServer {
  readonly port: number
  /** New connections of an HTTPS port get these certificates. Open ones stay, unless a CA of clients is gone. */
  renew(tls: ServerOptions | null): void
  close(): void
}

/** Rejects when the address can't be bound. */
export async function serveHttp(
  listener: HttpListener,
  limits: HttpLimits,
  serve: RequestListener,
): Promise<HttpServer> {
  const { connectionsMax, ...timeouts } = limits
  const server = Object.assign(serverOf(listener), timeouts).on('request', serve)
  const connections = new HttpConnections(server, connectionsMax)
  // The error listener stays, so that a failed accept costs only its connection.
  await new Promise<void>((resolve, reject) => server.on('error', reject).listen(listener.port, listener.host, resolve))
  // The owner of the port decides how long the process lives.
  server.unref().on('connection', (socket) => socket.unref())
  let trusted = casOf(listener.tls)
  return {
    port: (server.address() as AddressInfo).port,
    renew(tls) {
      if (tls === null) return
      const https = server as HttpsServer
      https.setSecureContext(tls)
      // Only a handshake checks a client's certificate. The clients of the remaining CAs connect again.
      if (!trusted.isSubsetOf(casOf(tls))) connections.closeAll()
      trusted = casOf(tls)
    },
    close() {
      server.close()
      connections.closeAll()
    },
  }
}

/**
 * Resolves to null if the body is too long, and leaves its rest unread. `hold` sees the size of each piece, and may
 * throw.
 */
export async function bodyOf(
  request: IncomingMessage,
  bytesMax: number,
  hold?: (bytes: number) => void,
): Promise<Buffer | null> {
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of request.iterator({ destroyOnReturn: false })) {
    bytes += piece.length
    if (bytes > bytesMax) return null
    hold?.(piece.length)
    pieces.push(piece)
  }
  return Buffer.concat(pieces)
}

/** Returns the PEM blocks of the CAs whose clients the port trusts. */
function casOf(tls: ServerOptions | null): Set<string> {
  return new Set(tls?.requestCert ? String(tls.ca).match(/-----BEGIN[^-]+-----[^-]+/g) : [])
}

/** Node's modules are loaded here, because a node without an HTTP port needs neither. */
function serverOf({ tls, onRefused }: HttpListener): Server {
  const timeouts = { requestTimeout: REQUEST_TIMEOUT_MS }
  if (tls === null) return process.getBuiltinModule('node:http').createServer(timeouts)
  const https = process.getBuiltinModule('node:https')
  const server = https.createServer({ ...tls, ...timeouts, handshakeTimeout: REQUEST_TIMEOUT_MS })
  return server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, { remoteAddress }: TLSSocket) => {
    // A probe of the port connects and leaves.
    if (code === 'ECONNRESET') return
    const isPlain = code === 'ERR_SSL_HTTP_REQUEST'
    onRefused(remoteAddress, isPlain ? 'this port speaks HTTPS, not HTTP' : `the TLS handshake failed: ${code}`)
  })
}
