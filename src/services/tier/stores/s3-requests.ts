// Signs and sends requests to a bucket, and retries those that may succeed the next time. No error has a key or a
// signature.
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import type { Agent, IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Credentials } from 'aws4'
import type { S3Settings } from '../../../base/config/tier/resolve-tier.ts'
import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import { joinAndFree } from '../../../base/lib/free-now.ts'
import { ownRequire } from '../../../base/lib/libraries.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import type { StoredObject } from './store.ts'

const SILENCE_MS_MAX = 15_000
const REQUEST_MS_MAX = 300_000
const SOCKETS_MAX = 64
const ATTEMPTS_MAX = 7
const BACKOFF_MS = 50
/** No attempt begins later than this after the first failure, so that a store that hangs is reported. */
const RETRYING_MS_MAX = 10_000

export interface Request {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** It bounds the response. */
  readonly bytesMax: number
}

export interface Response extends StoredObject {
  readonly status: number
  readonly retryAfterMs: number
  /** An earlier attempt may have taken effect. */
  readonly isRetry: boolean
}

class Unreachable extends Error {}

export class S3Requests {
  /** Its path ends with the slash before an object's key. */
  readonly base: URL
  readonly #region: string
  readonly #http: Pick<typeof import('node:http'), 'request' | 'Agent'>
  readonly #agent: Agent
  readonly #aws4: typeof import('aws4')
  readonly #credentials: () => Promise<Credentials>

  constructor({ bucket, region, endpoint, keys }: S3Settings) {
    const require = ownRequire()
    const amazon = `s3.${region}.amazonaws.com`
    // Amazon's certificate does not cover a host name with a bucket that has dots.
    const byPath = endpoint ?? (bucket.includes('.') ? `https://${amazon}` : null)
    this.base = new URL(byPath === null ? `https://${bucket}.${amazon}/` : `${byPath}/${bucket}/`)
    this.#region = region
    this.#http = require(this.base.protocol === 'https:' ? 'node:https' : 'node:http')
    this.#agent = new this.#http.Agent({ keepAlive: true, maxSockets: SOCKETS_MAX })
    this.#aws4 = require('aws4')
    this.#credentials =
      keys === null
        ? require('@aws-sdk/credential-provider-node').defaultProvider({ clientConfig: { region } })
        : async () => keys
  }

  /** Resolves to the last response, whatever its status. */
  async send(request: Request): Promise<Response> {
    let deadlineMs: number | undefined
    for (let attempt = 1; ; attempt++) {
      const outcome = await this.#sendOnce(request, attempt > 1).catch((error) =>
        error instanceof Unreachable ? error : Promise.reject(error),
      )
      const response = outcome instanceof Unreachable ? null : outcome
      if (response !== null && !isTransient(response)) return response
      const backoffMs = backoffMsAfter(attempt - 1, BACKOFF_MS)
      const waitMs = Math.max(backoffMs, response?.retryAfterMs ?? 0) + randomInt(backoffMs)
      deadlineMs ??= realClock.nowMs() + RETRYING_MS_MAX
      if (attempt === ATTEMPTS_MAX || realClock.nowMs() + waitMs > deadlineMs)
        return response ?? Promise.reject(outcome)
      await sleep(waitMs)
    }
  }

  close(): void {
    this.#agent.destroy()
  }

  async #sendOnce(given: Request, isRetry: boolean): Promise<Response> {
    const { method, path, headers, body, bytesMax } = given
    const { host, pathname } = this.base
    const unsigned = {
      host,
      method,
      path: pathname + path,
      headers: { ...headers, 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' },
    }
    const signed = this.#aws4.sign({ ...unsigned, service: 's3', region: this.#region }, await this.#credentials())
    const request = this.#http.request(this.base, {
      method,
      path: signed.path,
      headers: signed.headers,
      agent: this.#agent,
      timeout: SILENCE_MS_MAX,
    })
    const giveUp = () => request.destroy(new Error('no response in time'))
    const timer = setTimeout(giveUp, REQUEST_MS_MAX)
    // An error after the response has begun ends its stream too.
    request
      .on('timeout', giveUp)
      .on('error', () => undefined)
      .end(body)
    try {
      const [response] = (await once(request, 'response')) as [IncomingMessage]
      return {
        status: response.statusCode!,
        // A gateway that compresses makes the etag weak, and If-Match takes no weak one.
        etag: response.headers.etag?.replace(/^W\//, '') ?? '',
        retryAfterMs: 1000 * Number(response.headers['retry-after']) || 0,
        isRetry,
        bytes: await bodyOf(response, bytesMax),
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      // A store may close an idle connection, as MinIO does after a 412. Each retry uses one of them up.
      if (request.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE')) return this.#sendOnce(given, true)
      throw new Unreachable(`${this.base} cannot be reached: ${message || code}`)
    } finally {
      clearTimeout(timer)
      // The caller may reuse the body's memory.
      if (!request.writableFinished) request.destroy()
    }
  }
}

async function bodyOf(response: IncomingMessage, bytesMax: number): Promise<Buffer> {
  const pieces: Buffer[] = []
  let length = 0
  response.on('data', (piece: Buffer) => {
    length += piece.length
    if (length > bytesMax) response.destroy(new Error('its response is too long'))
    else pieces.push(piece)
  })
  await once(response, 'end')
  return joinAndFree(pieces)
}

/** 501 is a missing feature, and 507 a full store. */
function isTransient({ status, bytes }: Response): boolean {
  if (status >= 500) return status !== 501 && status !== 507
  if (status === 408 || status === 429) return true
  return (
    status >= 400 &&
    /<Code>(RequestTimeout|SlowDown|OperationAborted|ConditionalRequestConflict)</.test(bytes.toString())
  )
}
