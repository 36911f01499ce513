// Requests from this broker to the active controller, wherever that is now.
//
// Owner: the control thread. A request is sent again after NOT_CONTROLLER, and when its connection ends. So it may be carried out
// twice, as with Apache Kafka's brokers.
import { type BareRequest, unwrapAnswer, wrapRequest } from '../../api/envelope.ts'
import type { ClientApi } from '../../client/apis.ts'
import type { Client } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import type { Clock } from '../../lib/env.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { envelopeApi } from '../../wire/generated/58-envelope.ts'
import type { ActiveController } from '../active-controller.ts'
import type { NodeConnector } from '../node-connector.ts'

const RETRY_MS = 50

/** No active controller has answered in time. */
export class NoControllerError extends Error {
  override name = 'NoControllerError'
}

export interface ControllerChannelOptions {
  readonly clock: Clock
  readonly controller: ActiveController
  readonly connect: NodeConnector['connect']
  readonly nodeId: number
  /** How long one try waits for its answer. */
  readonly answerMs: number
  /** How long new tries are made; 0: there is one. */
  readonly triesMs: number
}

export class ControllerChannel {
  readonly #options: ControllerChannelOptions
  #client: Promise<Client> | null = null
  #isClosed = false

  constructor(options: ControllerChannelOptions) {
    this.#options = options
    // The last one may have stopped without a word: what waits for its answer asks the next.
    options.controller.onChange(() => this.#drop())
  }

  /** Rejects with a NoControllerError, or a RefusedError if the controller does not serve the API. */
  request<Request, Response extends { errorCode: number }>(
    api: ClientApi<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return this.#ask((client) => client.request(api, request))
  }

  /** A client's request, as it came. Resolves to the answer's body. Rejects as `request`, or if the controller does not take it. */
  async forward(request: BareRequest): Promise<Uint8Array> {
    const wrapped = wrapRequest(request)
    const { errorCode, responseData } = await this.#ask((client) => client.request(envelopeApi, wrapped))
    if (responseData === null) throw new Error(`the controller does not take the request: ${errorName(errorCode)}`)
    return unwrapAnswer(responseData, request.apiKey, request.apiVersion)
  }

  /** What is under way rejects. */
  close(): void {
    this.#isClosed = true
    this.#drop()
  }

  async #ask<Response extends { errorCode: number }>(ask: (client: Client) => Promise<Response>): Promise<Response> {
    const { clock, triesMs } = this.#options
    const deadlineMs = clock.nowMs() + triesMs
    for (;;) {
      const connecting = this.#connect()
      let why = 'none is known'
      try {
        const answer = connecting === null ? null : await ask(await connecting)
        if (answer !== null && answer.errorCode !== ErrorCode.NotController) return answer
        if (answer !== null) why = 'the last one is active no more'
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
        why = error.message
        if (this.#client === connecting) this.#drop()
      }
      if (this.#isClosed || clock.nowMs() >= deadlineMs) throw new NoControllerError(`no active controller: ${why}`)
      await clock.sleep(RETRY_MS)
    }
  }

  /** To the controller that is active now; null if none is known. */
  #connect(): Promise<Client> | null {
    const { controller, connect, nodeId, answerMs } = this.#options
    const { address } = controller
    if (address === null || this.#isClosed) return null
    this.#client ??= connect(address, `${nodeId}`, answerMs)
    return this.#client
  }

  #drop(): void {
    this.#client?.then(
      (client) => client.close(),
      () => undefined,
    )
    this.#client = null
  }
}
