// Checks the Authorization header of a request. A login costs a PBKDF2, so its result is kept for a while, and the
// control thread says at each use whether it still stands.
import { createHash } from 'node:crypto'
import { LoginTurns } from '../../../base/http/login-turns.ts'
import { BusyError } from '../../../base/lib/keyed-limits.ts'
import { firstOfLargestOwner } from '../../../base/lib/largest-owner.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import type { Caller } from '../../../base/model/caller.ts'
import type { HttpLogin, RegistryHost } from '../contract.ts'
import { Code, refuse } from '../state/errors.ts'

/** Clients that are at work rarely log in again, so whoever guesses their password does not hold them up. */
const LOGIN_MS = 600_000
export const LOGINS_KEPT_MAX = 10_000
/** Logins run one at a time, because they share Node's thread pool with the broker's files. */
const LOGIN_LIMITS = { runningMax: 1, addressRunningMax: 1, addressInFlightMax: 256 }

type Host = Pick<Calls<RegistryHost>, 'authenticate' | 'isCurrent'>

export class Logins {
  readonly #host: Host
  readonly #failureDelayMs: number
  readonly #turns = new LoginTurns(LOGIN_LIMITS)
  /** Both maps are by the digest of the header. The oldest login comes first. */
  readonly #kept = new Map<string, { readonly login: HttpLogin; readonly untilMs: number }>()
  readonly #inFlight = new Map<string, Promise<HttpLogin | null>>()

  constructor(host: Host, failureDelayMs: number) {
    this.#host = host
    this.#failureDelayMs = failureDelayMs
  }

  /** Resolves to null if the broker rejects the credentials. */
  async principalOf(authorization: string, caller: Caller): Promise<string | null> {
    const key = createHash('sha256').update(authorization).digest('base64')
    const kept = this.#kept.get(key)
    const isKept = kept !== undefined && realClock.nowMs() < kept.untilMs && isUnexpired(kept.login)
    if (isKept && (await this.#host.isCurrent(kept.login))) return kept.login.principal
    const login = await this.#logInOnce(key, authorization, caller)
    return login !== null && isUnexpired(login) ? login.principal : null
  }

  #logInOnce(key: string, authorization: string, caller: Caller): Promise<HttpLogin | null> {
    const login =
      this.#inFlight.get(key) ?? this.#logIn(key, authorization, caller).finally(() => this.#inFlight.delete(key))
    this.#inFlight.set(key, login)
    return login
  }

  async #logIn(key: string, authorization: string, caller: Caller): Promise<HttpLogin | null> {
    this.#kept.delete(key)
    const attempt = () => this.#host.authenticate(authorization, caller)
    const delay = () => realClock.sleep(this.#failureDelayMs)
    try {
      const login = await this.#turns.run(caller.clientHost, userOf(authorization) ?? key, attempt, delay)
      if (login !== null) this.#keep(key, login)
      return login
    } catch (error) {
      if (error instanceof BusyError) refuse(Code.Busy, 'There are too many logins at once: try again.')
      throw error
    }
  }

  #keep(key: string, login: HttpLogin): void {
    const nowMs = realClock.nowMs()
    for (const [each, { untilMs }] of this.#kept) {
      if (untilMs > nowMs) break
      this.#kept.delete(each)
    }
    if (this.#kept.size >= LOGINS_KEPT_MAX)
      this.#kept.delete(firstOfLargestOwner([...this.#kept], ([, each]) => each.login.principal)[0])
    this.#kept.set(key, { login, untilMs: nowMs + LOGIN_MS })
  }
}

function isUnexpired({ expiresAtMs }: HttpLogin): boolean {
  return (expiresAtMs ?? Number.POSITIVE_INFINITY) > realClock.wallMs()
}

/** Returns null for a bearer token, which names nobody before it is checked, and cannot be guessed. */
function userOf(authorization: string): string | null {
  const [, encoded] = /^basic +(\S+)$/i.exec(authorization) ?? []
  return encoded === undefined ? null : Buffer.from(encoded, 'base64').toString().split(':', 1)[0]!
}
