// The operator's HTTP port: `/metrics` for Prometheus, `/healthz` for liveness probes, and `/console/` for browsers.
//
// Thread: control. It never looks at records: requests for the console go to the console's thread.
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import { PROMETHEUS_CONTENT_TYPE } from './prometheus.ts'

const CONNECTIONS_MAX = 64
const REQUEST_TIMEOUT_MS = 10_000
const CONSOLE = '/console/'
const BODY_BYTES_MAX = 64 << 10

/** A request for the console, as plain data that can be posted to another thread. */
export interface ConsoleRequest {
  readonly method: string
  readonly httpVersion: string
  /** The path includes the query string. */
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export interface ConsoleResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export interface Console {
  respond(request: ConsoleRequest): Promise<ConsoleResponse>
  close(): void
}

export interface HttpOptions {
  readonly host: string
  readonly port: number
  metrics(): Promise<string>
  /** Resolves to one line for each problem, or to none if the node is healthy. */
  health(): Promise<readonly string[]>
  /** Null if this node has no console. */
  readonly consolePages: Console | null
  onError(error: Error): void
}

export class HttpPort {
  readonly port: number
  readonly #server: Server
  readonly #console: Console | null

  /** Rejects when the address can't be bound. */
  static async open(options: HttpOptions): Promise<HttpPort> {
    const server = createServer({ requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
      serve(options, request, response).catch((error) => {
        options.onError(error)
        send(response, 500, 'text/plain', 'the request failed; the log of the broker says why\n')
      })
    })
    server.maxConnections = CONNECTIONS_MAX
    // The owner of the port decides how long the process lives.
    server.unref().on('connection', (socket) => socket.unref())
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(options.port, options.host, resolve)
    })
    return new HttpPort(server, options.consolePages)
  }

  private constructor(server: Server, consolePages: Console | null) {
    this.#server = server
    this.#console = consolePages
    this.port = (server.address() as AddressInfo).port
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    this.#console?.close()
  }
}

async function serve(options: HttpOptions, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url = '', headers } = request
  const [path = ''] = url.split('?', 1)
  if (options.consolePages !== null) {
    if (path.startsWith(CONSOLE)) return serveConsole(options.consolePages, request, response)
    // Only browsers, which accept HTML, are redirected. Other programs get the usual response.
    const isBrowser = method === 'GET' && headers.accept?.includes('text/html')
    if (isBrowser && (path === '/' || `${path}/` === CONSOLE)) return redirect(response, CONSOLE)
  }
  if (method !== 'GET' && method !== 'HEAD') return send(response, 405, 'text/plain', 'GET only\n')
  switch (path) {
    case '/metrics':
      return send(response, 200, PROMETHEUS_CONTENT_TYPE, await options.metrics())
    case '/healthz': {
      const problems = await options.health()
      const words = problems.length === 0 ? ['ok'] : problems
      return send(response, problems.length === 0 ? 200 : 503, 'text/plain', `${words.join('\n')}\n`)
    }
    default: {
      const others = options.consolePages === null ? '/metrics and /healthz' : `/metrics, /healthz and ${CONSOLE}`
      return send(response, 404, 'text/plain', `${others} are here\n`)
    }
  }
}

async function serveConsole(pages: Console, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url: path = '', httpVersion, headers } = request
  const body = await bodyOf(request)
  if (body === null) {
    response.setHeader('connection', 'close')
    return send(response, 413, 'text/plain', `${BODY_BYTES_MAX} bytes at most\n`)
  }
  const result = await pages.respond({ method, httpVersion, path, headers, body })
  response.writeHead(result.status, result.headers)
  response.end(result.body)
}

/** Resolves to null if the body is too long. The rest of it is dropped with the connection. */
async function bodyOf(request: IncomingMessage): Promise<string | null> {
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of request.iterator({ destroyOnReturn: false })) {
    bytes += (piece as Buffer).length
    if (bytes > BODY_BYTES_MAX) return null
    pieces.push(piece as Buffer)
  }
  return Buffer.concat(pieces).toString()
}

function redirect(response: ServerResponse, location: string): void {
  response.writeHead(302, { location, 'cache-control': 'no-store' })
  response.end()
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' })
  response.end(body)
}
