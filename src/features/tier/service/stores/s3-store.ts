// Implements `Store` for Amazon S3, and for other stores that speak its protocol. It turns each call into requests, and
// interprets the responses. s3-requests.ts signs, sends and retries them.
//
// Owner: the thread that opened it, which is the tier thread or a `millrace tier` command.
//
// Other stores differ from S3 in small ways, and millrace adapts to them without a setting. A store may refuse
// checksums, want etags without quotes, return no etag for a write, or know only the first version of ListObjects.

import type { XmlElement } from '@rgrove/parse-xml'
import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import type { S3Settings } from '../../config/resolve-tier.ts'
import { S3Requests, type S3Response } from './s3-requests.ts'
import { errorCodeOf, rootOf, textsOf } from './s3-xml.ts'
import { type ByteRange, OBJECT_BYTES_MAX, type Store, type StoredObject } from './store.ts'

// These three limits only guard against a store that misbehaves. They were chosen to lie well above normal use.
const LISTED_NAMES_MAX = 10_000_000
/** Every response may have this many bytes for the XML document that describes an error. */
const ERROR_BYTES_MAX = 64 << 10
/** An error message quotes at most this much of the store's own explanation. */
const EXPLANATION_LENGTH_MAX = 200

/** The query parameter that says where a listing continues. It is absent for the first page. */
type ListCursor = Readonly<Record<string, string>>

export class S3Store implements Store {
  /** probe.ts turns this off if the store wants etags without quotes. */
  quotesEtags = true
  readonly #prefix: string
  readonly #crc32c: Crc32c
  readonly #requests: S3Requests
  /**
   * This turns false for good when the store says that it does not support the checksum header, or responds to a PUT
   * with 501.
   */
  #acceptsChecksums = true

  constructor(settings: S3Settings, crc32c: Crc32c) {
    this.#prefix = settings.prefix
    this.#crc32c = crc32c
    this.#requests = new S3Requests(settings)
  }

