// Serves requests on the control thread, from shards and from the controller listener: bytes come in and bytes go out.
// In a cluster, a broker forwards those that only the active controller can serve.
//
// Owner: the control thread. It never sees a record batch.

import {
  DEAD_LETTERS_ENABLE,
  letterTopicConfigs,
  type TopicLimits,
} from '../../../base/config/groups/dead-letter-topics.ts'
import { LIMITS } from '../../../base/config/limits.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { changeItem } from '../../../base/model/audited-change.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { NOTE_DELETION, type NotedDeletion } from '../../../base/model/controller-calls.ts'
import type { LossAcceptance } from '../../../base/model/damage.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { ErrorCounts } from '../../../base/observe/error-counts.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import { createTopicsApi } from '../../../base/wire/generated/19-create-topics.ts'
import { describeQuorumApi } from '../../../base/wire/generated/55-describe-quorum.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { OffsetWaiter } from '../../../cluster/metadata/offset-waiter.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import { shown } from '../../../cluster/security/audit-log.ts'
import type { Authorizer } from '../../../cluster/security/authorizer.ts'
import type { HandledByController } from '../../api/api-feature.ts'
import { autoCreateTopics } from '../../api/auto-create-topics.ts'
import { callIn, isTrial } from '../../api/call-summaries.ts'
import { ensureSecret, noteLoss } from '../../api/controller-calls.ts'
import type { ColdApi, ControlContext, OwnContext } from '../../api/define-api.ts'
import { type BareRequest, type BareResponse, isForwarded } from '../../api/envelope.ts'
import type { ApiTable } from '../../api/table.ts'
import { ResponseWriter } from '../../net/response-writer.ts'
import type { SharedContext } from './control-context.ts'
import { NoControllerError } from './controller-channel.ts'
import type { Forwarding } from './forwarding.ts'
import { MetadataBarrier } from './metadata-barrier.ts'
import { notControllerSubmit } from './not-controller-submit.ts'

/** How long a forwarded request's response waits for this node's metadata to catch up. */
const ARRIVAL_MS_MAX = 5000

/** This outlasts the election of a controller, and ends before a command gives up. */
const NOTE_LOSS_MS = 10_000
const NOTE_LOSS_RETRY_MS = 200

export interface ControlRequestsOptions {
  readonly clock: Clock
  readonly shared: SharedContext
  /** Null on a single node. */
  readonly forwarding: Forwarding | null
  readonly counters: Counters
  readonly errors: ErrorCounts
  readonly log: LimitedLog
}

const NO_RESPONSE = new Uint8Array(0)

export class ControlRequests {
  readonly #options: ControlRequestsOptions
  readonly #offsets: OffsetWaiter
  /** Null on a single node, whose control thread always has all metadata. */
  readonly #barrier: MetadataBarrier | null

  constructor(options: ControlRequestsOptions) {
    const { shared, clock, forwarding } = options
    this.#options = options
    this.#offsets = new OffsetWaiter(shared.image, clock)
    this.#barrier = forwarding && new MetadataBarrier(shared.image, clock, () => forwarding.commitBarrier())
  }

