// Routes requests to a coordinator on this shard or another, and routes the responses back.
//
// Owner: the shard. Between shards a request is a message that lends its bytes: the caller, then the request in the
// client's version. The response lends its bytes too. These messages take no credits, because some wait for minutes.
// Each request gets exactly one response message, even if it is cancelled.
//
// While a partition moves, new requests wait here, and the move waits for those in flight.

import type { Pieces } from '../../../base/memory/pieces.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { coordinatorPartition } from '../../../base/model/coordinator-partition.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { AnyCodec, Codec } from '../../../base/wire/codec.ts'
import { offsetCommitCodec } from '../../../base/wire/generated/08-offset-commit.ts'
import { offsetFetchCodec } from '../../../base/wire/generated/09-offset-fetch.ts'
import { joinGroupCodec } from '../../../base/wire/generated/11-join-group.ts'
import { heartbeatCodec } from '../../../base/wire/generated/12-heartbeat.ts'
import { leaveGroupCodec } from '../../../base/wire/generated/13-leave-group.ts'
import { syncGroupCodec } from '../../../base/wire/generated/14-sync-group.ts'
import { describeGroupsCodec } from '../../../base/wire/generated/15-describe-groups.ts'
import { listGroupsCodec } from '../../../base/wire/generated/16-list-groups.ts'
import { initProducerIdCodec } from '../../../base/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnCodec } from '../../../base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnCodec } from '../../../base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnCodec } from '../../../base/wire/generated/26-end-txn.ts'
import { txnOffsetCommitCodec } from '../../../base/wire/generated/28-txn-offset-commit.ts'
import { deleteGroupsCodec } from '../../../base/wire/generated/42-delete-groups.ts'
import { offsetDeleteCodec } from '../../../base/wire/generated/47-offset-delete.ts'
import { describeTransactionsCodec } from '../../../base/wire/generated/65-describe-transactions.ts'
import { listTransactionsCodec } from '../../../base/wire/generated/66-list-transactions.ts'
import { consumerGroupHeartbeatCodec } from '../../../base/wire/generated/68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeCodec } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import { shareGroupHeartbeatCodec } from '../../../base/wire/generated/76-share-group-heartbeat.ts'
import { shareGroupDescribeCodec } from '../../../base/wire/generated/77-share-group-describe.ts'
import { streamsGroupHeartbeatCodec } from '../../../base/wire/generated/88-streams-group-heartbeat.ts'
import { streamsGroupDescribeCodec } from '../../../base/wire/generated/89-streams-group-describe.ts'
import { describeShareGroupOffsetsCodec } from '../../../base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsCodec } from '../../../base/wire/generated/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsCodec } from '../../../base/wire/generated/92-delete-share-group-offsets.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { Writer } from '../../../base/wire/writer.ts'
import type { CoordinatorCalls, CoordinatorResult } from '../../../groups/coordinator/coordinator-calls.ts'
import {
  deleteState,
  initializeState,
  readState,
  readStateSummary,
  writeState,
} from '../../../groups/coordinator/share/state-apis.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { ColdCall } from '../../api/cold-call.ts'
import { CoordinatorCancel, CoordinatorMessage, CoordinatorResponseMessage } from '../cross-shard/messages/group.ts'
import { ticketOf } from '../cross-shard/messages/message.ts'
import type { Requester as RingRequester } from '../cross-shard/shard-channels.ts'
import { INTERNAL_CALLER } from '../inter-broker/local-broker.ts'
import type { ShardCore } from '../shard-core.ts'
import type { AnyCoordinator, Requester } from './coordinator.ts'
import type { Coordinators } from './coordinators.ts'

/** The bytes come from another shard, so their decoded size is bounded by the objects that they were encoded from. */
const DECODED_BYTES_MAX = 2 ** 40

/** The APIs that coordinators serve, by key. */
const codecs: ReadonlyMap<number, AnyCodec> = new Map(
  [
    offsetCommitCodec,
    txnOffsetCommitCodec,
    offsetFetchCodec,
    joinGroupCodec,
    heartbeatCodec,
    leaveGroupCodec,
    syncGroupCodec,
    describeGroupsCodec,
    listGroupsCodec,
    deleteGroupsCodec,
    offsetDeleteCodec,
    consumerGroupHeartbeatCodec,
    consumerGroupDescribeCodec,
    shareGroupHeartbeatCodec,
    shareGroupDescribeCodec,
    describeShareGroupOffsetsCodec,
    alterShareGroupOffsetsCodec,
    deleteShareGroupOffsetsCodec,
    streamsGroupHeartbeatCodec,
    streamsGroupDescribeCodec,
    initProducerIdCodec,
    addPartitionsToTxnCodec,
    addOffsetsToTxnCodec,
    endTxnCodec,
    describeTransactionsCodec,
    listTransactionsCodec,
    ...[initializeState, readState, writeState, deleteState, readStateSummary].map(({ codec }) => codec),
  ].map((codec) => [codec.key, codec]),
)

