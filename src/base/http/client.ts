// Sends one HTTP request, and reads its response. All of millrace's own requests go through here: to an issuer of
// tokens, to a schema registry and to an object store.
//
// It follows no redirect, so a secret goes to the configured URL only. It uses a proxy if Node is told to, by
// NODE_USE_ENV_PROXY or --use-env-proxy. Node's HTTP modules are loaded with the first request.
import { once } from 'node:events'
import type { Agent, AgentOptions, IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { RequestOptions } from 'node:https'
import { joinAndFree } from '../lib/free-now.ts'
import { clearTimeout, setTimeout } from '../lib/timers.ts'

export interface HttpRequest extends RequestOptions {
  /** The caller may reuse its memory when the request has settled. */
  readonly body?: string | Uint8Array | undefined
  /** It limits the whole exchange. Node's `timeout` limits each silence of the socket. */
  readonly timeoutMs: number
  readonly responseBytesMax: number
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly bytes: Buffer
}

/** A request has ended without a complete response. The message names the cause, and never quotes the URL. */
export class NoResponseError extends Error {
  override name = 'NoResponseError'
  readonly code: string | undefined
  /** After `connect`, the request has not been sent. */
  readonly syscall: string | undefined
  /** The server had closed a connection that was kept from an earlier request. */
  readonly wasClosedWhileIdle: boolean

  constructor({ code, message, syscall }: NodeJS.ErrnoException, isReused: boolean) {
    super(message || code)
    this.code = code
    this.syscall = syscall
    this.wasClosedWhileIdle = isReused && (code === 'ECONNRESET' || code === 'EPIPE')
  }
}

/** Resolves to the response, whatever its status. */
export async function sendHttp(
  url: URL,
  { body, timeoutMs, responseBytesMax, ...options }: HttpRequest,
): Promise<HttpResponse> {
  const request = moduleFor(url).request(url, options)
  // A request that waits for a socket, as for a proxy's tunnel, reports nothing when it is destroyed.
  const failed = Promise.withResolvers<never>()
  const giveUp = (ms: number | undefined) => failed.reject(new Error(`no response in ${ms} ms`))
  const timer = setTimeout(() => giveUp(timeoutMs), timeoutMs)
  if (options.timeout !== undefined) request.on('timeout', () => giveUp(options.timeout))
  const exchange = async (): Promise<HttpResponse> => {
    // An error without a listener would end the thread. It also rejects `once`, or ends the response's stream.
    request.on('error', () => undefined).end(body)
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    return { status: response.statusCode!, headers: response.headers, bytes: await bodyOf(response, responseBytesMax) }
  }

  try {
    const response = await Promise.race([exchange(), failed.promise])
    // A server may respond before it has read the whole body, and the rest must not be sent.
    if (!request.writableFinished) request.destroy()
    return response
  } catch (error) {
    request.destroy()
    throw new NoResponseError(error as Error, request.reusedSocket)
  } finally {
    clearTimeout(timer)
  }
}

/** Returns an agent that keeps connections of its own. Node gives its proxy settings only to the global agent. */
export function keepingAgent(url: URL, socketsMax: number): Agent {
  const { Agent, globalAgent } = moduleFor(url)
  const { proxyEnv } = (globalAgent as { options?: AgentOptions }).options ?? {}
  return new Agent({ keepAlive: true, maxSockets: socketsMax, proxyEnv })
}

function moduleFor({ protocol }: URL) {
  return protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http')
}

async function bodyOf(response: IncomingMessage, bytesMax: number): Promise<Buffer> {
  const pieces: Buffer[] = []
  let length = 0
  // Iterating over the stream would copy the pieces that wait into one.
  response.on('data', (piece: Buffer) => {
    length += piece.length
    if (length > bytesMax) response.destroy(new Error(`its response has more than ${bytesMax} bytes`))
    else pieces.push(piece)
  })
  await once(response, 'end')
  return joinAndFree(pieces)
}
