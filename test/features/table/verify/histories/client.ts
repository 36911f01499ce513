// Drives a client's process on a host of its own, and notes each of its operations in a history.
import { existsSync, writeFileSync } from 'node:fs'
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
  resolve(result: Result): void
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
  constructor(host: number, launcher: readonly string[], history: Operation[]) {
    const program = { command: [...launcher, ...typescriptCommand(PROGRAM)], protocols: [], isIdempotent: true }
    this.host = host
    this.#history = history
    this.#process = new Running(program, [], (words) => {
      const [number, result] = JSON.parse(words.join(' ')) as [number, Result]
      this.#calls.get(number)?.resolve(result)
      this.#calls.delete(number)
    })
  }

  async open(opening: Opening): Promise<void> {
    await this.#call({ opening })
  }

  async do(wish: Wish, stallPath?: string): Promise<Operation> {
    const result = await this.#call({ wish, ...(stallPath && { stallPath }) })
    const operation = { ...wish, ...result, client: this.host }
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

  #call(command: Command): Promise<Result> {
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
