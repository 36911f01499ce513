// Runs a method of server/api/owner-calls.ts on the shard that owns the partition. A call to a partition that is moving
// waits until it has arrived.
//
// Owner: the shard. A call to another shard spends a credit until its result arrives: see `ShardChannels`.

import { Limited } from '../../../base/lib/limited.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CallOwner, OwnerArgument, OwnerMethod, OwnerResult } from '../../api/owner-calls.ts'
import type { ShardCore } from '../shard-core.ts'
import { OwnerCallMessage, OwnerResultMessage } from './messages/owner-call.ts'

/** The log is null if the partition is deleted, or not on this shard. The methods must not reject. */
export type Owner = {
  [Method in OwnerMethod]: (log: PartitionLog | null, argument: OwnerArgument<Method>) => Promise<OwnerResult<Method>>
}

export type OwnerCallsOptions = Pick<
  ShardCore,
  'shardIndex' | 'clock' | 'routes' | 'channels' | 'arena' | 'arenas' | 'metadataVersion' | 'wake'
>

export class OwnerCalls {
  readonly #options: OwnerCallsOptions
  readonly #owner: Owner
  /** A deletion waits for the fetches of followers, which need credits too. So deletions get at most half of them. */
  readonly #deletions: Limited

  constructor(options: OwnerCallsOptions, owner: Owner) {
    this.#options = options
    this.#owner = owner
    this.#deletions = new Limited(options.channels.creditsMax / 2)
  }

  readonly call: CallOwner = (route, method, argument) => {
    if (method !== 'deleteBefore') return this.#call(route, method, argument)
    const { clock } = this.#options
    // The wait for a turn counts towards the timeout.
    const deadlineMs = clock.nowMs() + (argument as OwnerArgument<'deleteBefore'>).timeoutMs
    return this.#deletions.run(() =>
      this.#call(route, method, { ...argument, timeoutMs: Math.max(0, deadlineMs - clock.nowMs()) }),
    )
  }

  onCall<Method extends OwnerMethod>(thread: number, words: Int32Array, at: number): void {
    const { routes, channels, wake } = this.#options
    const { ticket, handle, method, argument } = new OwnerCallMessage<Method>().read(words, at)
    this.#owner[method](routes.logOf(routes.byHandle(handle)), argument).then((result) => {
      const response = new OwnerResultMessage<Method>()
      response.ticket = ticket
      response.method = method
      response.result = result
      if ('records' in result) this.#lend(result.records as Uint8Array, response)
      channels.respond(thread, response)
      wake()
    })
  }

  #lend<Method extends OwnerMethod>(records: Uint8Array, response: OwnerResultMessage<Method>): void {
    if (records.length === 0) return
    const { arena } = this.#options
    const offset = arena.allocate(records.length)
    if (offset < 0) {
      response.result = { ...response.result, error: ErrorCode.OffsetNotAvailable }
      return
    }
    arena.bytes.set(records, offset)
    response.recordsOffset = offset
    response.recordsLength = records.length
  }

  #resultOf<Method extends OwnerMethod>(shard: number, words: Int32Array, at: number): OwnerResult<Method> {
    const { result, recordsOffset, recordsLength } = new OwnerResultMessage<Method>().read(words, at)
    if (recordsLength === 0) return result
    const arena = this.#options.arenas[shard]!
    const records = new Uint8Array(arena.bytes.subarray(recordsOffset, recordsOffset + recordsLength))
    arena.release(arena.blockOf(recordsOffset))
    return { ...result, records }
  }

  #call<Method extends OwnerMethod>(
    route: PartitionRoute,
    method: Method,
    argument: OwnerArgument<Method>,
  ): Promise<OwnerResult<Method>> {
    if (route.moved !== null) return route.moved.then(() => this.#call(route, method, argument))
    const { shardIndex, routes, channels, metadataVersion, wake } = this.#options
    if (route.shard === shardIndex) return this.#owner[method](routes.logOf(route), argument)
    const { shard } = route
    return new Promise((resolve) => {
      const request = new OwnerCallMessage<Method>()
      request.ticket = channels.issueTicket({
        onResponse: (words, at) => resolve(this.#resultOf<Method>(shard, words, at)),
      })
      request.handle = route.handle
      request.metadataVersion = metadataVersion()
      request.method = method
      request.argument = argument
      channels.request(shard, request)
      wake()
    })
  }
}
