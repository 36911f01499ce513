// The id and the epoch of an incremental fetch session (KIP-227), as a follower or a consumer keeps them. Pure.
//
// The leader remembers what is fetched, so a request lists only the partitions that have changed. A full request, with
// epoch 0, lists them all, opens a new session, and closes the one whose id it has.
import { ErrorCode } from './error-codes.ts'
import { NO_SESSION } from './protocol-values.ts'

const EPOCH_MAX = 0x7fffffff

export class FetchSessionEpoch {
  #id = NO_SESSION
  #epoch = 0

  /** The session id for the next request. */
  get id(): number {
    return this.#id
  }

  get epoch(): number {
    return this.#epoch
  }

  /** The next request is a full one. */
  get isFull(): boolean {
    return this.#epoch === 0
  }

  /** `id` is the session id in the leader's response; 0 if the leader has no room for a session. */
  onResponse(id: number): void {
    const isSame = id !== NO_SESSION && (this.isFull || id === this.#id)
    if (!isSame) this.#epoch = 0
    else this.#epoch = this.#epoch === EPOCH_MAX ? 1 : this.#epoch + 1
    this.#id = id
  }

  /** Resets the session after a session error. Returns false for any other error. */
  onError(error: number): boolean {
    switch (error) {
      case ErrorCode.FetchSessionIdNotFound:
        this.#id = NO_SESSION
        break
      case ErrorCode.InvalidFetchSessionEpoch:
      case ErrorCode.FetchSessionTopicIdError:
        break
      default:
        return false
    }
    this.#epoch = 0
    return true
  }

  /** After a disconnect it is unknown whether the leader got the last request. */
  onDisconnected(): void {
    this.#epoch = 0
  }
}
