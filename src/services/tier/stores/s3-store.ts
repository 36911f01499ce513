// A store that speaks Amazon S3's protocol, or one of its dialects.
import type { S3Settings } from '../../../base/config/tier/resolve-tier.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { type Response, S3Requests } from './s3-requests.ts'
import { OBJECT_BYTES_MAX, type Range, type Store, type StoredObject } from './store.ts'

const NAMES_MAX = 10_000_000
const ERROR_BYTES_MAX = 64 << 10
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

export class S3Store implements Store {
  quotesEtags = true
  readonly #prefix: string
  readonly #crc32c: Crc32c
  readonly #requests: S3Requests
  #takesChecksums = true

  constructor(settings: S3Settings, crc32c: Crc32c) {
    this.#prefix = settings.prefix
    this.#crc32c = crc32c
    this.#requests = new S3Requests(settings)
  }

  async put(key: string, body: Uint8Array, expected?: string | null): Promise<string | null> {
    const checksum = Buffer.alloc(4)
    const hasChecksum = this.#takesChecksums
    checksum.writeUInt32BE(this.#crc32c(body, 0, body.length, 0) >>> 0)
    const headers = {
      'content-length': `${body.length}`,
      ...(hasChecksum && { 'x-amz-checksum-crc32c': checksum.toString('base64') }),
      ...(expected === null && { 'if-none-match': '*' }),
      ...(typeof expected === 'string' && { 'if-match': this.quotesEtags ? expected : expected.replaceAll('"', '') }),
    }
    const response = await this.#requests.send({
      method: 'PUT',
      path: this.#pathOf(key),
      headers,
      body,
      bytesMax: ERROR_BYTES_MAX,
    })
    if (hasChecksum && refusesChecksums(response)) {
      this.#takesChecksums = false
      return this.put(key, body, expected)
    }
    if (expected === undefined) return this.#successful('PUT', response).etag
    // A retry loses against its own first attempt, if only the response to that was lost.
    if (response.status === 412 || response.status === 409 || isMissing(response))
      return response.isRetry ? this.#etagIfEqual(key, body) : null
    return this.#successful('PUT', response).etag || this.#etagIfEqual(key, body)
  }

  async get(key: string, range?: Range): Promise<StoredObject | null> {
    const headers = range === undefined ? {} : { range: `bytes=${range.position}-${range.position + range.length - 1}` }
    const bytesMax = (range?.length ?? OBJECT_BYTES_MAX) + ERROR_BYTES_MAX
    const response = await this.#requests.send({ method: 'GET', path: this.#pathOf(key), headers, bytesMax })
    if (response.status === 416) return { bytes: Buffer.alloc(0), etag: '' }
    return isMissing(response) ? null : this.#successful('GET', response)
  }

  async list(folder: string): Promise<string[]> {
    const { base } = this.#requests
    const prefix = this.#prefix + folder
    const names = [] as string[]
    for (let page: Record<string, string> = {}; ; ) {
      const path = `?${new URLSearchParams({ 'list-type': '2', delimiter: '/', prefix, ...page })}`
      const xml = `${this.#successful('LIST', await this.#requests.send({ method: 'GET', path, bytesMax: OBJECT_BYTES_MAX })).bytes}`
      if (!xml.includes('</ListBucketResult>')) throw new Error(`${base} has not responded with a list of objects`)
      const keys = [...elements(xml, 'Key'), ...elements(xml, 'Prefix')].filter((key) => key.length > prefix.length)
      for (const key of keys) names.push(key.slice(prefix.length))
      if (names.length > NAMES_MAX) throw new Error(`${base}${prefix} has more than ${NAMES_MAX} objects`)
      const [token] = elements(xml, 'NextContinuationToken')
      const [isTruncated] = elements(xml, 'IsTruncated')
      if (isTruncated === 'false' || (isTruncated ?? token) === undefined) return names
      // A store that knows only the first version of ListObjects pages by a marker.
      const next = token ?? elements(xml, 'NextMarker')[0] ?? keys.sort().at(-1)
      if (next === undefined || Object.values(page).includes(next))
        throw new Error(`${base}${prefix} cannot be listed to its end`)
      page = { [token === undefined ? 'marker' : 'continuation-token']: next }
    }
  }

  async remove(key: string): Promise<void> {
    const response = await this.#requests.send({ method: 'DELETE', path: this.#pathOf(key), bytesMax: ERROR_BYTES_MAX })
    if (!isMissing(response)) this.#successful('DELETE', response)
  }

  close(): void {
    this.#requests.close()
  }

  async #etagIfEqual(key: string, body: Uint8Array): Promise<string | null> {
    const found = await this.get(key)
    return found?.bytes.equals(body) ? found.etag : null
  }

  #pathOf(key: string): string {
    return (this.#prefix + key).split('/').map(encodeURIComponent).join('/')
  }

  #successful(what: string, response: Response): Response {
    if (response.status >= 200 && response.status < 300) return response
    const said = ['Code', 'Message'].flatMap((name) => elements(response.bytes.toString(), name)).join(': ')
    throw new Error(
      `${this.#requests.base} has refused a ${what} with status ${response.status} ${said.replace(/\p{C}/gu, ' ').slice(0, 200)}`,
    )
  }
}

/** A missing bucket has status 404 too, and is a failure. */
function isMissing({ status, bytes }: Response): boolean {
  return status === 404 && bytes.includes('<Code>NoSuchKey<')
}

/** A checksum that does not match is no such refusal. */
function refusesChecksums({ status, bytes }: Response): boolean {
  return (
    status === 501 ||
    (status === 400 && /checksum/i.test(`${bytes}`) && /(un|not )supported|not ?implemented/i.test(`${bytes}`))
  )
}

function elements(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>([^<]+)<`, 'g')), ([, text]) =>
    text!.replace(
      /&(?:(amp|lt|gt|quot|apos)|#(x?[\da-fA-F]+));/g,
      (_, entity, code) => ENTITIES[entity] ?? String.fromCharCode(Number(`0${code}`)),
    ),
  )
}
