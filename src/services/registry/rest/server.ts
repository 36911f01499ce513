// The registry's HTTP port. It refuses browsers' cross-site requests, and bounds the memory of requests in flight.
import { isUtf8 } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import { isLoopback } from '../../../base/config/listeners.ts'
import { hasToken } from '../../../base/http/bearer.ts'
import {
  CERTIFICATE_NEEDED,
  isCertified,
  isForeign,
  isForHost,
  loopbackHosts,
  SAFE_HEADERS,
} from '../../../base/http/guards.ts'
import { bodyOf, type HttpServer, serveHttp } from '../../../base/http/server.ts'
import type { RegistryResponse, RegistryStart } from '../contract.ts'
import { Code, refuse } from '../state/errors.ts'
import type { Access, Rights } from './access.ts'
import { type Holding, InFlightLimits } from './in-flight-limits.ts'

const HTTP_LIMITS = { connectionsMax: 1024, keepAliveTimeout: 30_000, timeout: 60_000 }
const BODY_BYTES_MAX = 4 << 20
const HEADERS = {
  ...SAFE_HEADERS,
  'content-type': 'application/vnd.schemaregistry.v1+json',
  'cache-control': 'no-store',
}

export interface Service {
  readonly access: Access
  respond(method: string, url: string, body: string, rights: Rights): Promise<RegistryResponse>
  responseTo(error: unknown): RegistryResponse
  onRefused(address: string | undefined, reason: string): void
}

export function listen(start: RegistryStart, service: Service): Promise<HttpServer> {
  const { listener, https, token, needsLogin, needsCertificate } = start
  const hosts = needsLogin || !isLoopback(listener.host) ? null : loopbackHosts(listener.host)
  const limits = new InFlightLimits()

  async function serve(request: IncomingMessage, holding: Holding): Promise<RegistryResponse> {
    const { hold } = holding
    const { method = '', url = '', headers, socket } = request
    // The registry has no pages, so every Origin is foreign.
    if (isForeign(headers) || headers.origin !== undefined)
      refuse(Code.Forbidden, 'Requests of web pages are not allowed.')
    if (!isForHost(headers, hosts))
      refuse(Code.OtherHost, 'The registry is not served under this name: send the Host localhost.')
    if (needsCertificate && !isCertified(socket) && !hasToken(headers, token))
      refuse(Code.Unauthenticated, `Unauthorized: ${CERTIFICATE_NEEDED}.`)
    hold(0)
    const rights = await service.access.rightsOf(headers.authorization ?? '', socket.remoteAddress ?? '')
    if (needsLogin) holding.belongTo(rights.caller.principal)
    const isRead = method === 'GET' || method === 'HEAD'
    const response = await service.respond(
      isRead ? 'GET' : method,
      url,
      isRead ? '' : await textOf(request, hold),
      rights,
    )
    if (isRead) hold(response.body.length)
    return response
  }

  const address = { ...listener, tls: https, onRefused: service.onRefused }
  return serveHttp(address, HTTP_LIMITS, async (request, response) => {
    const holding = limits.begin()
    // A pipelined response that never gets the socket has no event of its own.
    const closed = new Promise<void>((resolve) => {
      const { socket } = request
      const end = () => resolve(void socket.off('close', end))
      socket.setMaxListeners(0).once('close', end)
      response.once('close', end)
    })
    const { status, body } = await serve(request, holding).catch(service.responseTo)
    if (status === Code.Unauthenticated) response.setHeader('www-authenticate', 'Basic realm="millrace", Bearer')
    response.writeHead(status, { ...HEADERS, 'content-length': Buffer.byteLength(body) }).end(body)
    request.resume()
    await closed
    holding.release()
  })
}

async function textOf(request: IncomingMessage, hold: (bytes: number) => void): Promise<string> {
  const body = await bodyOf(request, BODY_BYTES_MAX, hold).catch((error) => {
    if (request.readableAborted) refuse(Code.BadRequest, 'The body is incomplete.')
    throw error
  })
  if (body === null) refuse(Code.BodyTooLarge, `The body has more than ${BODY_BYTES_MAX} bytes.`)
  return isUtf8(body) ? body.toString() : refuse(Code.BadRequest, 'The body is not UTF-8.')
}
