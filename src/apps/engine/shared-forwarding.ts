// Lets exactly one of the processes that share a directory forward a topic. The others watch its lock, and take over
// when it ends.
//
// A group with a member in each process would wait for a killed one until its session ends, and repeat records at each
// rebalance.
import { createHash } from 'node:crypto'
import { pause } from '../../client/routing/retries.ts'
import type { ConnectOptions } from '../node-api/connect.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { Log } from '../node-api/log.ts'
import { warn } from '../node-api/remote-log.ts'
import { type ForwardOptions, forward } from './forward.ts'
import type { SharedDirectory } from './shared-directory.ts'

/** This bounds how long nothing is forwarded after a process has ended. A look at the lock costs a few system calls. */
const TAKEOVER_MS = 1000

/** @internal */
export class SharedForwarding {
  readonly #ending = new AbortController()
  readonly #start: () => Promise<boolean>
  #consumer: Consumer | null = null

  constructor(directory: SharedDirectory, log: Log, topic: string, options: ConnectOptions & ForwardOptions) {
    const { to, group, ...remote } = options
    const destination = createHash('sha256')
      .update(group ?? `${topic} ${to ?? topic}`)
      .digest('hex')
      .slice(0, 16)
    this.#start = async () => {
      if (!(await directory.tryToLock(`.forward-${destination}`)) || this.#ending.signal.aborted) return false
      this.#consumer = forward({ log, connect: directory.connect, notify: warn }, topic, remote, { to, group })
      // The lines are still stored here, and the next run tries again.
      this.#consumer.closed.catch((error) => warn(`forwarding ${topic} has ended: ${error.message}`))
      return true
    }
  }

  /** Rejects if this process has the lock, and its options are wrong. */
  async open(): Promise<void> {
    if (!(await this.#start())) this.#waitForLock().catch((error) => warn(`forwarding cannot begin: ${error.message}`))
  }

  async close(): Promise<void> {
    this.#ending.abort()
    await this.#consumer?.close().catch(() => undefined)
  }

  async #waitForLock(): Promise<void> {
    const { signal } = this.#ending
    do await pause(TAKEOVER_MS, signal)
    while (!signal.aborted && !(await this.#start()))
  }
}
