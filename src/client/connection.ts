// One connection to a broker. Responses arrive in the order of their requests.
//
// Nothing is retried. A request that times out closes the connection, because later responses could no longer be matched with their
// requests. A broker's responses are bounded and validated like a client's requests.
import { connect, type Socket } from 'node:net'
import type { Reader } from '../wire/reader.ts'
import { Frames, requestFrame, responseReader, type WriteBody } from './frames.ts'

/** The broker can't be reached, or the connection has ended. */
export class ConnectionError extends Error {
  /** The name of the class. */
  override name = 'ConnectionError'
  /** The host refused the connection (ECONNREFUSED): no process listens on the port. */
  readonly isRefused: boolean

  /** @internal */
  constructor(message: string, isRefused = false) {
    super(message)
    this.isRefused = isRefused
  }
}

/** The address of a broker's listener. */
export interface Address {
  /** A name or an IP address. */
  readonly host: string
  /** Its TCP port. */
  readonly port: number
}

interface InFlight {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly timer: NodeJS.Timeout
  readonly resolve: (response: Reader) => void
  readonly reject: (error: Error) => void
}

export class Connection {
  /** Resolves when the connection has ended, for whatever reason. */
  readonly ended: Promise<void>
  readonly #socket: Socket
  readonly #clientId: string
  readonly #timeoutMs: number
  readonly #inFlight: InFlight[] = []
  readonly #responses = new Frames()
  #correlationId = 0
  #failure: Error | null = null

  static async open(address: Address, clientId: string, timeoutMs: number, signal?: AbortSignal): Promise<Connection> {
    const { host, port } = address
    return Connection.over(connect({ host, port, noDelay: true, signal }), address, clientId, timeoutMs)
  }

  /** `socket` is connecting to the address. */
  static over(socket: Socket, { host, port }: Address, clientId: string, timeoutMs: number): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string, isRefused = false) => {
        socket.destroy()
        reject(new ConnectionError(`cannot connect to ${host}:${port}: ${reason}`, isRefused))
      }
      const timer = setTimeout(() => fail(`no response in ${timeoutMs} ms`), timeoutMs)
      socket.once('error', (error) => {
        clearTimeout(timer)
        fail(reasonOf(error), isConnectionRefused(error))
      })
      socket.once('connect', () => {
        clearTimeout(timer)
        socket.removeAllListeners('error')
        resolve(new Connection(socket, clientId, timeoutMs))
      })
    })
  }

  private constructor(socket: Socket, clientId: string, timeoutMs: number) {
    this.#socket = socket
    this.#clientId = clientId
    this.#timeoutMs = timeoutMs
    this.ended = new Promise((resolve) => socket.once('close', () => resolve()))
    socket.on('data', (bytes) => this.#onData(bytes))
    socket.on('error', (error) => this.#end(new ConnectionError(`the connection broke: ${reasonOf(error)}`)))
    socket.on('close', () => this.#end(new ConnectionError('the broker closed the connection')))
  }

  /** Resolves to a reader positioned at the body of the response. `writeBody` writes the body of the request. */
  request(apiKey: number, apiVersion: number, writeBody: WriteBody): Promise<Reader> {
    const correlationId = this.#correlationId++ | 0
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) return reject(this.#failure)
      const timer = setTimeout(() => {
        this.#end(new ConnectionError(`the broker did not respond in ${this.#timeoutMs} ms`))
      }, this.#timeoutMs)
      this.#inFlight.push({ apiKey, apiVersion, correlationId, timer, resolve, reject })
      this.#socket.write(requestFrame(apiKey, apiVersion, correlationId, this.#clientId, writeBody))
    })
  }

  close(): void {
    this.#end(new ConnectionError('the connection was closed'))
  }

  #onData(bytes: Buffer): void {
    try {
      this.#responses.take(bytes, (frame) => this.#onFrame(frame))
    } catch (error) {
      this.#end(new ConnectionError(`the broker's response cannot be read: ${reasonOf(error)}`))
    }
  }

  #onFrame(frame: Buffer): void {
    const inFlight = this.#inFlight[0]
    if (inFlight === undefined) throw new Error('no request is in flight')
    const reader = responseReader(frame, inFlight.apiKey, inFlight.apiVersion, inFlight.correlationId)
    this.#inFlight.shift()
    clearTimeout(inFlight.timer)
    inFlight.resolve(reader)
  }

  #end(failure: Error): void {
    this.#failure ??= failure
    this.#socket.destroy()
    for (const { timer, reject } of this.#inFlight.splice(0)) {
      clearTimeout(timer)
      reject(this.#failure)
    }
  }
}

/** A name may resolve to several addresses. Then all were tried, and each must have refused the connection. */
function isConnectionRefused(error: unknown): boolean {
  const { errors = [error] } = error as Partial<AggregateError>
  return errors.every(({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED')
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return isConnectionRefused(error) ? 'connection refused' : (code ?? message)
}
