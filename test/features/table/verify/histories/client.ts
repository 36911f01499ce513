// Drives a client's process on a host of its own, and notes each of its operations in a history.
import { existsSync, writeFileSync } from 'node:fs'
import type { SettableClock } from '../../../../kit/settable-clock.ts'
import { until } from '../../../../kit/until.ts'
import { Running } from '../../../../verify/key-order/programs.ts'
import { typescriptCommand } from '../../../../verify/lib/verify.ts'
import type { Command, Opening } from './client-program.ts'
import type { Operation, Result, Wish } from './operations.ts'

const PROGRAM = new URL('./client-program.ts', import.meta.url)
const WATCH_MS = 500
/** This is longer than any timeout of a client. A call without a result by then hangs. */
const SILENCE_MS = 60_000

interface Call {
  readonly command: Command
  readonly sentMs: number
  resolve(result: unknown): void
  reject(error: Error): void
}

export class HistoryClient {
  readonly host: number
  readonly #history: Operation[]
  readonly #process: Running
  readonly #calls = new Map<number, Call>()
  readonly #watch = setInterval(() => this.#failLostCalls(), WATCH_MS)
  #callCount = 0

  /** `launcher` is the command that runs a program on the host. */
  constructor(host: number, launcher: readonly string[], clock: SettableClock, history: Operation[]) {
    const [node, ...parameters] = typescriptCommand(PROGRAM)
    const command = [...launcher, node!, ...clock.launch.nodeArguments, ...parameters]
    const program = { command, env: clock.launch.environment, protocols: [], isIdempotent: true }
    this.host = host
    this.#history = history
    this.#process = new Running(program, [], (words) => {
      const [number, result] = JSON.parse(words.join(' ')) as [number, unknown]
      this.#calls.get(number)?.resolve(result)
      this.#calls.delete(number)
    })
  }

  /** Resolves to about how far the process's wall clock is ahead. */
  async open(opening: Opening): Promise<number> {
    return (await this.#call<number>({ opening })) - Date.now()
  }

  async do(wish: Wish, stallPath?: string): Promise<Operation> {
    const sentMs = Date.now()
    const result = await this.#call<Result>({ wish, ...(stallPath && { stallPath }) })
    const operation = { ...wish, ...result, sentMs, receivedMs: Date.now(), client: this.host }
    this.#history.push(operation)
    return operation
  }

  /**
   * Resolves when the process stands still just before the call, as in a long garbage collection. The function that it
   * resolves to lets it go on.
   */
  async stallBefore(wish: Wish, path: string): Promise<() => Promise<Operation>> {
    const doing = this.do(wish, path)
    await until(() => existsSync(`${path}.stalled`))
    return () => {
      writeFileSync(`${path}.released`, '')
      return doing
    }
  }

  kill(): void {
    clearInterval(this.#watch)
    this.#process.kill()
  }

  #call<Response>(command: Command): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#calls.set(++this.#callCount, { command, sentMs: performance.now(), resolve, reject })
      this.#process.write(JSON.stringify([this.#callCount, command]))
    })
  }

  #failLostCalls(): void {
    const { death } = this.#process
    for (const { command, sentMs, reject } of this.#calls.values())
      if (death !== null || performance.now() - sentMs > SILENCE_MS)
        reject(new Error(`client ${this.host} gives no result for ${JSON.stringify(command)}: ${death ?? 'it hangs'}`))
  }
}