/** JoinGroup and SyncGroup get their response when the rest of the group has joined, which may take minutes. */
const waitsForOthers = ({ key }: AnyCodec): boolean => key === joinGroupCodec.key || key === syncGroupCodec.key

export interface CoordinatorRequestsOptions
  extends Pick<ShardCore, 'shardIndex' | 'routes' | 'arenas' | 'channels' | 'metadataVersion' | 'wake'> {
  coordinators: Coordinators
  /** The memory for messages, which are short-lived. */
  pieces: Pieces
}

export class CoordinatorRequests {
  readonly #options: CoordinatorRequestsOptions
  readonly #message = new CoordinatorMessage()
  readonly #writer = new Writer()
  readonly #reader = new Reader()
  /** The requests in flight from other shards, by thread and ticket. */
  readonly #received = new Map<number, { coordinator: AnyCoordinator; token: number }>()

  constructor(options: CoordinatorRequestsOptions) {
    this.#options = options
  }

  /**
   * Returns the calls with which a handler reaches the coordinators of an internal topic, on behalf of `caller` and its
   * `call`.
   */
  callsOf(topic: string, caller: Caller, apiVersion: number, call: Pick<ColdCall, 'onGone'>): CoordinatorCalls {
    const routes = () => this.#options.routes.topicByName(topic)?.partitions ?? []
    const sendTo = <Request, Response>(
      route: PartitionRoute | undefined,
      codec: Codec<Request, Response>,
      request: Request,
    ): Promise<CoordinatorResult<Response>> =>
      route?.moved?.then(() => sendTo(route, codec, request)) ??
      new Promise((resolve) => {
        const awaited = waitsForOthers(codec) ? undefined : route
        const onResponse = (response: unknown, error: ErrorCode) => {
          call.onGone = null
          if (awaited) awaited.callsInFlight--
          resolve(response === null ? { response, error } : { response: response as Response, error: null })
        }
        if (awaited) awaited.callsInFlight++
        const cancel = this.#send({ onResponse }, route, codec, apiVersion, caller, request)
        if (cancel !== null && waitsForOthers(codec)) call.onGone = cancel
      })
    return {
      send: (codec, id, request) => {
        const partitions = routes()
        const route = partitions[coordinatorPartition(id, partitions.length)]
        return sendTo(route, codec, request)
      },
      sendToAll: (codec, request) => Promise.all(routes().map((route) => sendTo(route, codec, request))),
    }
  }

  /** Returns the same calls for the shard's internal requests. */
  internalCalls(topic: string, apiVersion: number): CoordinatorCalls {
    return this.callsOf(topic, INTERNAL_CALLER, apiVersion, { onGone: null })
  }

