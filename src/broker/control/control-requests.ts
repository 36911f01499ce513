// Requests for the control thread, from shards and from the controllers' listener: decoded, handled and encoded here, bytes in and
// bytes out. What only the active controller can do goes there, if that is not this node alone.
//
// Owner: the control thread. It never sees a record batch.
import { autoCreateTopics } from '../../api/auto-create-topics.ts'
import type { ColdApi } from '../../api/define-api.ts'
import { type BareRequest, type BareResponse, isForwarded } from '../../api/envelope.ts'
import type { ApiTable } from '../../api/table.ts'
import { LIMITS } from '../../config/limits.ts'
import { isInternalTopic } from '../../controller/topic-names.ts'
import type { Clock } from '../../lib/env.ts'
import { OffsetWaiter } from '../../metadata/offset-waiter.ts'
import type { Caller } from '../../model/caller.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { AnswerWriter } from '../../net/answer-writer.ts'
import { COUNTER, type Counters } from '../../observe/counters.ts'
import type { ErrorCounts } from '../../observe/error-counts.ts'
import type { LimitedLog } from '../../observe/limited-log.ts'
import { NotLeaderError } from '../../raft/proposals.ts'
import { DecodeError } from '../../wire/errors.ts'
import { describeQuorumApi } from '../../wire/generated/55-describe-quorum.ts'
import { Reader } from '../../wire/reader.ts'
import type { SharedContext } from './control-context.ts'
import type { Forwarding } from './forwarding.ts'
import { notControllerSubmit } from './not-controller-submit.ts'

/** How long the active controller's answer waits for this node to have the same metadata. */
const ARRIVAL_MS_MAX = 5000

export interface ControlRequestsOptions {
  readonly clock: Clock
  readonly shared: SharedContext
  /** Null: this node is a cluster of its own. */
  readonly forwarding: Forwarding | null
  readonly counters: Counters
  readonly errors: ErrorCounts
  readonly log: LimitedLog
}

const NO_ANSWER = new Uint8Array(0)

export class ControlRequests {
  readonly #options: ControlRequestsOptions
  readonly #offsets: OffsetWaiter

  constructor(options: ControlRequestsOptions) {
    this.#options = options
    this.#offsets = new OffsetWaiter(options.shared.image, options.clock)
  }

  /** Never rejects. `apis`: of the listener that the request came to. */
  async answer(apis: ApiTable, request: BareRequest): Promise<BareResponse> {
    const { counters, log } = this.#options
    const { apiKey, apiVersion, body } = request
    counters.add(COUNTER.controlRequestBytes, body.length)
    try {
      return { body: await this.#bodyOf(apis, request), decodeError: null }
    } catch (error) {
      if (error instanceof DecodeError) return { body: NO_ANSWER, decodeError: error.message }
      log.write('error', () => ({ err: error, apiKey, apiVersion }), 'a request could not be handled')
      return { body: NO_ANSWER, decodeError: null }
    }
  }

  /** Resolves to -1 if no producer id is available now. Never rejects. */
  async takeProducerId(): Promise<number> {
    const { shared, log } = this.#options
    try {
      const taken = await shared.producerIds.take()
      return typeof taken === 'number' ? taken : -1
    } catch (error) {
      log.write('error', () => ({ err: error }), 'a producer id could not be had')
      return -1
    }
  }

  async createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>> {
    const { shared, forwarding, counters, log } = this.#options
    for (const name of names) counters.add(COUNTER.controlRequestBytes, name.length)
    const errors =
      forwarding === null ? await autoCreateTopics(shared, names) : await forwarding.createTopics(names, caller)
    if (forwarding !== null && names.some((name) => !errors.has(name))) await this.#catchUp(forwarding)
    for (const [topic, error] of errors) {
      // Clients are only told to try again.
      if (isInternalTopic(topic)) {
        log.write('warn', () => ({ topic, error }), "a topic of the cluster's own could not be made")
      }
    }
    return errors
  }

  async #bodyOf(apis: ApiTable, request: BareRequest): Promise<Uint8Array> {
    const { shared, forwarding, errors } = this.#options
    const { apiKey, apiVersion, caller, body } = request
    const api = apis.cold.get(apiKey) as Extract<ColdApi, { runsOn: 'control' }>
    const reader = new Reader()
    const view = new DataView(body.buffer, body.byteOffset, body.length)
    reader.reset(body, view, 0, body.length, LIMITS.requestDecodeBytesMax)
    // Also what others answer: nobody forwards what is no request.
    const decoded = api.readRequest(reader, apiVersion)
    const isForController = apis.kind === 'broker' && forwarding !== null && isForwarded(apiKey)
    const refusal = isForController ? (api.rejectForwarding?.(decoded, shared) ?? null) : null
    if (isForController && refusal === null) {
      const answer = await forwarding.answer(request)
      // The state of the quorum is not in the metadata.
      if (apiKey !== describeQuorumApi.key) await this.#catchUp(forwarding)
      return answer
    }
    const answerForwarded = (inner: BareRequest) => this.#answerForwarded(apis, inner)
    const submit = apis.kind === 'controller' ? notControllerSubmit(shared.submit) : shared.submit
    const response =
      refusal ?? (await shared.gate.serve(api, decoded, { ...shared, submit, apiVersion, caller, answerForwarded }))
    const writer = new AnswerWriter(errors, apiKey)
    api.writeResponse(writer, apiVersion, response)
    return writer.written()
  }

  /** The active controller may be another node, and have a change first. The client's next request to this broker shall find that change. */
  #catchUp(forwarding: Forwarding): Promise<void> {
    return this.#offsets.reached(forwarding.committedEnd(), ARRIVAL_MS_MAX)
  }

  /** For another broker's client. Resolves to why there is no answer, if there is none. */
  async #answerForwarded(apis: ApiTable, request: BareRequest): Promise<Uint8Array | ErrorCode> {
    const { quorum, nodeId } = this.#options.shared
    if (quorum().leaderId !== nodeId) return ErrorCode.NotController
    if (!apis.serves(request.apiKey, request.apiVersion)) return ErrorCode.UnsupportedVersion
    try {
      return await this.#bodyOf(apis, request)
    } catch (error) {
      if (error instanceof NotLeaderError) return ErrorCode.NotController
      if (error instanceof DecodeError) return ErrorCode.InvalidRequest
      throw error
    }
  }
}
