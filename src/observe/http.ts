// The operator's HTTP port: `/metrics` for Prometheus, `/healthz` for whoever restarts brokers, `/console/` for people.
//
// Thread: control. It never looks at a client's bytes: what the console is asked goes to the console's own thread.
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

/** What the console is asked, as it may be sent to another thread. */
export interface ConsoleRequest {
  readonly method: string
  readonly httpVersion: string
  /** With its query. */
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export interface ConsoleAnswer {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export interface Console {
  answer(request: ConsoleRequest): Promise<ConsoleAnswer>
  close(): void
}

export interface HttpOptions {
  readonly host: string
  readonly port: number
  metrics(): Promise<string>
  /** What is wrong, in words; nothing when all is well. */
  health(): Promise<readonly string[]>
  /** Answers people in a browser. Null: this node has no console. */
  readonly people: Console | null
  onError(error: Error): void
}

export class HttpPort {
  readonly port: number
  readonly #server: Server
  readonly #console: Console | null

  /** Rejects when the address can't be bound. */
  static async open(options: HttpOptions): Promise<HttpPort> {
    const server = createServer({ requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
      answer(options, request, response).catch((error) => {
        options.onError(error)
        send(response, 500, 'text/plain', 'the broker could not answer; its log says why\n')
      })
    })
    server.maxConnections = CONNECTIONS_MAX
    // The owner of the port decides how long the process lives.
    server.unref().on('connection', (socket) => socket.unref())
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(options.port, options.host, resolve)
    })
    return new HttpPort(server, options.people)
  }

  private constructor(server: Server, people: Console | null) {
    this.#server = server
    this.#console = people
    this.port = (server.address() as AddressInfo).port
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    this.#console?.close()
  }
}

async function answer(options: HttpOptions, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url = '', headers } = request
  const [path = ''] = url.split('?', 1)
  if (options.people !== null) {
    if (path.startsWith(CONSOLE)) return answerPerson(options.people, request, response)
    // Only a browser asks for a page: programs find here what they always have.
    const isPerson = method === 'GET' && headers.accept?.includes('text/html')
    if (isPerson && (path === '/' || `${path}/` === CONSOLE)) return redirect(response, CONSOLE)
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
      const others = options.people === null ? '/metrics and /healthz' : `/metrics, /healthz and ${CONSOLE}`
      return send(response, 404, 'text/plain', `${others} are here\n`)
    }
  }
}

async function answerPerson(asked: Console, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url: path = '', httpVersion, headers } = request
  const body = await bodyOf(request)
  if (body === null) {
    response.setHeader('connection', 'close')
    return send(response, 413, 'text/plain', `${BODY_BYTES_MAX} bytes at most\n`)
  }
  const answer = await asked.answer({ method, httpVersion, path, headers, body })
  response.writeHead(answer.status, answer.headers)
  response.end(answer.body)
}

/** Null: it is too long. What is left of it goes with the connection. */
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
