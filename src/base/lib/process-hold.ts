// Keeps the process alive while a broker has work to do. Neither the broker's sockets nor its threads do.
//
// It uses a port and not a timer, because a test may have replaced Node's timers with fake ones.
import { MessageChannel } from 'node:worker_threads'

export class ProcessHold {
  #channel: MessageChannel | null = null

  /** It is safe to call this twice. */
  take(): void {
    if (this.#channel !== null) return
    this.#channel = new MessageChannel()
    // Deno waits only for a port that has a listener.
    this.#channel.port1.on('message', () => undefined).ref()
  }

  /** The process may end from now on, if it has nothing else to do. */
  release(): void {
    this.#channel?.port1.close()
    this.#channel = null
  }

  /** Holds the process until the work is done, and not after it. */
  async during(work: () => Promise<void>): Promise<void> {
    this.take()
    try {
      await work()
    } finally {
      this.release()
    }
  }
}
