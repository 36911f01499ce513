// Malformed frames: noise, wrong lengths and counts, and valid requests of every API and version with something
// corrupted. The same seed gives the same frames.
import { readFileSync } from 'node:fs'
import { apis, requestHeaderVersion } from '../../../src/base/wire/generated/apis.ts'
import { requestFrame, type WriteBody } from '../../../src/client/frames.ts'
import { type FetchOptions, writeFetch, writeProduce } from '../../kit/client.ts'
import { seededIntegers } from '../../kit/random.ts'
import { crc32c, recordBatch } from '../lib/records.ts'

const GOLDENS = new URL('../../base/wire/golden/messages.jsonl', import.meta.url)
/** The golden messages name this topic. It must exist, so that bad requests get further than the decoder. */
export const HOSTILE_TOPIC = 'topic-0'
const CREATE_TOPICS = 19
const CREATE_PARTITIONS = 37
const PREFIX_BYTES = 4
const BATCH_CRC_AT = 17
const BATCH_CRC_FROM = 21
const FRAME_BYTES_MIN = 8

const BAD_INT32S = [-1, -2, -2147483648, 2147483647, 1 << 30, 1 << 20, 65536, 0]
const BAD_INT64S = [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n, 2n ** 53n + 1n, -(2n ** 53n) - 1n, 2n ** 32n, -1n, -7n]
const BAD_VARINTS = [
  [0xff, 0xff, 0xff, 0xff, 0x0f],
  [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
  [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80],
  [0x80, 0x80, 0x04],
  [0xff, 0x7f],
]

export function frameOf(key: number, version: number, write: WriteBody = () => undefined): Buffer {
  return requestFrame(key, version, 7, 'millrace-verify', write)
}

export class HostileFrames {
  /** Returns an integer in [0, bound). */
  readonly below: (bound: number) => number
  readonly #valid: Buffer[]

  constructor(seed: number) {
    this.below = seededIntegers(seed)
    this.#valid = [...goldenRequests(), ...this.#recordRequests()]
  }

  oneOf<Item>(list: readonly Item[]): Item {
    return list[this.below(list.length)]!
  }

  /** The result may still be a valid request, since some changes hit bytes without meaning. */
  next(): Buffer {
    const kind = this.below(20)
    if (kind === 0) return this.#noise()
    if (kind === 1) return this.#badLength()
    if (kind === 2) return this.#unknownApi()
    if (kind === 3) return this.#manyTags()
    const frame = Buffer.from(this.oneOf(this.#valid))
    if (kind === 4) return this.#truncated(frame)
    if (kind === 5) return this.#spliced(frame)
    if (kind < 9) return this.#inserted(frame, this.oneOf(BAD_VARINTS))
    if (kind < 12) return this.#overwritten(frame, 4, (at) => frame.writeInt32BE(this.oneOf(BAD_INT32S), at))
    if (kind < 14) return this.#overwritten(frame, 8, (at) => frame.writeBigInt64BE(this.oneOf(BAD_INT64S), at))
    if (kind === 14) return this.#badClientId(frame)
    if (kind === 15) return frame
    return this.#flipped(frame)
  }

  /** Returns requests that this broker can carry out, and some whose batch is corrupt but has the right CRC. */
  #recordRequests(): Buffer[] {
    const batch = recordBatch(['one', 'x'.repeat(100)])
    const corrupt = Array.from({ length: 8 }, () => {
      const copy = Buffer.from(batch)
      copy[BATCH_CRC_FROM + this.below(copy.length - BATCH_CRC_FROM)]! ^= 1 << this.below(8)
      copy.writeUInt32BE(crc32c(copy, BATCH_CRC_FROM, copy.length - BATCH_CRC_FROM, 0) >>> 0, BATCH_CRC_AT)
      return copy
    })
    const produce = (bytes: Buffer, acks = -1) => frameOf(0, 12, writeProduce(HOSTILE_TOPIC, [[0, bytes]], { acks }))
    const fetch = (offset: number, options?: FetchOptions) =>
      frameOf(1, 12, writeFetch(HOSTILE_TOPIC, [[0, offset]], { maxBytes: 4 << 20, ...options }))
    return [
      ...corrupt.map((bytes) => produce(bytes)),
      ...[produce(batch, 1), produce(batch, 0), produce(batch, -2), fetch(0), fetch(1), fetch(2 ** 52)],
      ...[fetch(0, { maxWaitMs: 2 ** 31 - 1, minBytes: 2 ** 31 - 1 }), fetch(0, { maxBytes: -1 })],
    ]
  }

  #noise() {
    const bytes = Buffer.alloc(PREFIX_BYTES + FRAME_BYTES_MIN + this.below(600))
    for (let i = 0; i < bytes.length; i++) bytes[i] = this.below(256)
    if (this.below(2) === 0) bytes.writeInt32BE(bytes.length - PREFIX_BYTES)
    return bytes
  }

  #badLength() {
    const bytes = Buffer.alloc(64)
    bytes.writeInt32BE(this.oneOf([-1, -2147483648, 2147483647, 0, 1, 7, 104857601, 0x47455420]))
    return bytes
  }

  #unknownApi() {
    const bytes = Buffer.alloc(PREFIX_BYTES + 64)
    bytes.writeInt32BE(64)
    bytes.writeInt16BE(this.oneOf([-1, -32768, 32767, 1000, 4, 5, 6, 7, 58, 90, ...apis.map(({ key }) => key)]), 4)
    bytes.writeInt16BE(this.oneOf([-1, -32768, 32767, 0, 1, 14, 19, 99]), 6)
    return bytes
  }

  /** Inserts thousands of tagged fields into a header or a body. */
  #manyTags() {
    const { key, maxVersion } = this.oneOf(apis)
    const tags = this.oneOf([30, 3000, 30000])
    const count = this.oneOf([tags, tags * 1000, 2 ** 31])
    const fields = Buffer.alloc(2 * tags)
    for (let i = 0; i < tags; i++) fields[2 * i] = i & 0x7f
    return this.#inserted(frameOf(key, maxVersion), [...varint(count), ...fields])
  }

  #truncated(frame: Buffer) {
    const length = FRAME_BYTES_MIN + this.below(Math.max(1, frame.length - PREFIX_BYTES - FRAME_BYTES_MIN))
    return sized(frame.subarray(0, PREFIX_BYTES + length))
  }

  /** Joins one request's header to another's body. */
  #spliced(frame: Buffer) {
    const other = this.oneOf(this.#valid)
    const headerBytes = PREFIX_BYTES + FRAME_BYTES_MIN
    return sized(Buffer.concat([frame.subarray(0, headerBytes), other.subarray(headerBytes)]))
  }

  #inserted(frame: Buffer, bytes: number[]) {
    const at = this.#somewhere(frame, 0)
    const skipped = this.below(2)
    return sized(Buffer.concat([frame.subarray(0, at), Buffer.from(bytes), frame.subarray(at + skipped)]))
  }

  #overwritten(frame: Buffer, bytes: number, write: (at: number) => void) {
    const at = this.#somewhere(frame, bytes)
    if (at + bytes <= frame.length) write(at)
    return frame
  }

  #flipped(frame: Buffer) {
    for (let flips = 1 + this.below(8); flips > 0; flips--) frame[this.#somewhere(frame, 1)]! ^= 1 << this.below(8)
    return frame
  }

  #badClientId(frame: Buffer) {
    const key = frame.readInt16BE(4)
    const version = frame.readInt16BE(6)
    const idBytes = this.oneOf([0, 1, 1000, 32767])
    const id = Buffer.alloc(2 + idBytes, this.oneOf([0xff, 0x00, 0x1b, 0xc0]))
    id.writeInt16BE(this.oneOf([idBytes, idBytes, -1, -2, 32767]))
    const headerEnd = PREFIX_BYTES + FRAME_BYTES_MIN
    const bodyAt = headerEnd + 2 + frame.readInt16BE(headerEnd) + (requestHeaderVersion(key, version) === 2 ? 1 : 0)
    return sized(Buffer.concat([frame.subarray(0, headerEnd), id, frame.subarray(bodyAt)]))
  }

  /** Returns a position after the correlation id, and at least `bytes` before the end if the frame is long enough. */
  #somewhere(frame: Buffer, bytes: number) {
    const from = PREFIX_BYTES + FRAME_BYTES_MIN
    return from + this.below(Math.max(1, frame.length - bytes - from))
  }
}

/** Returns every request that Apache Kafka's classes have encoded for the wire tests. */
function goldenRequests(): Buffer[] {
  const keys = new Map(apis.map(({ key, name }) => [`${name}Request`, key]))
  const lines = readFileSync(GOLDENS, 'utf8').trim().split('\n')
  return lines.flatMap((line) => {
    const { message, version, hex } = JSON.parse(line)
    const key = keys.get(message)
    // New topics and partitions would stay, and look like a memory leak.
    if (key === undefined || key === CREATE_TOPICS || key === CREATE_PARTITIONS) return []
    return [frameOf(key, version, (writer) => writer.writeRaw(Buffer.from(hex, 'hex')))]
  })
}

function sized(frame: Buffer): Buffer {
  frame.writeInt32BE(frame.length - PREFIX_BYTES)
  return frame
}

function varint(value: number): number[] {
  const bytes = []
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return [...bytes, rest]
    bytes.push((rest % 128) | 128)
  }
}