  /**
   * Returns a function that cancels the request, after which no response comes. Returns null if the response has been
   * delivered already.
   */
  #send(
    requester: Requester,
    route: PartitionRoute | undefined,
    codec: AnyCodec,
    apiVersion: number,
    caller: Caller,
    request: unknown,
  ): (() => void) | null {
    const { shardIndex, coordinators } = this.#options
    if (route !== undefined && route.shard !== shardIndex)
      return this.#forward(requester, route, codec, apiVersion, caller, request)
    const coordinator = route === undefined ? undefined : coordinators.byHandle(route.handle)
    if (coordinator === undefined) {
      requester.onResponse(null, ErrorCode.NotCoordinator)
      return null
    }
    let hasResponded = false
    const once: Requester = {
      onResponse: (response, error) => {
        hasResponded = true
        requester.onResponse(response, error)
      },
    }
    const token = coordinator.request(once, codec.key, apiVersion, caller, request)
    return hasResponded ? null : () => coordinator.gone(token)
  }

  #forward(
    requester: Requester,
    route: PartitionRoute,
    codec: AnyCodec,
    apiVersion: number,
    caller: Caller,
    request: unknown,
  ): (() => void) | null {
    const { channels, metadataVersion, wake } = this.#options
    const offset = this.#lend((writer) => {
      writeCaller(writer, caller)
      codec.writeRequest(writer, apiVersion, request)
    })
    if (offset < 0) {
      requester.onResponse(null, ErrorCode.CoordinatorNotAvailable)
      return null
    }
    const forwarded = new ForwardedRequest(this, requester, route.shard, codec, apiVersion)
    const ticket = channels.issueTicket(route.shard, forwarded)
    const message = this.#message
    message.ticket = ticket
    message.handle = route.handle
    message.metadataVersion = metadataVersion()
    message.offset = offset
    message.length = this.#writer.mark
    message.apiKey = codec.key
    message.apiVersion = apiVersion
    channels.send(route.shard, message)
    wake()
    return () => {
      forwarded.cancel()
      channels.send(route.shard, Object.assign(new CoordinatorCancel(), { ticket, metadataVersion: metadataVersion() }))
      wake()
    }
  }

  /** Decodes the response that another shard lends, and ends the loan. */
  readResponse(
    thread: number,
    { offset, length }: CoordinatorResponseMessage,
    { codec, apiVersion }: ForwardedRequest,
  ): unknown {
    return this.#read(thread, offset, length, (reader) => codec.readResponse(reader, apiVersion))
  }

  onShardRequest(thread: number, words: Int32Array, at: number): void {
    const { ticket, handle, offset, length, apiKey, apiVersion } = this.#message.read(words, at)
    const codec = codecs.get(apiKey)!
    const { caller, request } = this.#read(thread, offset, length, (reader) => ({
      caller: readCaller(reader),
      request: codec.readRequest(reader, apiVersion),
    }))
    const coordinator = this.#options.coordinators.byHandle(handle)
    if (coordinator === undefined) {
      this.#respondToShard(thread, ticket, ErrorCode.NotCoordinator, -1, 0)
      return
    }
    const key = receivedKey(thread, ticket)
    let hasResponded = false
    const onResponse = (response: unknown, error: ErrorCode) => {
      hasResponded = true
      this.#received.delete(key)
      const lent = response === null ? -1 : this.#lend((writer) => codec.writeResponse(writer, apiVersion, response))
      const isShort = response !== null && lent < 0
      this.#respondToShard(thread, ticket, isShort ? ErrorCode.CoordinatorNotAvailable : error, lent, this.#writer.mark)
    }
    const token = coordinator.request({ onResponse }, codec.key, apiVersion, caller, request)
    if (!hasResponded) this.#received.set(key, { coordinator, token })
  }

  onShardGone(thread: number, words: Int32Array, at: number): void {
    const ticket = ticketOf(words, at)
    const key = receivedKey(thread, ticket)
    const received = this.#received.get(key)
    if (received === undefined) return
    this.#received.delete(key)
    received.coordinator.gone(received.token)
    this.#respondToShard(thread, ticket, ErrorCode.None, -1, 0)
  }

  #respondToShard(thread: number, ticket: number, error: ErrorCode, offset: number, length: number): void {
    const { channels, wake } = this.#options
    channels.send(thread, Object.assign(new CoordinatorResponseMessage(), { ticket, error, offset, length }))
    wake()
  }

  /**
   * Encodes into this shard's arena for another shard to read. Returns the offset, or -1 if memory is short.
   * `writer.mark` is the length.
   */
  #lend(write: (writer: Writer) => void): number {
    const writer = this.#writer
    writer.rewind()
    write(writer)
    return this.#options.pieces.put(writer.written())
  }

  /** Decodes the bytes that another shard lends, and ends the loan. */
  #read<T>(thread: number, offset: number, length: number, read: (reader: Reader) => T): T {
    const arena = this.#options.arenas[thread]!
    const reader = this.#reader
    reader.reset(arena.bytes, arena.view, offset, offset + length, DECODED_BYTES_MAX)
    const value = read(reader)
    arena.release(arena.blockOf(offset))
    return value
  }
}

/** A request in flight to another shard. */
class ForwardedRequest implements RingRequester {
  readonly #owner: CoordinatorRequests
  /** Null once cancelled. */
  #requester: Requester | null
  readonly #thread: number
  readonly codec: AnyCodec
  readonly apiVersion: number

  constructor(owner: CoordinatorRequests, requester: Requester, thread: number, codec: AnyCodec, apiVersion: number) {
    this.#owner = owner
    this.#requester = requester
    this.#thread = thread
    this.codec = codec
    this.apiVersion = apiVersion
  }

  cancel(): void {
    this.#requester = null
  }

  onResponse(words: Int32Array, at: number): void {
    const reply = new CoordinatorResponseMessage().read(words, at)
    const response = reply.offset < 0 ? null : this.#owner.readResponse(this.#thread, reply, this)
    this.#requester?.onResponse(response, reply.error as ErrorCode)
  }
}

function writeCaller(writer: Writer, { principal, clientId, clientHost, listenerName }: Caller): void {
  for (const text of [principal, clientId, clientHost, listenerName]) writer.writeString(text, true)
}

function readCaller(reader: Reader): Caller {
  return {
    principal: reader.readString(true),
    clientId: reader.readString(true),
    clientHost: reader.readString(true),
    listenerName: reader.readString(true),
  }
}

function receivedKey(thread: number, ticket: number): number {
  return thread * 2 ** 32 + ticket
}
