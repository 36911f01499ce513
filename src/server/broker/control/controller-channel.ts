// Sends requests from this node to the active controller, wherever that is at the moment.
//
// Owner: the control thread. A request is retried after NOT_CONTROLLER, and when its connection closes. So it may be
// executed twice, as with Apache Kafka's brokers.

import type { Clock } from '../../../base/lib/env.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { envelopeApi } from '../../../base/wire/generated/58-envelope.ts'
import type { ClientApi } from '../../../client/apis.ts'
import type { Client } from '../../../client/client.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { type BareRequest, unwrapResponse, wrapRequest } from '../../api/envelope.ts'
import type { ActiveController } from '../active-controller.ts'
import type { NodeConnector } from '../node-connector.ts'

const RETRY_BACKOFF_MS = 50

/** No active controller has responded in time. */
export class NoControllerError extends Error {
  override name = 'NoControllerError'
}

export interface ControllerChannelOptions {
  readonly clock: Clock
  readonly controller: ActiveController
  readonly connect: NodeConnector['connect']
  readonly nodeId: number
  /** How long one attempt waits for its response. */
  readonly requestTimeoutMs: number
  /** How long a request is retried. With 0 there is one attempt. */
  readonly retryTimeoutMs: number
}

export class ControllerChannel {
  readonly #options: ControllerChannelOptions
  #client: Promise<Client> | null = null
  #isClosed = false

  constructor(options: ControllerChannelOptions) {
    this.#options = options
    // The previous controller may have died silently, so requests in flight are retried at the new one.
    options.controller.onChange(() => this.#drop())
  }

  /** Rejects with a NoControllerError, or a RefusedError if the controller does not serve the API. */
  request<Request, Response extends { errorCode: number }>(
    api: ClientApi<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return this.#send((client) => client.request(api, request))
  }

  /**
   * Forwards a client's request in an Envelope (KIP-590), and resolves to the body of the response. Rejects as
   * `request` does, or if the controller rejects the envelope.
   */
  async forward(request: BareRequest): Promise<Uint8Array> {
    const wrapped = wrapRequest(request)
    const { errorCode, responseData } = await this.#send((client) => client.request(envelopeApi, wrapped))
    if (responseData === null) throw new Error(`the controller rejects the forwarded request: ${errorName(errorCode)}`)
    return unwrapResponse(responseData, request.apiKey, request.apiVersion)
  }

  /** Sends the requests in flight again. After a network failure, TCP's backoff would hold them up for much longer. */
  reconnect(): void {
    this.#drop()
  }

  /** Rejects the requests in flight. */
  close(): void {
    this.#isClosed = true
    this.#drop()
  }

  async #send<Response extends { errorCode: number }>(send: (client: Client) => Promise<Response>): Promise<Response> {
    const { clock, retryTimeoutMs } = this.#options
    const deadlineMs = clock.nowMs() + retryTimeoutMs
    for (;;) {
      const connecting = this.#connect()
      let reason = 'none is known'
      try {
        const response = connecting === null ? null : await send(await connecting)
        if (response !== null && response.errorCode !== ErrorCode.NotController) return response
        if (response !== null) reason = 'the last one is no longer active'
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
        reason = error.message
        if (this.#client === connecting) this.#drop()
      }
      if (this.#isClosed || clock.nowMs() >= deadlineMs) throw new NoControllerError(`no active controller: ${reason}`)
      await clock.sleep(RETRY_BACKOFF_MS)
    }
  }

  /** Returns the connection to the active controller, or null if none is known. */
  #connect(): Promise<Client> | null {
    const { controller, connect, nodeId, requestTimeoutMs } = this.#options
    const { address } = controller
    if (address === null || this.#isClosed) return null
    this.#client ??= connect(address, `${nodeId}`, requestTimeoutMs)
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
