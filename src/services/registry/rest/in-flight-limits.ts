// Bounds the requests in flight, and the memory of their bodies and responses. No user gets all of either. Pure.
import { Code, refuse } from '../state/errors.ts'

const REQUESTS_MAX = 4096
const BYTES_MAX = 128 << 20
/** This leaves one user room for the longest list, and the others a quarter. */
const USER_SHARE = 0.75

interface Held {
  requests: number
  bytes: number
}

/** A holding counts one request and its bytes. The first two methods refuse the request if there is no room. */
export interface Holding {
  hold(bytes: number): void
  /** The request has logged in, and holds no bytes yet. */
  belongTo(principal: string): void
  release(): void
}

export class InFlightLimits {
  readonly #all: Held = { requests: 0, bytes: 0 }
  readonly #byPrincipal = new Map<string, Held>()

  begin(): Holding {
    const all = this.#all
    // Without logins, each request is a user of its own.
    let own: Held = { requests: 1, bytes: 0 }
    let owner = ''
    let heldBytes = 0
    all.requests++
    const hold = (bytes: number) => {
      if (!fits(all, bytes, 1) || !fits(own, bytes, USER_SHARE)) refuse(Code.Busy, 'The registry is busy: try again.')
      all.bytes += bytes
      own.bytes += bytes
      heldBytes += bytes
    }
    const belongTo = (principal: string) => {
      owner = principal
      own = this.#byPrincipal.get(principal) ?? { requests: 0, bytes: 0 }
      this.#byPrincipal.set(principal, own)
      own.requests++
      hold(0)
    }
    const release = () => {
      for (const held of [all, own]) {
        held.requests--
        held.bytes -= heldBytes
      }
      if (own.requests === 0) this.#byPrincipal.delete(owner)
    }
    return { hold, belongTo, release }
  }
}

function fits({ requests, bytes }: Held, moreBytes: number, share: number): boolean {
  return requests <= REQUESTS_MAX * share && bytes + moreBytes <= BYTES_MAX * share
}
