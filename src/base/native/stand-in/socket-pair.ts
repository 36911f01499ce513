// The stand-in's socket pair: two streams in one thread. What one takes, the other gives in the next turn of the event
// loop.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate } from '../../lib/timers.ts'
import type { SocketPair } from '../contract.ts'
import { putAccepted } from './acceptor.ts'

class End extends Duplex {
  other!: End

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: BufferEncoding, callback: () => void): void {
    const copy = Buffer.from(bytes)
    setImmediate(() => this.other.push(copy))
    callback()
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    setImmediate(() => this.other.push(null))
    callback(error)
  }
}

export function socketPair(): SocketPair {
  const client = new End({ allowHalfOpen: false })
  const server = new End()
  client.other = server
  server.other = client
  return { client, descriptor: putAccepted(server as Duplex as Socket) }
}
