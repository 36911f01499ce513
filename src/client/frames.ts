// The framing of requests and responses on a client's connection: a 4-byte length, followed by that many bytes.
import { joinAndFree } from '../base/lib/free-now.ts'
import { FRAME_SIZE_BYTES } from '../base/model/protocol-values.ts'
import { requestHeaderVersion, responseHeaderVersion } from '../base/wire/generated/apis.ts'
import { Reader } from '../base/wire/reader.ts'
import { RequestHeader, ResponseHeader, readResponseHeader, writeRequestHeader } from '../base/wire/request-header.ts'
import { type RecordsSource, Writer } from '../base/wire/writer.ts'

/** The limit for a response frame, and for its decoded size. */
const RESPONSE_BYTES_MAX = 256 << 20

export type WriteBody = (writer: Writer) => void

/** Shorter records are copied, since that costs less than another piece. */
const LENT_BYTES_MIN = 4096

/** Records that stay unchanged until their response, so that a request need not copy them. */
export class LentRecords implements RecordsSource {
  readonly bytes: Uint8Array
  readonly byteLength: number

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.byteLength = bytes.length
  }
}

class RequestWriter extends Writer {
  readonly lent: { readonly mark: number; readonly bytes: Uint8Array }[] = []

  protected override appendRecords(source: RecordsSource): void {
    if (!(source instanceof LentRecords)) super.appendRecords(source)
    else if (source.byteLength < LENT_BYTES_MIN) this.writeRaw(source.bytes)
    else this.lent.push({ mark: this.mark, bytes: source.bytes })
  }
}

/** Encodes a complete request, including its length prefix. */
export function requestFrame(...request: Parameters<typeof requestPieces>): Buffer {
  return Buffer.concat(requestPieces(...request))
}

export function requestPieces(
  apiKey: number,
  apiVersion: number,
  correlationId: number,
  clientId: string,
  writeBody: WriteBody,
): Uint8Array[] {
  const writer = new RequestWriter(Buffer.allocUnsafe(512))
  const header = new RequestHeader()
  header.requestApiKey = apiKey
  header.requestApiVersion = apiVersion
  header.correlationId = correlationId
  header.clientId = clientId
  writer.writeInt32(0)
  writeRequestHeader(writer, requestHeaderVersion(apiKey, apiVersion), header)
  writeBody(writer)
  const pieces: Uint8Array[] = []
  let from = 0
  let length = writer.mark - FRAME_SIZE_BYTES
  for (const { mark, bytes } of writer.lent) {
    pieces.push(writer.bytes.subarray(from, mark), bytes)
    from = mark
    length += bytes.length
  }
  writer.patchInt32(0, length)
  pieces.push(writer.bytes.subarray(from, writer.mark))
  return pieces
}

/** Splits a byte stream that arrives in chunks into frames. */
export class Frames {
  /** The limit for the following frames, without the length prefix. */
  bytesMax: number
  /** The received bytes of incomplete frames. */
  #chunks: Buffer[] = []
  #byteLength = 0
  /** `takeLent` fills this frame in place. Its pages take no memory before their bytes arrive. */
  #filling: { readonly frame: Buffer; length: number } | null = null

  constructor(bytesMax = RESPONSE_BYTES_MAX) {
    this.bytesMax = bytesMax
  }

  /**
   * Calls `onFrame` for every complete frame, without its length prefix. Throws on an invalid length. It may free
   * `bytes`.
   */
  take(bytes: Buffer, onFrame: (frame: Buffer) => void): void {
    this.#chunks.push(bytes)
    this.#byteLength += bytes.length
    while (this.#byteLength >= FRAME_SIZE_BYTES) {
      if (this.#chunks[0]!.length < FRAME_SIZE_BYTES) this.#join()
      const length = this.#chunks[0]!.readInt32BE(0)
      if (length < 0 || length > this.bytesMax) throw new Error(`${length} is not a valid frame length`)
      const frameEnd = FRAME_SIZE_BYTES + length
      if (this.#byteLength < frameEnd) return
      const all = this.#join()
      this.#chunks = frameEnd === all.length ? [] : [all.subarray(frameEnd)]
      this.#byteLength -= frameEnd
      onFrame(all.subarray(FRAME_SIZE_BYTES, frameEnd))
    }
  }

  /** Works like `take`, for bytes that the caller uses again. A long frame is copied once, and makes no garbage. */
  takeLent(bytes: Buffer, onFrame: (frame: Buffer) => void): void {
    if (this.#filling === null) {
      const length = this.#byteLength === 0 && bytes.length >= FRAME_SIZE_BYTES ? bytes.readInt32BE(0) : 0
      if (length > bytes.length && length <= this.bytesMax)
        this.#filling = { frame: Buffer.allocUnsafe(FRAME_SIZE_BYTES + length), length: 0 }
    }
    let copied = 0
    if (this.#filling !== null) {
      const { frame, length } = this.#filling
      copied = bytes.copy(frame, length)
      this.#filling.length += copied
      if (length + copied < frame.length) return
      this.#filling = null
      onFrame(frame.subarray(FRAME_SIZE_BYTES))
    }
    if (copied < bytes.length) this.take(Buffer.from(bytes.subarray(copied)), onFrame)
  }

  #join(): Buffer {
    if (this.#chunks.length > 1) this.#chunks = [joinAndFree(this.#chunks)]
    return this.#chunks[0]!
  }
}

/** Returns a reader positioned at the body of a response. Throws if the correlation id is not the expected one. */
export function responseReader(frame: Buffer, apiKey: number, apiVersion: number, expected: number): Reader {
  const reader = new Reader()
  reader.reset(frame, new DataView(frame.buffer, frame.byteOffset, frame.length), 0, frame.length, RESPONSE_BYTES_MAX)
  const { correlationId } = readResponseHeader(reader, responseHeaderVersion(apiKey, apiVersion), new ResponseHeader())
  if (correlationId !== expected) throw new Error(`its correlation id is ${correlationId}, not ${expected}`)
  return reader
}
