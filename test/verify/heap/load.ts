// Loads that cost the client little: each request is encoded once and sent many times, and responses are counted
// without being decoded.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { produceApi } from '../../../src/base/wire/generated/00-produce.ts'
import { fetchApi } from '../../../src/base/wire/generated/01-fetch.ts'
import { Frames, requestFrame } from '../../../src/client/frames.ts'
import { FETCH_BY_NAME, PRODUCE_BY_NAME, writeFetch, writeProduce } from '../../kit/client.ts'

export const TOPIC = 'heap'
export const PARTITIONS = 24
const PRODUCED_PARTITIONS = 6
const CONNECTIONS = 24
const CLIENT_ID = 'millrace-verify'
/** A search for this offset finds its place in an encoded fetch request. */
const PLACEHOLDER_OFFSET = 0x123456789abc

export interface Traffic {
  readonly port: number
  readonly batch: Buffer
  /** The number of records in the batch. */
  readonly records: number
  /** The log end offset of each partition, which `tailLoad` advances. */
  readonly ends: number[]
}

/** Sends pipelined produce requests with acks=all. */
export async function produceLoad({ port, batch, records }: Traffic, frames: number): Promise<void> {
  const count = Math.round(frames / CONNECTIONS)
  const inFlight = records > 1 ? 2 : 48
  await Promise.all(
    Array.from({ length: CONNECTIONS }, async (_, i) => {
      const link = new Link(port)
      const frame = produceFrame(i % PRODUCED_PARTITIONS, batch)
      const window = Buffer.concat(new Array(inFlight).fill(frame))
      for (let sent = 0; link.responses < count; await link.waitFor(link.responses + 1)) {
        const more = Math.min(count, link.responses + inFlight) - sent
        link.socket.write(window.subarray(0, more * frame.length))
        sent += more
      }
      link.socket.destroy()
    }),
  )
}

/** Each partition has a consumer that waits at the log end for its producer's next batch. A round is two frames. */
export async function tailLoad({ port, batch, records, ends }: Traffic, frames: number): Promise<void> {
  const rounds = Math.round(frames / 2 / PARTITIONS)
  await Promise.all(
    Array.from({ length: PARTITIONS }, async (_, partition) => {
      const consumer = new Link(port)
      const producer = new Link(port)
      const fetchAt = fetchFrames(partition, batch.length)
      const produce = produceFrame(partition, batch)
      for (let round = 1; round <= rounds; round++) {
        consumer.socket.write(fetchAt(ends[partition]!))
        producer.socket.write(produce)
        await Promise.all([consumer.waitFor(round), producer.waitFor(round)])
        ends[partition]! += records
      }
      for (const { socket } of [consumer, producer]) socket.destroy()
    }),
  )
}

function produceFrame(partition: number, batch: Buffer): Buffer {
  return requestFrame(produceApi.key, PRODUCE_BY_NAME, 1, CLIENT_ID, writeProduce(TOPIC, [[partition, batch]]))
}

function fetchFrames(partition: number, maxBytes: number): (offset: number) => Buffer {
  const write = writeFetch(TOPIC, [[partition, PLACEHOLDER_OFFSET]], { maxWaitMs: 30_000, maxBytes })
  const frame = requestFrame(fetchApi.key, FETCH_BY_NAME, 1, CLIENT_ID, write)
  const position = frame.indexOf(PLACEHOLDER_OFFSET.toString(16).padStart(16, '0'), 0, 'hex')
  return (offset) => {
    frame.writeBigInt64BE(BigInt(offset), position)
    return Buffer.from(frame)
  }
}

/** A socket that counts responses. */
class Link {
  readonly socket: Socket
  responses = 0

  constructor(port: number) {
    const frames = new Frames()
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true })
    this.socket.on('data', (bytes: Buffer) => frames.take(bytes, () => this.responses++))
  }

  async waitFor(responses: number): Promise<void> {
    while (this.responses < responses) await once(this.socket, 'data')
  }
}
