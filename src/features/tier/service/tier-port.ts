// The shard's end of its own message port to the tier thread, which does the I/O with the object store. If the control
// thread relayed the calls instead, every read of evicted records would wait for whatever that thread is doing. It only
// passes the other end of the port on, once.
//
// Owner: the shard.
//
// The first call opens the port, and calls queue up in it until the tier thread has started. If the port closes, or
// cannot be passed on, all calls in flight reject, so none waits for ever. The next call then opens a new port.
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { ThreadCalls } from '../../../base/lib/thread-calls.ts'
import type { RelayToTier } from './contract.ts'

/** The port has a single method, which carries any of the calls of `TierApi` by name. */
export interface TierPortApi {
  call: RelayToTier
}

/**
 * Passes a port on to the tier thread, and starts that thread if it is not running yet. Rejects if the node has no
 * store, or has closed it.
 */
export type ConnectTier = (port: MessagePort) => Promise<void>

interface TierConnection {
  readonly port: MessagePort
  readonly tierThread: ThreadCalls<TierPortApi>
}

export function tierPort(connect: ConnectTier): TierPortApi & { close(): void } {
  let connection: TierConnection | null = null

  function openConnection(): TierConnection {
    const { port1: shardPort, port2: tierThreadPort } = new MessageChannel()
    const tierThread = new ThreadCalls<TierPortApi>(shardPort, {})

    const disconnect = (reason: Error) => {
      // This may be called twice for one port, and a newer connection may have replaced it by then.
      if (connection?.port === shardPort) connection = null
      shardPort.close()
      tierThread.rejectAll(reason)
    }
    shardPort.on('close', () => disconnect(new Error("the port to the tier's thread is closed")))
    // An open port must not keep the shard's thread from ending.
    shardPort.unref()

    connect(tierThreadPort).catch(disconnect)
    return { port: shardPort, tierThread }
  }

  return {
    call(name, args) {
      connection ??= openConnection()
      const remoteApi = connection.tierThread.call
      return remoteApi.call(name, args)
    },
    close() {
      connection?.port.close()
    },
  }
}
