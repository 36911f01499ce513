// The process that sends the load of hostile.ts to a broker on this machine, so that its work does not delay the
// healthy client. Each message from the parent is an `Order`, and gets a `Result`.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { frameOf, HostileFrames } from './frames.ts'

const CONNECTIONS = 64
const FRAMES_PER_SECOND = 4000
/** A connection that the broker has not closed after this time is closed by the sender. */
const LINGER_MS = 20
const DRIP_MS = 500
const API_VERSIONS = frameOf(18, 0)

export interface Order {
  readonly kind: keyof typeof ORDERS
  readonly port: number
  /** The number of frames, or of connections. */
  readonly count: number
}

/** The number of frames that were sent, or of connections that were opened. */
export type Result = number

const source = new HostileFrames(Number(process.argv[2]))
const held: Link[] = []
let connectionCount = 0

const ORDERS = {
  /**
   * Sends several bad frames on each connection. Some connections are half-closed, some end within a frame, and some do
   * not read.
   */
  hostile: ({ port, count }: Load) =>
    paced(
      count,
      () => 1 + source.below(8),
      async (frames) => {
        const bytes = Buffer.concat(Array.from({ length: frames }, () => source.next()))
        const link = await open(port)
        if (source.below(8) > 0) link.socket.resume()
        const ending = source.below(8)
        link.socket.write(ending === 0 ? bytes.subarray(0, bytes.length - 1 - source.below(8)) : bytes)
        if (ending === 1) link.socket.end()
        await close(link, ending % 2 === 0)
      },
    ),

  /** Sends ApiVersions requests, with about as many frames and connections. */
  harmless: ({ port, count }: Load) =>
    paced(
      count,
      () => 4,
      async (frames) => {
        const link = await open(port)
        link.socket.resume().write(Buffer.concat(new Array(frames).fill(API_VERSIONS)))
        await close(link, true)
      },
    ),

  /** Opens connections that stay silent after one request. */
  async idle(load: Load) {
    await hold(load, (socket) => {
      socket.write(API_VERSIONS)
      return once(socket, 'data')
    })
    return held.filter(({ socket }) => !socket.destroyed).length
  },

  /** Opens connections that begin a header or a long frame, and then send a byte now and then. */
  async slow(load: Load) {
    const frame = frameOf(0, 12, (writer) => writer.writeRaw(Buffer.alloc(32768)))
    await hold(load, (socket, i) => socket.resume().write(frame.subarray(0, i % 2 === 0 ? 6 : 20000)))
    setInterval(() => {
      for (const { socket } of held) if (!socket.destroyed) socket.write('x')
    }, DRIP_MS)
    return held.length
  },

  /** Waits until the broker has closed all held connections. */
  closed: async () => (await Promise.all(held.map(({ closed }) => closed))).length,
}

interface Load {
  readonly port: number
  readonly count: number
}

interface Link {
  readonly socket: Socket
  readonly closed: Promise<unknown>
}

/** Runs connections side by side until `count` frames are sent. Time that was lost to waiting is not made up. */
async function paced(count: number, nextSize: () => number, send: (frames: number) => Promise<void>): Promise<number> {
  let sent = 0
  let dueMs = performance.now()
  const sendInTurn = async () => {
    while (sent < count) {
      const frames = nextSize()
      sent += frames
      const nowMs = performance.now()
      dueMs = Math.max(dueMs, nowMs - 50) + (frames * 1000) / FRAMES_PER_SECOND
      if (dueMs > nowMs + 1) await sleep(dueMs - nowMs)
      await send(frames)
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, sendInTurn))
  return sent
}

/** It uses 64 loopback addresses in turn, since one would run out of ports. */
async function open(port: number): Promise<Link> {
  const localAddress = `127.0.0.${2 + (connectionCount++ % 64)}`
  const socket = connect({ host: '127.0.0.1', port, localAddress, noDelay: true })
  await once(socket, 'connect')
  socket.on('error', () => undefined)
  return { socket, closed: new Promise((resolve) => socket.once('close', resolve)) }
}

async function close({ socket, closed }: Link, isReset: boolean): Promise<void> {
  await Promise.race([closed, sleep(LINGER_MS)])
  if (isReset && !socket.destroyed) socket.resetAndDestroy()
  else socket.destroy()
  await closed
}

async function hold({ port, count }: Load, begin: (socket: Socket, index: number) => unknown): Promise<void> {
  while (held.length < count) {
    const links = Array.from({ length: Math.min(100, count - held.length) }, async (_, i) => {
      const link = await open(port)
      await begin(link.socket, i)
      return link
    })
    held.push(...(await Promise.all(links)))
  }
}

process.once('disconnect', () => process.exit(0))
process.on('message', async (order: Order) => process.send!(await ORDERS[order.kind](order)))
process.send!(0)
