// Orders the logins of an HTTP port, which cost work before anybody is known.
//
// The attempts for one name from one address run one at a time, and a failed one holds its turn for a delay. So more
// connections do not speed guessing up, and they hold up no other name. Each address then gets the same share of the
// turns that do the work.
import { KeyedLimits } from '../lib/keyed-limits.ts'

/** A person or a program has one password, so more attempts at once are guesses. */
const NAME_IN_FLIGHT_MAX = 8
/** This only bounds the memory, because each address has few logins among them. */
const IN_FLIGHT_MAX = 1024

export interface LoginLimits {
  readonly runningMax: number
  readonly addressRunningMax: number
  readonly addressInFlightMax: number
}

export class LoginTurns {
  readonly #ofName = new KeyedLimits({ runningMax: 1, inFlightMax: NAME_IN_FLIGHT_MAX })
  /** It lets no login wait, and counts those in their delay too. */
  readonly #admitted: KeyedLimits
  readonly #ofAddress: KeyedLimits
  readonly #ofAll: KeyedLimits

  constructor({ runningMax, addressRunningMax, addressInFlightMax: inFlightMax }: LoginLimits) {
    this.#admitted = new KeyedLimits({ runningMax: inFlightMax, inFlightMax })
    this.#ofAddress = new KeyedLimits({ runningMax: addressRunningMax, inFlightMax })
    this.#ofAll = new KeyedLimits({ runningMax, inFlightMax: IN_FLIGHT_MAX })
  }

  /** `attempt` resolves to null if the login has failed. Rejects like it, or with a `BusyError`. */
  run<Result>(
    address: string,
    name: string,
    attempt: () => Promise<Result | null>,
    delay?: () => Promise<void>,
  ): Promise<Result | null> {
    const inTurn = async () => {
      const result = await this.#ofAddress.run(address, () => this.#ofAll.run('', attempt))
      if (result === null) await delay?.()
      return result
    }
    return this.#admitted.run(address, () => this.#ofName.run(`${address} ${name}`, inTurn))
  }
}
