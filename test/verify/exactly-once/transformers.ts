// The processes of one client that square numbers in a group. A process that exits is restarted, as a service would be.

import { join } from 'node:path'
import type { InstalledClient, TransformParameters } from '../../../scripts/clients/lib/client.ts'
import type { Exit } from '../../kit/node-process.ts'
import { NodeProcess } from '../../kit/node-process.ts'

/** After this many exits the cause is taken to be permanent. */
const FAILURES_MAX = 50
/** The wait for a transaction is bounded, because a member without partitions has none. */
const WITHIN_TIMEOUT_MS = 10_000
/** A JVM cannot send itself a signal, so it halts with this code. */
const JAVA_KILLED = 137

export class Transformers {
  #client
  #parameters
  #directory
  readonly #processes: (NodeProcess | null)[] = []
  #starts = 0
  #isStopping = false
  /** A description of each exit that this class has not caused. */
  readonly failures: string[] = []

  /** Each process has a transactional id of its own. */
  constructor(client: InstalledClient, parameters: Omit<TransformParameters, 'transactionalId'>, directory: string) {
    this.#client = client
    this.#parameters = parameters
    this.#directory = directory
    for (let index = 0; index < client.transformers!; index++) this.#start(index)
  }

  get count() {
    return this.#processes.length
  }

  /** Sends SIGKILL, and starts a successor with the same transactional id. */
  async kill(index: number) {
    const child = this.#processes[index]
    this.#processes[index] = null
    await child?.kill()
    this.#start(index)
  }

  /** Kills between TxnOffsetCommit and EndTxn. Resolves to false if no transaction came in time. */
  async killWithin(index: number) {
    const child = this.#processes[index]
    this.#processes[index] = null
    child?.signal('SIGHUP')
    const deadline = setTimeout(() => child?.signal('SIGTERM'), WITHIN_TIMEOUT_MS)
    const exit = await child?.exited
    clearTimeout(deadline)
    this.#start(index)
    return exit === 'SIGKILL' || exit === JAVA_KILLED
  }

  /** Rejects unless all shut down cleanly. */
  async stop() {
    this.#isStopping = true
    const results = await Promise.all(this.#processes.map((child) => child?.stop()))
    // A process that has not installed its handler yet dies of the signal, and a JVM exits with 143.
    const isClean = (exit: Exit | undefined) => exit === 0 || exit === 'SIGTERM' || exit === 143
    if (!results.every(isClean))
      throw new Error(`exited with ${results.join()}\n${this.#processes.map(lastLines).join('\n')}`)
  }

  #start(index: number) {
    const { key, installation } = this.#client
    const transactionalId = `${key}-${index}`
    const { command, env } = this.#client.transform!(installation, { ...this.#parameters, transactionalId })
    const stderrPath = join(this.#directory, `${transactionalId}-${this.#starts++}.stderr`)
    const child = new NodeProcess(command, { stderrPath, environment: env })
    this.#processes[index] = child
    child.exited.then((exit) => {
      if (this.#isStopping || this.#processes[index] !== child) return
      this.failures.push(`${transactionalId} exited with ${exit}: ${lastLines(child)}`)
      this.#processes[index] = null
      if (this.failures.length < FAILURES_MAX) this.#start(index)
    })
  }
}

function lastLines(child: NodeProcess | null) {
  return child?.log.trim().split('\n').slice(-12).join('\n')
}
