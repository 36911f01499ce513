// NATS JetStream with file storage, from Debian's nats-server. Its Node.js client sends the load, because the package
// has no `nats bench`. That client limits the rate, so only the server's CPU is comparable.
//
// Version 2.9 cannot fsync before it acknowledges, so it does not run rows 9 and 10.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { freePorts } from '../../test/kit/ports.ts'
import { debianPackages } from '../compare/debian.ts'
import { importPackage } from '../compare/packages.ts'
import type { SimpleLoad, StartOptions } from '../compare/peer.ts'
import { type Publisher, publish } from '../compare/publish.ts'
import { type Server, ServerProcesses } from '../compare/server.ts'

const READY_TIMEOUT_MS = 30_000

interface Streams {
  add(config: object): Promise<unknown>
  delete(name: string): Promise<unknown>
}

interface Connection {
  jetstream(): { publish(subject: string, value: Buffer, options: object): Promise<unknown> }
  jetstreamManager(): Promise<{ streams: Streams }>
  close(): Promise<void>
}

/** No setting makes a single stream on files faster. */
export const settings = { default: {}, tuned: {} }

export const name = 'nats'
export const title = 'NATS JetStream'
export const rows = [5, 17]
export const durability = 'NATS: file storage, acknowledged without an fsync'
export const warmUpSecondsMax = 3

export function install() {
  return spawnSync(program(), ['--version'], { encoding: 'utf8' }).stdout.trim()
}

export async function start({ directory }: StartOptions) {
  const [port] = await freePorts(1)
  const file = `${directory}.conf`
  writeFileSync(file, `listen: "127.0.0.1:${port}"\njetstream { store_dir: "${directory}/data" }\n`)
  const server = new ServerProcesses({
    name: title,
    directory,
    ports: [port!],
    settings: { version: install(), storage: 'file' },
    commands: [[program(), '-c', file]],
  })
  return server.ready(() => greets(port!), READY_TIMEOUT_MS)
}

export async function createTopic(server: Server, stream: string) {
  await withStreams(server, (streams) => streams.add({ name: stream, subjects: [stream], storage: 'file' }))
}

export async function deleteTopic(server: Server, stream: string) {
  await withStreams(server, (streams) => streams.delete(stream))
}

export function load(server: Server, options: SimpleLoad) {
  return publish('nats', server, options)
}

export async function producer(port: number, stream: string, value: Buffer): Promise<Publisher> {
  const connection = await open(port)
  const jetstream = connection.jetstream()
  return { send: () => jetstream.publish(stream, value, { timeout: 30_000 }), close: () => connection.close() }
}

async function open(port: number): Promise<Connection> {
  const nats = await importPackage<{ connect(options: object): Promise<Connection> }>('nats')
  return nats.connect({ servers: `127.0.0.1:${port}` })
}

async function withStreams({ ports }: Server, action: (streams: Streams) => Promise<unknown>) {
  const connection = await open(ports[0]!)
  await connection
    .jetstreamManager()
    .then(({ streams }) => action(streams))
    .finally(() => connection.close())
}

/** A server that is ready sends INFO first. */
async function greets(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  try {
    return await new Promise((resolve) => {
      socket.once('data', (bytes) => resolve(bytes.toString('latin1').includes('"jetstream":true')))
      socket.once('error', () => resolve(false))
      socket.once('close', () => resolve(false))
    })
  } finally {
    socket.destroy()
  }
}

function program() {
  return join(debianPackages('nats-server', ['nats-server']), 'usr', 'sbin', 'nats-server')
}
