// Signs HTTP requests to a bucket, sends them, and retries those that may succeed the next time. s3-store.ts builds the
// requests, and decides what a response means.
//
// Owner: the thread that opened the store, which is the tier thread or a `millrace tier` command.
//
// It uses `aws4` over `node:https` instead of the AWS SDK's S3 client, which is larger, and took about twice the CPU
// time for each GB in one comparison. The libraries are loaded in the constructor, so only a user of a bucket pays for
// them.
//
// Invariant: no error message contains an access key or a signature, because these messages reach logs and the console.
import { randomInt } from 'node:crypto'
import type { Agent } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Credentials, Request } from 'aws4'
import { keepingAgent, NoResponseError, sendHttp } from '../../../../base/http/client.ts'
import { backoffMsAfter } from '../../../../base/lib/backoff.ts'
import { ownRequire } from '../../../../base/lib/libraries.ts'
import { realClock } from '../../../../base/lib/real-env.ts'
import type { S3Settings } from '../../config/resolve-tier.ts'
import { errorCodeOf } from './s3-xml.ts'
import type { StoredObject } from './store.ts'

// The limits below were chosen, not measured. The times weigh riding out a slow store against reporting a dead one.

/** An attempt fails if its socket is silent for this long. */
const SILENCE_MS_MAX = 15_000
/** An attempt also fails if it takes this long in all, which catches a store that trickles its response. */
const ATTEMPT_MS_MAX = 300_000
/** This leaves room for the cache's 32 downloads and for the uploads and checks that go on beside them. */
const SOCKETS_MAX = 64
const ATTEMPTS_MAX = 7
const FIRST_BACKOFF_MS = 50
/** No attempt begins later than this after the first failure, so that a store that hangs is reported. */
const RETRYING_MS_MAX = 10_000

/** S3 sends these error codes with a 4xx status, although the same request may succeed later. */
const TRANSIENT_ERROR_CODES = ['RequestTimeout', 'SlowDown', 'OperationAborted', 'ConditionalRequestConflict']

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  /** The encoded key or the query string, which is appended to the bucket's URL. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** The attempt fails if the body of the response is longer. */
  readonly responseBytesMax: number
}

export interface S3Response extends StoredObject {
  readonly status: number
  /** The wait that the `Retry-After` header asks for, or 0. */
  readonly retryAfterMs: number
  /** The request was sent more than once, so an earlier attempt may already have taken effect. */
  readonly isRetry: boolean
}

/** An attempt has ended without a complete response. */
class Unreachable extends Error {}

export class S3Requests {
  /** The path of this URL ends with the slash that comes before an object's key. */
  readonly bucketUrl: URL
  readonly #region: string
  readonly #agent: Agent
  readonly #aws4: typeof import('aws4')
  readonly #credentials: () => Promise<Credentials>

  constructor(settings: S3Settings) {
    const { region, keys } = settings
    const require = ownRequire()
    this.bucketUrl = bucketUrlOf(settings)
    this.#region = region
    this.#agent = keepingAgent(this.bucketUrl, SOCKETS_MAX)
    this.#aws4 = require('aws4')

    // Without keys in the settings, AWS's default credential chain provides them.
    if (keys === null) {
      // The SDK's own agent would reach STS without Node's proxy.
      const clientConfig = { region, requestHandler: { httpsAgent: require('node:https').globalAgent } }
      this.#credentials = require('@aws-sdk/credential-provider-node').defaultProvider({ clientConfig })
    } else {
      this.#credentials = async () => keys
    }
  }

  /** Resolves to the response of the last attempt, whatever its status. Rejects if that attempt got no response. */
  async send(request: S3Request): Promise<S3Response> {
    let deadlineMs: number | undefined
    for (let attempt = 1; ; attempt++) {
      const outcome = await this.#sendOnce(request, attempt > 1).catch((error) => {
        if (error instanceof Unreachable) return error
        throw error
      })
      const response = outcome instanceof Unreachable ? null : outcome
      if (response !== null && !isTransient(response)) return response

      // The random part keeps requests that failed together from returning together.
      const backoffMs = backoffMsAfter(attempt - 1, FIRST_BACKOFF_MS)
      const waitMs = Math.max(backoffMs, response?.retryAfterMs ?? 0) + randomInt(backoffMs)
      deadlineMs ??= realClock.nowMs() + RETRYING_MS_MAX

      const isLastAttempt = attempt === ATTEMPTS_MAX || realClock.nowMs() + waitMs > deadlineMs
      if (isLastAttempt) {
        if (response === null) throw outcome
        return response
      }
      await sleep(waitMs)
    }
  }

  close(): void {
    this.#agent.destroy()
  }

  async #sendOnce(request: S3Request, isRetry: boolean): Promise<S3Response> {
    const { path, headers } = this.#signed(request, await this.#credentials())
    try {
      const {
        status,
        headers: received,
        bytes,
      } = await sendHttp(this.bucketUrl, {
        ...request,
        path,
        headers,
        agent: this.#agent,
        timeout: SILENCE_MS_MAX,
        timeoutMs: ATTEMPT_MS_MAX,
      })
      const retryAfterSeconds = Number(received['retry-after'])
      return {
        status,
        // A gateway that compresses responses marks the etag as weak with `W/`, and If-Match never matches a weak etag.
        etag: received.etag?.replace(/^W\//, '') ?? '',
        retryAfterMs: Number.isNaN(retryAfterSeconds) ? 0 : 1000 * retryAfterSeconds,
        isRetry,
        bytes,
      }
    } catch (error) {
      if (!(error instanceof NoResponseError)) throw error
      // A store may close an idle connection, as MinIO does after a 412. That is no failure of the store, so the
      // request is repeated at once, and is not counted. The recursion ends, because each repeat uses up one pooled
      // connection.
      if (error.wasClosedWhileIdle) return this.#sendOnce(request, true)
      throw new Unreachable(`${this.bucketUrl} cannot be reached: ${error.message}`)
    }
  }

  /** The signature leaves out the body, which saves a SHA-256 of each upload. s3-store.ts sends a CRC instead. */
  #signed({ method, path, headers }: S3Request, credentials: Credentials): Request {
    const unsigned = {
      host: this.bucketUrl.host,
      method,
      path: this.bucketUrl.pathname + path,
      headers: { ...headers, 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' },
      service: 's3',
      region: this.#region,
    }
    return this.#aws4.sign(unsigned, credentials)
  }
}

/** A custom endpoint gets the bucket in the path. Amazon gets it in the host name where that is possible. */
function bucketUrlOf({ bucket, region, endpoint }: S3Settings): URL {
  if (endpoint !== null) return new URL(`${endpoint}/${bucket}/`)

  // Amazon's wildcard certificate does not cover the host name of a bucket whose name has dots.
  const amazonHost = `s3.${region}.amazonaws.com`
  if (bucket.includes('.')) return new URL(`https://${amazonHost}/${bucket}/`)
  return new URL(`https://${bucket}.${amazonHost}/`)
}

/** Whether the same request may get a better response later. */
function isTransient({ status, bytes }: S3Response): boolean {
  // Waiting does not help against 501 Not Implemented or 507 Insufficient Storage.
  if (status >= 500) return status !== 501 && status !== 507
  // These are Request Timeout and Too Many Requests.
  if (status === 408 || status === 429) return true
  return status >= 400 && TRANSIENT_ERROR_CODES.includes(errorCodeOf(bytes) ?? '')
}
