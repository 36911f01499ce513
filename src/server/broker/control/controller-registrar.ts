// Registers this controller's listeners and supported features in the metadata (KIP-919). Tools find the active
// controller that way.
//
// Owner: the control thread.
import type { Clock } from '../../../base/lib/env.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import {
  type ControllerRegistrationRequest,
  controllerRegistrationApi,
} from '../../../base/wire/generated/70-controller-registration.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { ControllerChannel } from './controller-channel.ts'

const RETRY_BACKOFF_MS = 1000

export interface ControllerRegistrarOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly channel: ControllerChannel
  readonly registration: ControllerRegistrationRequest
  /** Receives a warning for the node's log. It may be called often. */
  readonly onProblem: (message: string) => void
}

export class ControllerRegistrar {
  readonly #options: ControllerRegistrarOptions
  #isInFlight = false
  #isClosed = false

  constructor(options: ControllerRegistrarOptions) {
    this.#options = options
    options.image.listen({ batchApplied: () => this.#registerIfNeeded() })
    this.#registerIfNeeded()
  }

  close(): void {
    this.#isClosed = true
  }

  #registerIfNeeded(): void {
    const { image, registration, clock, onProblem } = this.#options
    const { controllerId, incarnationId } = registration
    const isRegistered = image.controllers.get(controllerId)?.incarnationId === incarnationId
    if (this.#isInFlight || this.#isClosed || isRegistered) return
    this.#isInFlight = true
    this.#register()
      .catch((error: Error) => onProblem(`this controller is not registered: ${error.message}`))
      // After a success, the registration record arrives during this backoff.
      .then(() => clock.sleep(RETRY_BACKOFF_MS))
      .then(() => {
        this.#isInFlight = false
        this.#registerIfNeeded()
      })
  }

  async #register(): Promise<void> {
    const { channel, registration } = this.#options
    const { errorCode } = await channel.request(controllerRegistrationApi, registration)
    if (errorCode !== ErrorCode.None) throw new Error(errorName(errorCode))
  }
}
