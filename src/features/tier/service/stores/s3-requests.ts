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
import { S3Credentials } from './s3-credentials.ts'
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
/** S3 refuses temporary keys with these error codes and the status 400. It refuses other keys with 403. */
const TOKEN_ERROR_CODES = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired']

/** The regions whose names begin so have domains of their own. All others are under amazonaws.com. */
const DOMAINS_BY_PREFIX = {
  'cn-': 'amazonaws.com.cn',
  'eusc-': 'amazonaws.eu',
  'us-iso-': 'c2s.ic.gov',
  'us-isob-': 'sc2s.sgov.gov',
  'us-isof-': 'csp.hci.ic.gov',
  'eu-isoe-': 'cloud.adc-e.uk',
}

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
  /** The store says that the bucket is in this region, which is not that of the settings. Otherwise it is null. */
  readonly otherRegion: string | null
}

/** An attempt has ended without a complete response. */
class Unreachable extends Error {}

export class S3Requests {
  /** The path of this URL ends with the slash that comes before an object's key. */
  readonly bucketUrl: URL
  readonly #region: string
  readonly #agent: Agent
  readonly #aws4: typeof import('aws4')
  readonly #credentials: S3Credentials

  constructor(settings: S3Settings) {
    this.bucketUrl = bucketUrlOf(settings)
    this.#region = settings.region
    this.#agent = keepingAgent(this.bucketUrl, SOCKETS_MAX)
    this.#aws4 = ownRequire()('aws4')
    this.#credentials = new S3Credentials(settings)
  }

  /** Resolves to the response of the last attempt, whatever its status. Rejects if that attempt got no response. */
  async send(request: S3Request): Promise<S3Response> {
    let deadlineMs: number | undefined
    for (let attempt = 1; ; attempt++) {
      const outcome = await this.#sendWithValidKeys(request, attempt > 1).catch((error) => {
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

  /** A request with refused keys has had no effect, so its repeat with new ones is no retry. */
  async #sendWithValidKeys(request: S3Request, isRetry: boolean): Promise<S3Response> {
    const keys = await this.#keys()
    const response = await this.#sendOnce(request, keys, isRetry)
    const hasNewKeys = refusesKeys(response) && (await this.#credentials.renew(keys))
    return hasNewKeys ? this.#sendOnce(request, await this.#keys(), response.isRetry) : response
  }

  /** A credentials file may be missing for a moment while it is replaced, so a lack of keys is retried too. */
  #keys(): Promise<Credentials> {
    return this.#credentials.current().catch(({ message }: Error) => {
      throw new Unreachable(`there are no keys for ${this.bucketUrl}: ${message}`)
    })
  }

  async #sendOnce(request: S3Request, keys: Credentials, isRetry: boolean): Promise<S3Response> {
    const { path, headers } = this.#signed(request, keys)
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
      const region = /^[\w-]{1,64}$/.exec(`${received['x-amz-bucket-region'] ?? ''}`)?.[0] ?? this.#region
      return {
        status,
        // A gateway that compresses responses marks the etag as weak with `W/`, and If-Match never matches a weak etag.
        etag: received.etag?.replace(/^W\//, '') ?? '',
        retryAfterMs: Number.isNaN(retryAfterSeconds) ? 0 : 1000 * retryAfterSeconds,
        isRetry,
        otherRegion: region === this.#region ? null : region,
        bytes,
      }
    } catch (error) {
      if (!(error instanceof NoResponseError)) throw error
      // A store may close an idle connection, as MinIO does after a 412. That is no failure of the store, so the
      // request is repeated at once, and is not counted. The recursion ends, because each repeat uses up one pooled
      // connection.
      if (error.wasClosedWhileIdle) return this.#sendOnce(request, keys, true)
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

  const [, domain = 'amazonaws.com'] =
    Object.entries(DOMAINS_BY_PREFIX).find(([start]) => region.startsWith(start)) ?? []
  const amazonHost = `s3.${region}.${domain}`
  // Amazon's wildcard certificate does not cover the host name of a bucket whose name has dots.
  if (bucket.includes('.')) return new URL(`https://${amazonHost}/${bucket}/`)
  return new URL(`https://${bucket}.${amazonHost}/`)
}

function refusesKeys({ status, bytes }: S3Response): boolean {
  return status === 401 || status === 403 || (status === 400 && TOKEN_ERROR_CODES.includes(errorCodeOf(bytes) ?? ''))
}

/** Whether the same request may get a better response later. */
function isTransient({ status, bytes }: S3Response): boolean {
  // Waiting does not help against 501 Not Implemented or 507 Insufficient Storage.
  if (status >= 500) return status !== 501 && status !== 507
  // These are Request Timeout and Too Many Requests.
  if (status === 408 || status === 429) return true
  return status >= 400 && TRANSIENT_ERROR_CODES.includes(errorCodeOf(bytes) ?? '')
}
