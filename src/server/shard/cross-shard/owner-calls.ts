// Runs a method of server/api/owner-calls.ts, or one of a feature, on the shard that owns the partition. A call to a
// partition that is moving waits until it has arrived.
//
// Owner: the shard. A call to another shard spends a credit until its result arrives: see `ShardChannels`.

import pLimit, { type LimitFunction } from 'p-limit'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CallOwner, OwnerArgument, OwnerMethod, OwnerResult } from '../../api/owner-calls.ts'
import type { ShardCore } from '../shard-core.ts'
import type { Fields } from './messages/owner-call.ts'
import { OFFSET_FOR, OwnerCallMessage, OwnerResultMessage } from './messages/owner-call.ts'

export type Owner = { [Name in OwnerMethod]: Serve<OwnerArgument<Name>, OwnerResult<Name>> }

export type OwnerCallsOptions = Pick<
  ShardCore,
  'shardIndex' | 'clock' | 'routes' | 'channels' | 'arena' | 'arenas' | 'metadataVersion' | 'wake'
>

/** The log is null if the partition is deleted, or not on this shard. It must not reject. */
type Serve<Argument, Result> = (log: PartitionLog | null, argument: Argument) => Promise<Result>

/** It never rejects: a failure is a result with an error. */
export type OwnerCall<Argument, Result> = (route: PartitionRoute, argument: Argument) => Promise<Result>

/** An example has each member of a value, except the `records` that a result may have. */
type Example<Value> = Record<Exclude<keyof Value, 'records'>, number>

interface Method {
  readonly argument: Fields
  readonly result: Fields
  readonly serve: Serve<object, object>
}

export class OwnerCalls {
  readonly #options: OwnerCallsOptions
  /** A message names a method by its index. */
  readonly #methods: Method[] = []
  readonly #own: { [Name in OwnerMethod]: OwnerCall<OwnerArgument<Name>, OwnerResult<Name>> }
  /** A deletion waits for the fetches of followers, which need credits too. So deletions get at most half of them. */
  readonly #deletions: LimitFunction

  constructor(options: OwnerCallsOptions, owner: Owner) {
    this.#options = options
    this.#deletions = pLimit(Math.ceil(options.channels.creditsMax / 2))
    this.#own = {
      offsetFor: this.define(OFFSET_FOR.argument, OFFSET_FOR.result, owner.offsetFor),
      epochEnd: this.define(
        { leaderEpoch: 0, currentLeaderEpoch: 0, replicaId: 0 },
        { error: 0, leaderEpoch: 0, endOffset: 0 },
        owner.epochEnd,
      ),
      deleteBefore: this.define({ offset: 0, timeoutMs: 0 }, { error: 0, logStartOffset: 0 }, owner.deleteBefore),
    }
  }

  /** Every shard must define the same methods in the same order, before its first tick. */
  define<Argument extends object, Result extends { readonly error: number }>(
    argument: NoInfer<Example<Argument>>,
    result: NoInfer<Example<Result>>,
    serve: Serve<Argument, Result>,
  ): OwnerCall<Argument, Result> {
    const method = this.#methods.push({ argument, result, serve: serve as unknown as Method['serve'] }) - 1
    return (route, given) => this.#call(route, method, given) as Promise<Result>
  }

  readonly call: CallOwner = (route, method, argument) => {
    if (method !== 'deleteBefore') return this.#own[method](route, argument)
    const { clock } = this.#options
    // The wait for a turn counts towards the timeout.
    const deadlineMs = clock.nowMs() + (argument as OwnerArgument<'deleteBefore'>).timeoutMs
    return this.#deletions(() =>
      this.#own[method](route, { ...argument, timeoutMs: Math.max(0, deadlineMs - clock.nowMs()) }),
    )
  }

  onCall(thread: number, words: Int32Array, at: number): void {
    const { routes, channels, wake } = this.#options
    const exampleOf = (method: number) => this.#methods[method]!.argument
    const { ticket, handle, method, argument } = new OwnerCallMessage().read(words, at, exampleOf)
    const { serve, result: example } = this.#methods[method]!
    serve(routes.logOf(routes.byHandle(handle)), argument).then((result) => {
      const response = new OwnerResultMessage(example)
      response.ticket = ticket
      response.result = result
      if ('records' in result) this.#lend(result.records as Uint8Array, response)
      channels.respond(thread, response)
      wake()
    })
  }

  #lend(records: Uint8Array, response: OwnerResultMessage): void {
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

  #resultOf(shard: number, example: Fields, words: Int32Array, at: number): object {
    const { result, recordsOffset, recordsLength } = new OwnerResultMessage(example).read(words, at)
    if (recordsLength === 0) return result
    const arena = this.#options.arenas[shard]!
    const records = new Uint8Array(arena.bytes.subarray(recordsOffset, recordsOffset + recordsLength))
    arena.release(arena.blockOf(recordsOffset))
    return { ...result, records }
  }

  #call(route: PartitionRoute, method: number, argument: object): Promise<object> {
    if (route.moved !== null) return route.moved.then(() => this.#call(route, method, argument))
    const { shardIndex, routes, channels, metadataVersion, wake } = this.#options
    const { serve, argument: example, result } = this.#methods[method]!
    if (route.shard === shardIndex) return serve(routes.logOf(route), argument)
    const { shard } = route
    return new Promise((resolve) => {
      const request = new OwnerCallMessage()
      request.ticket = channels.issueTicket(route.shard, {
        onResponse: (words, at) => resolve(this.#resultOf(shard, result, words, at)),
      })
      request.handle = route.handle
      request.metadataVersion = metadataVersion()
      request.method = method
      request.example = example
      request.argument = argument
      channels.request(shard, request)
      wake()
    })
  }
}
