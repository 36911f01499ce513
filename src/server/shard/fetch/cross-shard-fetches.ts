// Serves other shards' reads of this shard's partitions, and their watches on them.
//
// Owner: the shard.
import { Pool } from '../../../base/lib/pool.ts'
import type { SliceTables } from '../../../base/memory/slices.ts'
import { LogWatcher } from '../../../storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import { FetchMessage, FetchResponseMessage } from '../cross-shard/messages/fetch.ts'
import { ticketOf } from '../cross-shard/messages/message.ts'
import { WatchMessage, WatchResponseMessage } from '../cross-shard/messages/watch.ts'
import type { ShardChannels } from '../cross-shard/shard-channels.ts'
import { type PartitionReads, takeOffsets, takeTable } from './partition-reads.ts'

export interface CrossShardFetchesOptions {
  routes: Routes
  reads: PartitionReads
  channels: ShardChannels
  /** Schedules a tick, because a file read completes outside of one. */
  wake: () => void
}

export class CrossShardFetches {
  readonly #options: CrossShardFetchesOptions
  readonly #fetch = new FetchMessage()
  readonly #fetchResult = new FetchResponseMessage()
  readonly #watch = new WatchMessage()
  readonly #watchResult = new WatchResponseMessage()
  /** Watches by (thread, ticket). */
  readonly #guests = new Map<number, GuestWatch>()
  readonly #guestPool: Pool<GuestWatch> = new Pool(() => new GuestWatch(this))

  constructor(options: CrossShardFetchesOptions) {
    this.#options = options
  }

  onFetch(thread: number, words: Int32Array, at: number): void {
    const { channels, reads, routes } = this.#options
    const request = this.#fetch.read(words, at)
    const result = this.#fetchResult
    const route = routes.byHandle(request.handle)
    result.clear()
    if (reads.read(route, request, request.bytesMax, result)) {
      result.ticket = request.ticket
      channels.respond(thread, result)
    } else this.#readFile(thread, route!.log!, { ...request })
  }

  onWatch(thread: number, words: Int32Array, at: number): void {
    const { routes, reads } = this.#options
    const watch = this.#watch.read(words, at)
    const { ticket, handle } = watch
    const watchers = reads.watchersOf(routes.byHandle(handle), watch)
    if (watchers === null) {
      this.#completeWatch(thread, ticket)
      return
    }
    const guest = this.#guestPool.take()
    guest.thread = thread
    guest.ticket = ticket
    this.#guests.set(guestKey(thread, ticket), guest)
    watchers.add(guest)
  }

  onCancel(thread: number, words: Int32Array, at: number): void {
    const guest = this.#guests.get(guestKey(thread, ticketOf(words, at)))
    if (guest !== undefined) this.endWatch(guest)
  }

  endWatch(guest: GuestWatch): void {
    guest.leave()
    this.#guests.delete(guestKey(guest.thread, guest.ticket))
    this.#completeWatch(guest.thread, guest.ticket)
    this.#guestPool.give(guest)
  }

  /** Other reads use the shared message meanwhile, so it is filled in again when the bytes are found. */
  #readFile(
    thread: number,
    log: PartitionLog,
    { ticket, fetchOffset, bytesMax, isolation, replicaId }: Omit<FetchMessage, 'read' | 'write'>,
  ): void {
    const { channels, reads, wake } = this.#options
    const result = this.#fetchResult
    const respondWith = (fill: () => void) => {
      result.clear()
      fill()
      result.ticket = ticket
      channels.respond(thread, result)
    }
    const onTable = (tables: SliceTables) =>
      respondWith(() => {
        takeOffsets(result, log)
        takeTable(result, tables)
      })
    reads
      .readFile(log, fetchOffset, bytesMax, isolation, replicaId, onTable)
      .then(
        (isRead) => {
          if (!isRead) respondWith(() => takeOffsets(result, log))
        },
        (failure: Error) =>
          respondWith(() => {
            result.error = reads.errorOf(failure, log, fetchOffset)
          }),
      )
      .then(wake)
  }

  #completeWatch(thread: number, ticket: number): void {
    this.#watchResult.ticket = ticket
    this.#options.channels.send(thread, this.#watchResult)
  }
}

/** Another shard's watch on a partition here. */
class GuestWatch extends LogWatcher {
  readonly #owner: CrossShardFetches
  thread = 0
  ticket = 0

  constructor(owner: CrossShardFetches) {
    super()
    this.#owner = owner
  }

  override onGrown(): void {
    this.#owner.endWatch(this)
  }
}

function guestKey(thread: number, ticket: number): number {
  return thread * 2 ** 32 + ticket
}
