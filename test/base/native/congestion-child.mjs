// For congestion.test.ts, in a network namespace of its own: a reactor takes connections from loopback and from another
// address. Prints the congestion control of each, as the broker's side has it.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import { Worker } from 'node:worker_threads'

const [, , addonPath] = process.argv
const HERE = '10.1.0.1'
const THERE = '10.1.0.2'

execFileSync('ip', ['link', 'set', 'lo', 'up'])
for (const address of [HERE, THERE]) execFileSync('ip', ['address', 'add', `${address}/32`, 'dev', 'lo'])
writeFileSync('/proc/sys/net/ipv4/tcp_congestion_control', 'reno')

const reactor = new Worker(new URL('./reactor-worker.mjs', import.meta.url), {
  workerData: {
    addonPath,
    arena: new Uint8Array(new SharedArrayBuffer(1024 * 1024)),
    counters: new Int32Array(new SharedArrayBuffer(1024)),
    waitMs: -1,
    hangsAfter: 0,
    hasBlocks: true,
  },
})
await once(reactor, 'message')
const { Acceptor } = createRequire(import.meta.url)(addonPath)
const acceptor = new Acceptor((descriptor) => {
  reactor.postMessage(descriptor)
  // The worker responds once the reactor has the connection.
  reactor.postMessage('loops')
})
// The second sees IPv4 addresses as mapped ones.
for (const listening of ['0.0.0.0', '::']) {
  const port = acceptor.listen(0, listening, 0, 8)
  for (const ends of [{ host: '127.0.0.1' }, { host: HERE, localAddress: THERE }]) {
    const socket = connect({ port, ...ends })
    await Promise.all([once(socket, 'connect'), once(reactor, 'message')])
    const sockets = execFileSync('ss', ['-Htin', 'sport', '=', `:${port}`, 'and', 'dport', '=', `:${socket.localPort}`])
    process.stdout.write(`${listening} ${ends.host} ${/\n\s+(\S+)/.exec(`${sockets}`)[1]}\n`)
  }
}
process.exit()
