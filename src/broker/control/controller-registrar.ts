// Has the metadata name this controller: where it listens, and which features it supports. Tools find the active controller by it.
//
// Owner: the control thread.
import type { Clock } from '../../lib/env.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import {
  type ControllerRegistrationRequest,
  controllerRegistrationApi,
} from '../../wire/generated/70-controller-registration.ts'
import type { ControllerChannel } from './controller-channel.ts'

const RETRY_MS = 1000

export interface ControllerRegistrarOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly channel: ControllerChannel
  readonly registration: ControllerRegistrationRequest
  /** Something for the node's log. It may come often. */
  readonly onProblem: (what: string) => void
}

export class ControllerRegistrar {
  readonly #options: ControllerRegistrarOptions
  #isAsking = false
  #isClosed = false

  constructor(options: ControllerRegistrarOptions) {
    this.#options = options
    options.image.listen({ batchApplied: () => this.#look() })
    this.#look()
  }

  close(): void {
    this.#isClosed = true
  }

  #look(): void {
    const { image, registration, clock, onProblem } = this.#options
    const { controllerId, incarnationId } = registration
    const isRegistered = image.controllers.get(controllerId)?.incarnationId === incarnationId
    if (this.#isAsking || this.#isClosed || isRegistered) return
    this.#isAsking = true
    this.#register()
      .catch((error: Error) => onProblem(`this controller is not registered: ${error.message}`))
      // The record comes meanwhile.
      .then(() => clock.sleep(RETRY_MS))
      .then(() => {
        this.#isAsking = false
        this.#look()
      })
  }

  async #register(): Promise<void> {
    const { channel, registration } = this.#options
    const { errorCode } = await channel.request(controllerRegistrationApi, registration)
    if (errorCode !== ErrorCode.None) throw new Error(errorName(errorCode))
  }
}
