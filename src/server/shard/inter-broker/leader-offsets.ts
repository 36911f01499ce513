// Looks up offsets at the leaders of partitions, for one report. Equal look-ups are sent once, and those that come
// together share requests.
//
// Owner: the shard.

import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import { CONSUMER_REPLICA_ID } from '../../../base/model/protocol-values.ts'
import {
  type ListOffsetsPartition,
  type ListOffsetsTopic,
  listOffsetsCodec,
} from '../../../base/wire/generated/02-list-offsets.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { BrokerRequests } from './broker-requests.ts'

/** A scrape waits two seconds for a shard, and must get the other results even if one leader does not respond. */
export const REPORT_MS_MAX = 1500

/** The shard handles all results of a request in one turn, and so does the leader with the look-ups. */
const LOOK_UPS_PER_REQUEST_MAX = 256

export interface LeaderOffsetsOptions {
  readonly image: ImageView
  readonly brokerRequests: Pick<BrokerRequests, 'send'>
  readonly clock: { nowMs(): number }
  /** Schedules a tick, which sends the requests. */
  readonly wake: () => void
  /** With 1, the latest offset is the last stable one. The default is 0. */
  readonly isolationLevel?: number
}

/** The result of a look-up, or the reason why it is unknown. */
export type Found = { readonly offset: number; readonly timestamp: number } | { readonly unknown: string }

interface LookUp {
  readonly topic: string
  readonly partition: number
  readonly timestamp: number
  readonly details: Partial<ListOffsetsPartition> | undefined
  resolve(found: Found): void
}

export class LeaderOffsets {
  readonly #options: LeaderOffsetsOptions
  readonly #deadlineMs: number
  readonly #silentLeaders: Set<number> | null
  readonly #known = new Map<string, Promise<Found>>()
  /** The look-ups that wait, by leader. A leader has one request in flight. */
  readonly #waiting = new Map<number, LookUp[]>()

  /** `silentLeaders` are not asked, and a leader that does not respond is added to them. */
  constructor(
    options: LeaderOffsetsOptions,
    deadlineMs = options.clock.nowMs() + REPORT_MS_MAX,
    silentLeaders: Set<number> | null = null,
  ) {
    this.#silentLeaders = silentLeaders
    this.#options = options
    this.#deadlineMs = deadlineMs
  }

  lookUp(topic: string, partition: number, timestamp: number, details?: LookUp['details']): Promise<Found> {
    const key = `${topic} ${partition} ${timestamp}${details === undefined ? '' : JSON.stringify(details)}`
    if (!this.#known.has(key))
      this.#known.set(key, new Promise((resolve) => this.#add({ topic, partition, timestamp, details, resolve })))
    return this.#known.get(key)!
  }

  #add(lookUp: LookUp): void {
    const leader = partitionOf(this.#options.image.topics.byName(lookUp.topic), lookUp.partition)?.leader ?? -1
    const waiting = this.#waiting.get(leader)
    if (waiting !== undefined) waiting.push(lookUp)
    else {
      this.#waiting.set(leader, [lookUp])
      queueMicrotask(() => this.#drain(leader))
    }
  }

  /** A request may name a partition only once. */
  async #drain(leader: number): Promise<void> {
    for (let waiting = this.#waiting.get(leader)!; waiting.length > 0; waiting = this.#waiting.get(leader)!) {
      const sent = new Map<string, LookUp>()
      const isFirst = (each: LookUp) =>
        sent.size < LOOK_UPS_PER_REQUEST_MAX && !sent.has(nameOf(each)) && Boolean(sent.set(nameOf(each), each))
      this.#waiting.set(
        leader,
        waiting.filter((each) => !isFirst(each)),
      )
      await this.#send(leader, sent)
    }
    this.#waiting.delete(leader)
  }

  async #send(leader: number, lookUps: ReadonlyMap<string, LookUp>): Promise<void> {
    const { image, brokerRequests, clock, wake, isolationLevel = 0 } = this.#options
    const topics = new Map<string, ListOffsetsTopic>()
    for (const { topic: name, partition: partitionIndex, timestamp, details } of lookUps.values()) {
      if (!topics.has(name)) topics.set(name, { name, partitions: [] })
      topics.get(name)!.partitions.push({ partitionIndex, currentLeaderEpoch: NO_EPOCH, timestamp, ...details })
    }
    const timeoutMs = Math.floor(this.#deadlineMs - clock.nowMs())
    const request = { replicaId: CONSUMER_REPLICA_ID, isolationLevel, topics: [...topics.values()], timeoutMs }
    const mayAsk = timeoutMs > 0 && !this.#silentLeaders?.has(leader)
    const sending = mayAsk ? brokerRequests.send(leader, listOffsetsCodec, request, timeoutMs) : null
    wake()
    const response = await sending
    if (response === null) this.#silentLeaders?.add(leader)
    for (const { name: topic, partitions } of response?.topics ?? []) {
      for (const { partitionIndex: partition, errorCode, offset, timestamp } of partitions)
        lookUps
          .get(nameOf({ topic, partition }))
          ?.resolve(errorCode === ErrorCode.None ? { offset, timestamp } : { unknown: errorName(errorCode) })
    }
    const unknown = image.brokers.isAlive(leader) ? `broker ${leader} does not answer` : 'offline'
    for (const { resolve } of lookUps.values()) resolve({ unknown })
  }
}

function nameOf({ topic, partition }: Pick<LookUp, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`
}
