// The process that opens the many connections of secure-hostile.ts, so that the healthy client does not wait for its
// event loop.
import { once } from 'node:events'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls, createSecureContext } from 'node:tls'
import { PASSWORDS } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { logIn } from '../../kit/security.ts'

/** The reply is the number of connections that ended as they should. */
export interface Order {
  readonly kind: 'logins' | 'passwords' | 'handshakes'
  readonly count: number
  readonly port: number
  readonly ca: string
}

/** At these paces a small machine has a core left for the broker. */
const LOGINS_PER_SECOND = 100
const HANDSHAKES_PER_SECOND = 600
const GOOD = { mechanism: 'SCRAM-SHA-256', username: 'alice', password: PASSWORDS.alice } as const
const WRONG = [
  { ...GOOD, password: 'wrong' },
  { ...GOOD, mechanism: 'PLAIN', password: 'wrong' },
  { ...GOOD, username: 'nobody' },
] as const

process.on('message', async ({ kind, count, port, ca }: Order) => {
  const secureContext = createSecureContext({ ca })
  const hello = await clientHello()
  const login = async (i: number) => {
    const client = await Client.connectTls(port, { secureContext })
    const { errorCode } = await logIn(client, kind === 'logins' ? GOOD : WRONG[i % WRONG.length]!)
    if (kind === 'logins') client.close()
    await client.closed
    return (errorCode === 0) === (kind === 'logins')
  }
  // A third send nothing, a third half of their first message, and a third all of it.
  const stall = async (i: number) => {
    const socket = connect(port, '127.0.0.1')
      .on('error', () => undefined)
      .resume()
    socket.write(hello.subarray(0, Math.floor((hello.length * (i % 3)) / 2)))
    await new Promise((resolve) => socket.on('close', resolve))
    return true
  }
  const [attempt, perSecond] = kind === 'handshakes' ? [stall, HANDSHAKES_PER_SECOND] : [login, LOGINS_PER_SECOND]
  const startedMs = performance.now()
  const attempts: Promise<boolean>[] = []
  for (let i = 0; i < count; i++) {
    const earlyMs = startedMs + (i * 1000) / perSecond - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    attempts.push(attempt(i).catch(() => false))
  }
  process.send!((await Promise.all(attempts)).filter(Boolean).length)
})
process.on('disconnect', () => process.exit(0))
process.send!('ready')

async function clientHello(): Promise<Buffer> {
  const socket = new Duplex({ read: () => undefined, write: (bytes) => void socket.emit('hello', bytes) })
  const written = once(socket, 'hello')
  connectTls({ socket }).on('error', () => undefined)
  return (await written)[0]
}