  /** `apis` is the table of the request's listener. Never rejects. */
  async serve(apis: ApiTable, request: BareRequest): Promise<BareResponse> {
    const { counters, log } = this.#options
    const { apiKey, apiVersion, body } = request
    counters.add(COUNTER.controlRequestBytes, body.length)
    try {
      return { body: await this.#bodyOf(apis, request), decodeError: null }
    } catch (error) {
      if (error instanceof DecodeError) return { body: NO_RESPONSE, decodeError: error.message }
      if (error instanceof NoControllerError)
        log.write('info', () => ({ apiKey, apiVersion }), `a request could not be forwarded: ${error.message}`)
      else log.write('error', () => ({ err: error, apiKey, apiVersion }), 'a request could not be handled')
      return { body: NO_RESPONSE, decodeError: null }
    }
  }

  /** Resolves to -1 if no producer id is available now. Never rejects. */
  async takeProducerId(): Promise<number> {
    const { shared, log } = this.#options
    try {
      const taken = await shared.producerIds.take()
      return typeof taken === 'number' ? taken : -1
    } catch (error) {
      log.write('error', () => ({ err: error }), 'a producer id could not be allocated')
      return -1
    }
  }

  /** Resolves to the errors by topic. Never rejects, since any client can cause this, and a rejection ends the node. */
  createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>> {
    return this.#createTopics(names, caller).catch((error) => {
      this.#options.log.write('error', () => ({ err: error }), 'topics could not be created')
      // Clients retry after this error.
      return new Map(names.map((name) => [name, ErrorCode.LeaderNotAvailable]))
    })
  }

  async #createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>> {
    const { shared, forwarding, counters, log } = this.#options
    for (const name of names) counters.add(COUNTER.controlRequestBytes, name.length)
    const errors =
      forwarding === null ? await autoCreateTopics(shared, names) : await forwarding.createTopics(names, caller)
    if (forwarding === null) {
      const items = names.flatMap((name) =>
        isInternalTopic(name) ? [] : changeItem(name, errors.get(name) ?? ErrorCode.None),
      )
      shared.audit.changed(caller, { api: createTopicsApi.name, items })
    }
    if (forwarding !== null && names.some((name) => !errors.has(name))) await this.#catchUp(forwarding)
    for (const [topic, error] of errors) {
      // Clients only get a retriable error, so the cause is logged.
      if (isInternalTopic(topic)) {
        log.write('warn', () => ({ topic, error }), 'an internal topic could not be created')
      }
    }
    return errors
  }

  /** The broker creates it in its own name, for the records of `source`. Resolves to the error. Never rejects. */
  createDeadLetterTopic(name: string, source: TopicLimits): Promise<number> {
    return this.#createDeadLetterTopic(name, source).catch((error) => {
      this.#options.log.write('error', () => ({ err: error }), 'a dead-letter topic could not be created')
      return ErrorCode.NotController
    })
  }

  async #createDeadLetterTopic(name: string, source: TopicLimits): Promise<number> {
    const { shared, forwarding } = this.#options
    const configs = [{ name: DEAD_LETTERS_ENABLE, value: 'true' }, ...letterTopicConfigs([source])]
    if (forwarding !== null) return forwarding.createOwnTopic(name, configs)
    const internalTopics = new Map([[name, { partitionCount: -1, replicationFactor: -1, configs }]])
    return (await autoCreateTopics({ ...shared, internalTopics }, [name])).get(name) ?? ErrorCode.None
  }

  /** Resolves when this thread has the secret for seals, or when no controller makes it now. Never rejects. */
  async ensureSecret(): Promise<void> {
    await this.callController(ensureSecret, {}).catch(() => undefined)
    await this.confirmMetadata()
  }

  /** Resolves when this thread's metadata has the loss, or when no controller has taken it in time. Never rejects. */
  async noteLoss({ topic, partition }: LossAcceptance): Promise<void> {
    const { clock, log } = this.#options
    for (const deadlineMs = clock.nowMs() + NOTE_LOSS_MS; ; await clock.sleep(NOTE_LOSS_RETRY_MS)) {
      try {
        await this.callController(noteLoss, { topic, partition, wallMs: Math.floor(clock.wallMs()) })
        await this.confirmMetadata()
        return
      } catch (error) {
        if (clock.nowMs() < deadlineMs) continue
        const message = 'no controller has noted an accepted loss: open the tables of this topic again'
        return log.write('warn', () => ({ topic, partition, err: error }), message)
      }
    }
  }

  /** Resolves to whether a controller has taken the call. One that does not know it can do no more. Never rejects. */
  async noteDeletion(deletion: NotedDeletion): Promise<boolean> {
    const outcome = await this.#options.forwarding?.call(NOTE_DELETION, deletion).catch(() => null)
    return outcome !== null && outcome?.error === undefined
  }

  /** Resolves to whether this thread is proven to have all metadata that was committed before. Never rejects. */
  async confirmMetadata(): Promise<boolean> {
    return this.#barrier?.confirm() ?? true
  }

  /** Makes one attempt in this node's name, and ignores a refusal. Rejects if no controller responds. */
  async callController<Argument>(
    { call, serve }: HandledByController<OwnContext, Argument>,
    argument: Argument,
  ): Promise<void> {
    const { shared, forwarding } = this.#options
    await (forwarding?.call(call, argument) ?? serve(argument, shared))
  }

  async #bodyOf(apis: ApiTable, request: BareRequest): Promise<Uint8Array> {
    const { shared, forwarding, errors, log } = this.#options
    const { apiKey, apiVersion, caller, body } = request
    const api = apis.cold.get(apiKey) as Extract<ColdApi, { runsOn: 'control' }>
    const reader = new Reader()
    const view = new DataView(body.buffer, body.byteOffset, body.length)
    reader.reset(body, view, 0, body.length, LIMITS.requestDecodeBytesMax)
    // A request that will be forwarded is decoded too, so that a malformed one stops here.
    const decoded = api.readRequest(reader, apiVersion)
    const forwards = apis.kind === 'broker' && forwarding !== null && isForwarded(apiKey)
    const sender = () => ({ clientId: shown(caller.clientId ?? '') })
    const warn = (message: string) => log.write('warn', sender, message)
    const warnOnce = (message: string) => log.writeOnce(message, 'warn', sender, message)
    const authorizer = this.#authorizerOf(api, decoded)
    const context = { ...shared, apiVersion, caller, warn, warnOnce, authorizer }
    const isForController = forwards && api.isServedHere?.(decoded, context) !== true
    const rejection = isForController ? ((await api.rejectForwarding?.(decoded, context)) ?? null) : null
    if (isForController && rejection === null) {
      const responseBody = await forwarding.forward(request)
      // The state of the quorum is not in the metadata.
      if (apiKey !== describeQuorumApi.key) await this.#catchUp(forwarding)
      return responseBody
    }
    if (rejection !== null) shared.gate.auditChange(api, decoded, rejection, context)
    const serveForwarded = (inner: BareRequest) => this.#serveForwarded(apis, inner)
    const forwardRest: ControlContext['forwardRest'] = forwards
      ? (rest) => this.#bodyOf(apis, { ...rest, caller })
      : undefined
    const submit = apis.kind === 'controller' ? notControllerSubmit(shared.submit) : shared.submit
    const response =
      rejection ?? (await shared.gate.serve(api, decoded, { ...context, submit, serveForwarded, forwardRest }))
    const writer = new ResponseWriter(errors, apiKey)
    api.writeResponse(writer, apiVersion, response)
    return writer.written()
  }

  /** The audit log names a private call, and not the API that carries it. */
  #authorizerOf({ key, name }: ColdApi, request: object): Authorizer {
    const { gate, features, authorizerOf } = this.#options.shared
    if (gate.audit === null) return gate.authorizerOf(key)
    return authorizerOf(callIn(request, features)?.call.method ?? name, isTrial(request, features))
  }

  /**
   * The active controller may be another node, which has a change first. The client's next request to this broker must
   * see that change.
   */
  #catchUp(forwarding: Forwarding): Promise<void> {
    return this.#offsets.reached(forwarding.committedEnd(), ARRIVAL_MS_MAX)
  }

  /** Serves the request in an Envelope. Resolves to the response body, or to the envelope's error. */
  async #serveForwarded(apis: ApiTable, request: BareRequest): Promise<Uint8Array | ErrorCode> {
    const { quorum, nodeId, sessions } = this.#options.shared
    if (quorum().leaderId !== nodeId) return ErrorCode.NotController
    if (sessions.hasEnded(request.caller)) return ErrorCode.SaslAuthenticationFailed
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
