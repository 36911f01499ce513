// The operator's HTTP port: `/metrics` for Prometheus, `/livez`, `/healthz` and `/readyz` for probes, and `/console/`
// for browsers.
//
// Thread: control. It never looks at records: requests for the console go to the console's thread.
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { PROMETHEUS_CONTENT_TYPE } from '../observe/prometheus.ts'
import { hasToken } from './bearer.ts'
import { isCertified } from './guards.ts'
import { bodyOf, type HttpListener, type HttpServer, serveHttp } from './server.ts'

const CONNECTIONS_MAX = 64
const CONSOLE = '/console/'
const BODY_BYTES_MAX = 64 << 10
const NO_METRICS_TOKEN = 'set millrace.http.metrics.token, and send it as a bearer token\n'
const WRONG_METRICS_TOKEN = 'send the value of millrace.http.metrics.token as a bearer token\n'

/** A request for the console, as plain data that can be posted to another thread. */
export interface ConsoleRequest {
  readonly method: string
  /** The path includes the query string. */
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
  /** The IP address of the client, or of its proxy. */
  readonly address: string
  /** The client has shown a certificate that the port trusts. */
  readonly isCertified: boolean
}

export interface ConsoleResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export interface Console {
  respond(request: ConsoleRequest): Promise<ConsoleResponse>
}

export interface HttpOptions extends HttpListener {
  /** Unless the metrics are public, /metrics asks for this bearer token. Without one, it serves nobody. */
  readonly metricsToken: string | null
  readonly hasPublicMetrics: boolean
  metrics(): Promise<string>
  /** Resolves to one line for each problem, or to none if the node is healthy. */
  health(): Promise<readonly string[]>
  /** Resolves to one line for each reason why a rolling restart must not go on to the next node. */
  readiness(): Promise<readonly string[]>
  /** Null if this node has no console. */
  readonly consolePages: Console | null
  onError(error: Error): void
}

export function openOperatorPort(options: HttpOptions): Promise<HttpServer> {
  return serveHttp(options, { connectionsMax: CONNECTIONS_MAX }, (request, response) => {
    serve(options, request, response).catch((error) => {
      // A client that leaves in the middle of its request is no failure of the node.
      if (error !== request.errored) options.onError(error)
      send(response, 500, 'text/plain', 'the request failed; the log of the broker says why\n')
    })
  })
}

async function serve(options: HttpOptions, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url = '', headers } = request
  const [path = ''] = url.split('?', 1)
  if (options.consolePages !== null) {
    if (path.startsWith(CONSOLE)) return serveConsole(options, options.consolePages, request, response)
    // Only browsers, which accept HTML, are redirected. Other programs get the usual response.
    const isBrowser = method === 'GET' && headers.accept?.includes('text/html')
    if (isBrowser && (path === '/' || `${path}/` === CONSOLE)) return redirect(response, consoleLocation(headers))
  }
  if (method !== 'GET' && method !== 'HEAD') return send(response, 405, 'text/plain', 'GET only\n')
  const mayRead = options.hasPublicMetrics || hasToken(headers, options.metricsToken)
  // Problems name directories and partitions, as metrics do.
  const shown = (problems: readonly string[], summary: string) =>
    mayRead || problems.length === 0 ? problems : [summary]
  switch (path) {
    case '/metrics':
      if (mayRead) return send(response, 200, PROMETHEUS_CONTENT_TYPE, await options.metrics())
      options.onRefused(request.socket.remoteAddress, 'the token for /metrics is missing or wrong')
      response.setHeader('www-authenticate', 'Bearer')
      return send(response, 401, 'text/plain', options.metricsToken === null ? NO_METRICS_TOKEN : WRONG_METRICS_TOKEN)
    case '/livez':
      return sendVerdict(response, [])
    case '/healthz':
      return sendVerdict(response, shown(await options.health(), 'unhealthy'))
    case '/readyz':
      return sendVerdict(response, shown(await options.readiness(), 'not ready'))
    default: {
      const others = options.consolePages === null ? ' and /readyz' : `, /readyz and ${CONSOLE}`
      return send(response, 404, 'text/plain', `/metrics, /livez, /healthz${others} are here\n`)
    }
  }
}

async function serveConsole(
  options: HttpOptions,
  pages: Console,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { method = '', url: path = '', headers } = request
  const body = await bodyOf(request, BODY_BYTES_MAX)
  if (body === null) {
    response.setHeader('connection', 'close')
    return send(response, 413, 'text/plain', `${BODY_BYTES_MAX} bytes at most\n`)
  }
  const result = await pages.respond({
    method,
    path,
    headers,
    body: body.toString(),
    address: request.socket.remoteAddress ?? '',
    isCertified: isCertified(request.socket),
  })
  if (method === 'POST' && result.status === 401) {
    options.onRefused(request.socket.remoteAddress, 'authentication to the console failed')
  }
  response.writeHead(result.status, result.headers)
  response.end(result.body)
}

/** A proxy may serve this port under a sub-path, so the location is relative, unless the proxy names that path. */
function consoleLocation({ 'x-forwarded-prefix': prefix = '' }: IncomingHttpHeaders): string {
  const path = /^((?:\/[\w~-][\w.~-]*)+)\/?$/.exec(String(prefix))?.[1]
  return path === undefined ? CONSOLE.slice(1) : path + CONSOLE
}

function redirect(response: ServerResponse, location: string): void {
  response.writeHead(302, { location, 'cache-control': 'no-store' })
  response.end()
}

function sendVerdict(response: ServerResponse, problems: readonly string[]): void {
  if (problems.length === 0) send(response, 200, 'text/plain', 'ok\n')
  else send(response, 503, 'text/plain', `${problems.join('\n')}\n`)
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' })
  response.end(body)
}