  /** A string as `expectedEtag` must match, null requires that there is no object, and undefined sets no condition. */
  async put(key: string, body: Uint8Array, expectedEtag?: string | null): Promise<string | null> {
    const sendsChecksum = this.#acceptsChecksums
    const headers = this.#putHeaders(body, sendsChecksum, expectedEtag)
    const response = await this.#requests.send({
      method: 'PUT',
      path: this.#pathOf(key),
      headers,
      body,
      responseBytesMax: ERROR_BYTES_MAX,
    })

    if (sendsChecksum && refusesChecksums(response)) {
      this.#acceptsChecksums = false
      return this.put(key, body, expectedEtag)
    }

    const isConditional = expectedEtag !== undefined
    if (isConditional && hasConditionFailed(response)) {
      // If the first attempt succeeded and only its response was lost, the retry fails against our own write. The
      // object's content tells whether that has happened.
      return response.isRetry ? this.#etagIfContentIs(key, body) : null
    }

    this.#requireSuccess('PUT', response)
    // The caller needs the etag for its next conditional write, so it is fetched if the store has not sent it.
    if (isConditional && response.etag === '') return this.#etagIfContentIs(key, body)
    return response.etag
  }

  async get(key: string, range?: ByteRange): Promise<StoredObject | null> {
    const headers = range === undefined ? {} : { range: `bytes=${range.position}-${range.position + range.length - 1}` }
    const responseBytesMax = (range?.length ?? OBJECT_BYTES_MAX) + ERROR_BYTES_MAX
    const response = await this.#requests.send({ method: 'GET', path: this.#pathOf(key), headers, responseBytesMax })

    // The status 416 says that the object exists, but ends before the range begins.
    if (response.status === 416) return { bytes: Buffer.alloc(0), etag: '' }
    if (isObjectMissing(response)) return null
    this.#requireSuccess('GET', response)
    return response
  }

  async list(folder: string): Promise<string[]> {
    const prefix = this.#prefix + folder
    const folderUrl = `${this.#requests.bucketUrl}${prefix}`
    const names: string[] = []

    let cursor: ListCursor | null = {}
    while (cursor !== null) {
      const page = await this.#fetchListPage(prefix, cursor)

      // Objects come as `Key` and subfolders as `Prefix`. The response also repeats the requested prefix itself.
      const keysAndPrefixes = [...textsOf(page, 'Key'), ...textsOf(page, 'Prefix')]
      const keys = keysAndPrefixes.filter((key) => key.length > prefix.length)
      for (const key of keys) names.push(key.slice(prefix.length))
      if (names.length > LISTED_NAMES_MAX) throw new Error(`${folderUrl} has more than ${LISTED_NAMES_MAX} objects`)

      cursor = nextCursor(page, keys, cursor, folderUrl)
    }
    return names
  }

  async remove(key: string): Promise<void> {
    const path = this.#pathOf(key)
    const response = await this.#requests.send({ method: 'DELETE', path, responseBytesMax: ERROR_BYTES_MAX })
    if (!isObjectMissing(response)) this.#requireSuccess('DELETE', response)
  }

  close(): void {
    this.#requests.close()
  }

  #putHeaders(body: Uint8Array, sendsChecksum: boolean, expectedEtag?: string | null): Record<string, string> {
    const headers: Record<string, string> = { 'content-length': `${body.length}` }

    if (sendsChecksum) {
      const checksum = Buffer.alloc(4)
      checksum.writeUInt32BE(this.#crc32c(body, 0, body.length, 0) >>> 0)
      headers['x-amz-checksum-crc32c'] = checksum.toString('base64')
    }

    if (expectedEtag === null) {
      headers['if-none-match'] = '*'
    } else if (expectedEtag !== undefined) {
      headers['if-match'] = this.quotesEtags ? expectedEtag : expectedEtag.replaceAll('"', '')
    }
    return headers
  }

  async #fetchListPage(prefix: string, cursor: ListCursor): Promise<XmlElement> {
    const query = new URLSearchParams({ 'list-type': '2', delimiter: '/', prefix, ...cursor })
    const response = await this.#requests.send({ method: 'GET', path: `?${query}`, responseBytesMax: OBJECT_BYTES_MAX })
    this.#requireSuccess('LIST', response)

    // Any other document with the status 200, or one that is cut short, would otherwise pass for a short list.
    const page = rootOf(response.bytes)
    if (page?.name !== 'ListBucketResult') {
      throw new Error(`${this.#requests.bucketUrl} has not responded with a list of objects`)
    }
    return page
  }

  /** Resolves to the object's etag if it has exactly this content, and otherwise to null. */
  async #etagIfContentIs(key: string, content: Uint8Array): Promise<string | null> {
    const stored = await this.get(key)
    return stored?.bytes.equals(content) ? stored.etag : null
  }

  #pathOf(key: string): string {
    return (this.#prefix + key).split('/').map(encodeURIComponent).join('/')
  }

  #requireSuccess(operation: string, { status, bytes, otherRegion }: S3Response): void {
    if (status >= 200 && status < 300) return

    // The store's own text ends up in logs and terminals, so control characters are taken out of it.
    const error = rootOf(bytes)
    const explanation = [...textsOf(error, 'Code'), ...textsOf(error, 'Message')].join(': ')
    const printable = explanation.replace(/\p{C}/gu, ' ').slice(0, EXPLANATION_LENGTH_MAX)
    const refusal = `${this.#requests.bucketUrl} has refused a ${operation} with status ${status} ${printable}`
    // The step comes first, because reports cut a long problem short.
    throw new Error(otherRegion === null ? refusal : `set millrace.tier.s3.region=${otherRegion}: ${refusal}`)
  }
}

/** Returns the cursor of the next page, or null after the last one. `keys` are those of this page. */
function nextCursor(
  page: XmlElement,
  keys: readonly string[],
  cursor: ListCursor,
  folderUrl: string,
): ListCursor | null {
  const [token] = textsOf(page, 'NextContinuationToken')
  const [isTruncated] = textsOf(page, 'IsTruncated')
  const isLastPage = isTruncated === 'false' || (isTruncated === undefined && token === undefined)
  if (isLastPage) return null

  // A store that knows only the first version of ListObjects sends no token. It continues after a marker, which is the
  // page's last key unless the store names one.
  const continuation = token ?? textsOf(page, 'NextMarker')[0] ?? keys.toSorted().at(-1)
  // A store that ignores the cursor would return the same page for ever.
  if (continuation === undefined || Object.values(cursor).includes(continuation)) {
    throw new Error(`${folderUrl} cannot be listed to its end`)
  }
  return token === undefined ? { marker: continuation } : { 'continuation-token': continuation }
}

/** The status alone is not enough: a missing bucket gets a 404 too, and must not pass for an empty store. */
function isObjectMissing({ status, bytes }: S3Response): boolean {
  return status === 404 && errorCodeOf(bytes) === 'NoSuchKey'
}

/** 412 is a condition that does not hold, 409 a lost race with another write, and 404 an If-Match without an object. */
function hasConditionFailed(response: S3Response): boolean {
  return response.status === 412 || response.status === 409 || isObjectMissing(response)
}

/** Whether the store does not support the checksum header. A checksum that merely does not match is a real failure. */
function refusesChecksums({ status, bytes }: S3Response): boolean {
  if (status === 501) return true
  if (status !== 400) return false

  const text = bytes.toString()
  return /checksum/i.test(text) && /(un|not )supported|not ?implemented/i.test(text)
}
