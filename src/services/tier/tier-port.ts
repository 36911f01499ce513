// A shard's own message port to the tier's thread, so that no read waits for the control thread.
//
// Owner: the shard. Its first call opens the port, and calls wait in it until the tier's thread has started. When that
// thread ends, the calls in flight fail, and the next one opens a new port.
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import type { RelayToTier } from './contract.ts'

export interface TierPortApi {
  call: RelayToTier
}

/**
 * Passes a port on to the tier's thread, and starts that if need be. Rejects if the node has no store, or has closed
 * it.
 */
export type ConnectTier = (port: MessagePort) => Promise<void>

export function tierPort(connect: ConnectTier): TierPortApi & { close(): void } {
  let current: { readonly port: MessagePort; readonly calls: ThreadCalls<TierPortApi> } | null = null

  function open() {
    const { port1: port, port2 } = new MessageChannel()
    const calls = new ThreadCalls<TierPortApi>(port, {})
    const end = (reason: Error) => {
      if (current?.port === port) current = null
      port.close()
      calls.rejectAll(reason)
    }
    port.on('close', () => end(new Error("the port to the tier's thread is closed"))).unref()
    connect(port2).catch(end)
    return { port, calls }
  }

  return {
    call(name, args) {
      current ??= open()
      return current.calls.call.call(name, args)
    },
    close: () => current?.port.close(),
  }
}
