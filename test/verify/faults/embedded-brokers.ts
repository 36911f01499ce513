// Brokers that run one after another in one child process. A start takes 20 ms there, a tenth of what a new process
// takes.
import { type ChildProcess, fork } from 'node:child_process'
import { cpSync, renameSync, rmSync } from 'node:fs'
import type { BrokerOptions, BrokerProcess } from '../../kit/broker-process.ts'
import { type Exit, suspend } from '../../kit/node-process.ts'
import type { Environment } from '../../kit/run.ts'

/** The members that an embedded broker shares with one in its own process. */
export interface AnyBroker extends Pick<BrokerProcess, 'port' | 'isRunning' | 'log' | 'exited' | 'kill'> {
  ready(): Promise<unknown>
  stop(): Promise<unknown>
}

type HostMessage = { port: number } | { error: string } | { failed: string }

export class EmbeddedBrokers {
  readonly host: ChildProcess
  #inFlight: { resolve(port: number): void; reject(error: Error): void } | undefined
  #last: EmbeddedBroker | undefined

  constructor(environment: Environment = {}) {
    const env = { ...process.env, ...environment }
    // The log of expected faults would bury the script's output. Errors arrive as messages.
    this.host = fork(new URL('./embedded-host.mjs', import.meta.url), { env, execArgv: [], stdio: 'ignore' })
    this.host.on('message', (message: HostMessage) => {
      if ('failed' in message) this.#last!.onExit(1, message.failed)
      else if ('error' in message) this.#inFlight!.reject(new Error(message.error))
      else this.#inFlight!.resolve(message.port)
    })
    this.host.on('exit', (code) => this.#inFlight?.reject(new Error(`the process of the brokers has exited: ${code}`)))
  }

  /** Closes the previous broker if it still runs. By default the new one has no worker threads. */
  launch({ directory, shards = 0, settings }: BrokerOptions): AnyBroker {
    const started = this.call({ shards, settings: { ...settings, 'log.dirs': directory } })
    this.#last = new EmbeddedBroker(this, directory, started)
    return this.#last
  }

  /** Closes the running broker, and starts another unless the options are false. Resolves to its port. */
  call(options: object | false): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#inFlight = { resolve, reject }
      this.host.send(options)
    })
  }

  close(): void {
    this.host.disconnect()
  }
}

class EmbeddedBroker implements AnyBroker {
  port = 0
  isRunning = true
  /** The error that ended it. */
  log = ''
  /** Resolves to the exit code that its own process would have. */
  readonly exited: Promise<Exit>
  readonly #brokers: EmbeddedBrokers
  readonly #directory: string
  readonly #started: Promise<unknown>
  #resolveExited!: (exit: Exit) => void

  constructor(brokers: EmbeddedBrokers, directory: string, started: Promise<number>) {
    this.#brokers = brokers
    this.#directory = directory
    this.exited = new Promise((resolve) => (this.#resolveExited = resolve))
    this.#started = started.then((port) => (this.port = port), this.#fail)
    this.#started.catch(() => undefined)
  }

  ready(): Promise<unknown> {
    return this.#started
  }

  stop(): Promise<void> {
    return this.#brokers.call(false).then(() => this.onExit(0), this.#fail)
  }

  /**
   * Replaces the directory with a copy that was taken while the process was suspended, which is what kill -9 would
   * leave.
   */
  async kill(): Promise<void> {
    await this.#started.catch(() => undefined)
    if (!this.isRunning) return
    const copy = `${this.#directory}-killed`
    await suspend(this.#brokers.host.pid!)
    try {
      cpSync(this.#directory, copy, { recursive: true })
    } finally {
      this.#brokers.host.kill('SIGCONT')
    }
    this.onExit('SIGKILL')
    await this.#brokers.call(false).catch(() => undefined)
    rmSync(this.#directory, { recursive: true })
    renameSync(copy, this.#directory)
  }

  onExit(exit: Exit, log = this.log): void {
    this.isRunning = false
    this.log = log
    this.#resolveExited(exit)
  }

  readonly #fail = (error: Error): never => {
    this.onExit(1, error.message)
    throw error
  }
}
