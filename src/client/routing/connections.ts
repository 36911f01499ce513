// A pool of connections to brokers, by address. A connection is opened on first use, and reopened after it has closed.

import { formatAddress } from '../../base/config/listeners.ts'
import { realClock } from '../../base/lib/real-env.ts'
import type { Client, ClientOptions } from '../client.ts'
import { type Address, AuthenticationError, ConnectionError } from '../connection.ts'
import { PLAINTEXT } from '../security.ts'
import { startTimeout, type Throttle } from '../throttle.ts'
import { connectTo, type SecuredAddress } from './connect.ts'

/**
 * Brokers describe their state in milliseconds. A view reports one that takes longer than this as unreachable, and
 * continues without it.
 */
export const VIEW_TIMEOUT_MS = 2000

/** The next bootstrap address is tried when the previous one has failed, or has not responded for this long. */
const HEAD_START_MS = 150
/** TLS and a login take more round trips, and a broker logs each one that is abandoned. */
const SECURED_HEAD_START_MS = 600

/** Opens a connection, which the options' signal closes. */
export type Dial = (address: Address, options: ClientOptions) => Promise<Client>

export class NoResponseError extends ConnectionError {}

interface Pooled {
  readonly lane: string
  readonly client: Promise<Client>
  readonly ending: AbortController
  /** It is null until the connection is open. */
  open: Client | null
}

export class Connections {
  readonly #options: ClientOptions
  readonly #dial: Dial
  readonly #pooled = new Map<string, Pooled>()

  constructor(options: ClientOptions, dial: Dial = connectTo) {
    this.#dial = dial
    this.#options = options
  }

  /**
   * Rejects with a `ConnectionError`, and closes the connection, if connecting and `send` together take longer than
   * `timeoutMs`. Responses come in the order of their requests, so requests that may block take a separate `lane`.
   */
  call<Response>(
    address: Address,
    send: (broker: Client) => Promise<Response>,
    timeoutMs: number,
    lane = '',
  ): Promise<Response> {
    const { client, ending } = this.#take(address, lane)
    let throttle: Throttle | undefined
    const response = client.then((broker) => {
      throttle = broker.throttle
      return send(broker)
    })
    return within(timeoutMs, address, ending, response, () => throttle)
  }

  isOpen(address: Address, lane: string): boolean {
    const known = this.#pooled.get(keyOf(address, lane))
    return known !== undefined && known.open !== null && !known.ending.signal.aborted
  }

  /** A quota pauses one of the connections. */
  get isPaused(): boolean {
    const nowMs = realClock.nowMs()
    return [...this.#pooled.values()].some(({ open }) => open !== null && nowMs < open.throttle.untilMs)
  }

  /** Closes the lane's connections. Their requests reject with `reason`. */
  closeLane(lane: string, reason: string): void {
    for (const each of this.#pooled.values()) if (each.lane === lane) each.ending.abort(new ConnectionError(reason))
  }

  close(): void {
    for (const { open, ending } of this.#pooled.values()) {
      // If the signal ended the socket, Node would format an error's stack, for which V8 scans the whole bundle.
      open?.close()
      ending.abort(new ConnectionError('the connection was closed'))
    }
  }

  #take(address: Address, lane: string): Pooled {
    const key = keyOf(address, lane)
    const known = this.#pooled.get(key)
    if (known !== undefined && !known.ending.signal.aborted) return known
    const ending = new AbortController()
    const pooled: Pooled = {
      lane,
      ending,
      open: null,
      client: this.#dial(address, { ...this.#options, signal: ending.signal }),
    }
    const forget = () => this.#pooled.get(key) === pooled && this.#pooled.delete(key)
    pooled.client.then((client) => {
      pooled.open = client
      return client.ended.then(forget)
    }, forget)
    this.#pooled.set(key, pooled)
    return pooled
  }
}

function keyOf(address: Address, lane: string): string {
  return `${formatAddress(address)} ${lane}`
}

/** Connects to the first address that responds. One that hangs does not hold up the others. */
export async function connectToAny(
  addresses: readonly SecuredAddress[],
  options: ClientOptions,
  timeoutMs = Number.POSITIVE_INFINITY,
): Promise<Client> {
  const endings: AbortController[] = []
  const attempt = (address: SecuredAddress) => {
    const ending = new AbortController()
    endings.push(ending)
    return within(timeoutMs, address, ending, connectTo(address, { ...options, signal: ending.signal }))
  }
  const { tls, login } = options.security ?? addresses[0]!.security ?? PLAINTEXT
  const headStartMs = tls === null && login === null ? HEAD_START_MS : SECURED_HEAD_START_MS
  const chosen = await firstToRespond(addresses, headStartMs, attempt)
  for (const [i, ending] of endings.entries()) if (addresses[i] !== chosen.address) ending.abort()
  return chosen
}

/**
 * Tries the next address after each failure, and after `headStartMs`. Rejects when all have failed, or with a final
 * error.
 */
export function firstToRespond<Response>(
  addresses: readonly SecuredAddress[],
  headStartMs: number,
  attempt: (address: SecuredAddress) => Promise<Response>,
  isFinal: (error: unknown) => boolean = () => false,
): Promise<Response> {
  const failures: Error[] = []
  let next = 0
  let failedCount = 0
  let timer: NodeJS.Timeout | undefined
  return new Promise<Response>((resolve, reject) => {
    const tryNext = () => {
      clearTimeout(timer)
      if (next === addresses.length) return
      const i = next++
      timer = setTimeout(tryNext, headStartMs)
      attempt(addresses[i]!).then(resolve, (error) => {
        if (isFinal(error)) return reject(error)
        failures[i] = error
        if (++failedCount < addresses.length) return tryNext()
        // An error response says more than the connection failures of other brokers.
        reject(failures.find((each) => !(each instanceof ConnectionError)) ?? joinedFailure(failures))
      })
    }
    tryNext()
  }).finally(() => {
    clearTimeout(timer)
    next = addresses.length
  })
}

/** Makes one error of several, with a line for each. A rejected login stays one. */
export function joinedFailure(errors: readonly Error[], prefix = ''): ConnectionError {
  const Failure = errors.some((error) => error instanceof AuthenticationError) ? AuthenticationError : ConnectionError
  const failure = new Failure(errors.map(({ message }) => prefix + message).join('\nmillrace: '))
  failure.wasThrottled = errors.some((error) => error instanceof ConnectionError && error.wasThrottled)
  return failure
}

/** Aborts `ending` at the timeout. Every request in flight on its connection then fails with that reason. */
async function within<Response>(
  timeoutMs: number,
  address: Address,
  ending: AbortController,
  response: Promise<Response>,
  throttle: () => Throttle | undefined = () => undefined,
): Promise<Response> {
  const giveUp = () =>
    ending.abort(new NoResponseError(`no response from ${formatAddress(address)} in ${timeoutMs} ms`))
  const cancelTimeout = Number.isFinite(timeoutMs) ? startTimeout(timeoutMs, throttle, giveUp) : undefined
  try {
    return await response
  } catch (error) {
    throw ending.signal.aborted && error instanceof ConnectionError ? ending.signal.reason : error
  } finally {
    cancelTimeout?.()
  }
}
