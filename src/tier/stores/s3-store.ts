// A store that speaks Amazon S3's protocol. No error has a key or a signature.
import { once } from 'node:events'
import type { Agent, IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import type { Credentials } from 'aws4'
import type { S3Settings } from '../../config/tier/resolve-tier.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import { joinAndFree } from '../../lib/free-now.ts'
import { OBJECT_BYTES_MAX, type Range, type Store, type StoredObject } from './store.ts'

const SILENCE_MS_MAX = 15_000
const REQUEST_MS_MAX = 300_000
const SOCKETS_MAX = 64
const NAMES_MAX = 10_000_000
const ERROR_BYTES_MAX = 64 << 10

type Headers = Readonly<Record<string, string>>

interface Response extends StoredObject {
  readonly status: number
}

export class S3Store implements Store {
  readonly #settings: S3Settings
  readonly #crc32c: Crc32c
  /** Its path ends with the slash before an object's key. */
  readonly #base: URL
  readonly #http: Pick<typeof import('node:http'), 'request' | 'Agent'>
  readonly #agent: Agent
  readonly #aws4: typeof import('aws4')
  readonly #credentials: () => Promise<Credentials>
  #takesChecksums = true

  constructor(settings: S3Settings, crc32c: Crc32c) {
    const { bucket, region, endpoint, keys } = settings
    const require = createRequire(import.meta.url)
    const amazon = `s3.${region}.amazonaws.com`
    // Amazon's certificate does not cover a host name with a bucket that has dots.
    const byPath = endpoint ?? (bucket.includes('.') ? `https://${amazon}` : null)
    this.#base = new URL(byPath === null ? `https://${bucket}.${amazon}/` : `${byPath}/${bucket}/`)
    this.#settings = settings
    this.#crc32c = crc32c
    this.#http = require(this.#base.protocol === 'https:' ? 'node:https' : 'node:http')
    this.#agent = new this.#http.Agent({ keepAlive: true, maxSockets: SOCKETS_MAX })
    this.#aws4 = require('aws4')
    this.#credentials =
      keys === null
        ? require('@aws-sdk/credential-provider-node').defaultProvider({ clientConfig: { region } })
        : async () => keys
  }

  async put(key: string, bytes: Uint8Array, expected?: string | null): Promise<string | null> {
    const [checksum, hasChecksum] = [Buffer.alloc(4), this.#takesChecksums]
    checksum.writeUInt32BE(this.#crc32c(bytes, 0, bytes.length, 0) >>> 0)
    const headers = {
      'content-length': `${bytes.length}`,
      ...(hasChecksum && { 'x-amz-checksum-crc32c': checksum.toString('base64') }),
      ...(expected !== undefined && (expected === null ? { 'if-none-match': '*' } : { 'if-match': expected })),
    }
    const response = await this.#send('PUT', this.#pathOf(key), headers, ERROR_BYTES_MAX, bytes)
    if (response.status === 501 && hasChecksum) {
      this.#takesChecksums = false
      return this.put(key, bytes, expected)
    }
    const hasLost = response.status === 412 || response.status === 409 || isMissing(response)
    return expected !== undefined && hasLost ? null : this.#successful('PUT', response).etag
  }

  async get(key: string, range?: Range): Promise<StoredObject | null> {
    const headers = range === undefined ? {} : { range: `bytes=${range.position}-${range.position + range.length - 1}` }
    const response = await this.#send(
      'GET',
      this.#pathOf(key),
      headers,
      (range?.length ?? OBJECT_BYTES_MAX) + ERROR_BYTES_MAX,
    )
    return isMissing(response) ? null : this.#successful('GET', response)
  }

  async list(folder: string): Promise<string[]> {
    const [prefix, names] = [this.#settings.prefix + folder, [] as string[]]
    for (let token: string | undefined = ''; token !== undefined; ) {
      const query: URLSearchParams = new URLSearchParams({
        'list-type': '2',
        delimiter: '/',
        prefix,
        ...(token && { 'continuation-token': token }),
      })
      const xml = this.#successful('LIST', await this.#send('GET', `?${query}`, {}, OBJECT_BYTES_MAX)).bytes.toString()
      if (!xml.includes('</ListBucketResult>'))
        throw new Error(`${this.#base} has not responded with a list of objects`)
      for (const key of [...elements(xml, 'Key'), ...elements(xml, 'Prefix')])
        if (key.length > prefix.length) names.push(key.slice(prefix.length))
      if (names.length > NAMES_MAX) throw new Error(`${this.#base}${prefix} has more than ${NAMES_MAX} objects`)
      token = elements(xml, 'NextContinuationToken')[0]
    }
    return names
  }

  async remove(key: string): Promise<void> {
    const response = await this.#send('DELETE', this.#pathOf(key), {}, ERROR_BYTES_MAX)
    if (!isMissing(response)) this.#successful('DELETE', response)
  }

  close(): void {
    this.#agent.destroy()
  }

  #pathOf(key: string): string {
    return (this.#settings.prefix + key).split('/').map(encodeURIComponent).join('/')
  }

  #successful(what: string, response: Response): Response {
    if (response.status >= 200 && response.status < 300) return response
    const said = ['Code', 'Message'].flatMap((name) => elements(response.bytes.toString(), name)).join(': ')
    throw new Error(
      `${this.#base} has refused a ${what} with status ${response.status} ${said.replace(/\p{C}/gu, ' ').slice(0, 200)}`,
    )
  }

  async #send(method: string, path: string, headers: Headers, bytesMax: number, body?: Uint8Array): Promise<Response> {
    const { host, pathname } = this.#base
    const unsigned = {
      host,
      method,
      path: pathname + path,
      headers: { ...headers, 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' },
    }
    const signed = this.#aws4.sign(
      { ...unsigned, service: 's3', region: this.#settings.region },
      await this.#credentials(),
    )
    const request = this.#http.request(this.#base, {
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
        etag: response.headers.etag ?? '',
        bytes: await bodyOf(response, bytesMax),
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      // A store may close an idle connection, as MinIO does after a 412. Each retry uses one of them up.
      if (request.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE'))
        return this.#send(method, path, headers, bytesMax, body)
      throw new Error(`${this.#base} cannot be reached: ${message || code}`)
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

/** A missing bucket has status 404 too, and is a failure. */
function isMissing({ status, bytes }: Response): boolean {
  return status === 404 && bytes.includes('<Code>NoSuchKey<')
}

/** Our keys have no character that XML escapes. */
function elements(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>([^<]+)<`, 'g')), ([, text]) => text!)
}
