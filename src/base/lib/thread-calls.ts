// Typed calls between two threads, over a message port. Each side serves the methods of one interface, and calls those
// of the other side. Arguments and results are structured clones. It is not for the hot path, which uses the rings of
// ring/.
//
// Order: methods start in the order in which they were called or notified. A method that returns no promise sends its
//        result before the next method starts.
// Death: a call stays pending when the other thread ends, until its owner calls `rejectAll`.
// Refs:  this class adds a 'message' listener, and leaves `ref`, `unref` and `close` to the owner of the port.
import { isPromise } from 'node:util/types'
import type { MessagePort, Worker } from 'node:worker_threads'

export type ThreadPort = MessagePort | Worker

/** An interface as the other thread calls it: every result is a promise. */
export type Calls<Api> = {
  readonly [Name in keyof Api]: Api[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never
}

/** The same methods, without results. */
export type Notifications<Api> = {
  readonly [Name in keyof Api]: Api[Name] extends (...args: infer Args) => unknown ? (...args: Args) => void : never
}

/** The methods that take no arguments, so that any two calls of one are alike. */
type WithoutArguments<Api> = { [Name in keyof Api as Api[Name] extends () => unknown ? Name : never]: Api[Name] }

export interface ErrorHandling<Local> {
  /**
   * The methods that are expected to fail. Their errors reject the caller's promise, and lose their class on the way.
   */
  readonly rejecting?: readonly (keyof Local)[]
  /**
   * Receives every other error that a local method throws; that call stays pending. By default the error is left
   * uncaught.
   */
  readonly onError?: (error: Error) => void
}

type Request = { readonly id: number; readonly method: string; readonly args: unknown[] }
type Message =
  Request | { readonly id: number; readonly result: unknown } | { readonly id: number; readonly error: Error }

/** The id of a notification. */
const NO_ID = 0

export class ThreadCalls<Remote, Local = object> {
  /** Calls a method of the other thread, and resolves to its result. */
  readonly call = this.transferring()
  /** Calls a method of the other thread, which sends no result. */
  readonly notify = proxy<Notifications<Remote>>((method, args) =>
    this.#port.postMessage({ id: NO_ID, method, args }, []),
  )
  /**
   * Like `call`, but shares the result of a call of the method that is in flight, so that a stuck thread collects no
   * backlog.
   */
  readonly shared = proxy<Calls<WithoutArguments<Remote>>>((method) => this.#share(method))
  readonly #port: ThreadPort
  readonly #local: Local
  readonly #errors: ErrorHandling<Local>
  readonly #inFlight = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>()
  readonly #sharedResults = new Map<string, Promise<unknown>>()
  #lastId = NO_ID

  /** `local` has the methods that this side serves. */
  constructor(port: ThreadPort, local: Local, errors: ErrorHandling<Local> = {}) {
    this.#port = port
    this.#local = local
    this.#errors = errors
    port.on('message', (message: Message) => this.#onMessage(message))
  }

  /** Like `call`, for a method whose arguments contain these ports. */
  transferring(...ports: MessagePort[]): Calls<Remote> {
    return proxy((method, args) => this.#call(method, args, ports))
  }

  /** Rejects every call in flight. Results that still arrive are dropped. */
  rejectAll(reason: Error): void {
    for (const { reject } of this.#inFlight.values()) reject(reason)
    this.#inFlight.clear()
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0
  }

  #call(method: string, args: unknown[], transfer: readonly MessagePort[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      this.#port.postMessage({ id, method, args }, [...transfer])
      this.#inFlight.set(id, { resolve, reject })
    })
  }

  #share(method: string): Promise<unknown> {
    const result =
      this.#sharedResults.get(method) ?? this.#call(method, [], []).finally(() => this.#sharedResults.delete(method))
    this.#sharedResults.set(method, result)
    return result
  }

  #onMessage(message: Message): void {
    if ('method' in message) return void this.#serve(message)
    const call = this.#inFlight.get(message.id)
    this.#inFlight.delete(message.id)
    if ('error' in message) call?.reject(message.error)
    else call?.resolve(message.result)
  }

  async #serve({ id, method, args }: Request): Promise<void> {
    const { rejecting, onError } = this.#errors
    try {
      const returned = (this.#local as Record<string, (...args: unknown[]) => unknown>)[method]!(...args)
      const result = isPromise(returned) ? await returned : returned
      if (id !== NO_ID) this.#port.postMessage({ id, result }, [])
    } catch (error) {
      if (id !== NO_ID && rejecting?.includes(method as keyof Local)) this.#port.postMessage({ id, error }, [])
      else if (onError !== undefined) onError(error as Error)
      else throw error
    }
  }
}

/** Returns an object each of whose methods calls `send` with its name. */
export function proxy<Methods extends object>(send: (method: string, args: unknown[]) => unknown): Methods {
  const methodOf =
    (name: string) =>
    (...args: unknown[]) =>
      send(name, args)
  // With a `then`, a promise that resolves to the proxy would call the other thread.
  return new Proxy({} as Methods, { get: (_, name) => (name === 'then' ? undefined : methodOf(String(name))) })
}
