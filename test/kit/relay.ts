// A relay on loopback that stands for the network between two sites. Its target can change, as a name's address does,
// and it can be narrow, or lose everything without closing a connection.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'

/** Responses pass in pieces of this size, so that a narrow link carries them evenly. */
const PIECE_BYTES = 4096

export class Relay {
  /** New connections go to this port. */
  target: number
  /** All responses share this rate. */
  bytesPerSecond = Number.POSITIVE_INFINITY
  /** Requests still reach the target, but its responses are lost. */
  dropsResponses = false
  readonly #server = createServer({ noDelay: true }, (socket) => this.#relay(socket))
  readonly #sockets = new Set<Socket>()
  #busyUntilMs = 0

  private constructor(target: number) {
    this.target = target
  }

  static async to(target: number): Promise<Relay> {
    const relay = new Relay(target)
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening')
    return relay
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  get address(): string {
    return `127.0.0.1:${this.port}`
  }

  /** Ends the open connections. New ones are still accepted. */
  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  close(): void {
    this.#server.close()
    this.disconnect()
  }

  async #relay(near: Socket): Promise<void> {
    const far = connect({ host: '127.0.0.1', port: this.target, noDelay: true })
    this.#sockets.add(near)
    near.on('error', () => undefined).pipe(far)
    near.on('close', () => {
      this.#sockets.delete(near)
      far.destroy()
    })

    try {
      for await (const bytes of far) await this.#pass(bytes, near)
      near.end()
    } catch {
      near.destroy()
    }
  }

  async #pass(bytes: Buffer, to: Socket): Promise<void> {
    for (let at = 0; at < bytes.length && !to.destroyed && !this.dropsResponses; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES)
      if (Number.isFinite(this.bytesPerSecond)) {
        const nowMs = performance.now()
        this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + (piece.length * 1000) / this.bytesPerSecond
        await delay(this.#busyUntilMs - nowMs)
      }
      to.write(piece)
    }
  }
}
