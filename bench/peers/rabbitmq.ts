// RabbitMQ streams, from Debian's rabbitmq-server and Erlang. The node has its own port mapper, cookie and directories,
// and starts without the wrapper scripts, so that the measured pid is the server's. The load uses AMQP 0.9.1, because
// the stream client for Node.js needs a newer server than 3.10. That client limits the rate, so only the server's CPU
// is comparable.
//
// A stream is never fsynced before a confirm, so it does not run rows 9 and 10.

import { readdirSync, writeFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { freePorts } from '../../test/kit/ports.ts'
import { debianPackages } from '../compare/debian.ts'
import { importPackage } from '../compare/packages.ts'
import type { SimpleLoad, StartOptions } from '../compare/peer.ts'
import { type Publisher, publish } from '../compare/publish.ts'
import { type Server, ServerProcesses } from '../compare/server.ts'

const READY_TIMEOUT_MS = 90_000
const ERLANG =
  'base asn1 crypto public-key mnesia runtime-tools ssl eldap ftp tftp inets snmp os-mon parsetools syntax-tools tools xmerl'
const STREAM = { durable: true, arguments: { 'x-queue-type': 'stream' } }

interface Channel {
  assertQueue(name: string, options: object): Promise<unknown>
  deleteQueue(name: string): Promise<unknown>
  sendToQueue(name: string, value: Buffer, options: object, done: (error?: Error) => void): void
}

interface Connection extends NodeJS.EventEmitter {
  createChannel(): Promise<Channel>
  createConfirmChannel(): Promise<Channel>
  close(): Promise<void>
}

export const settings = { default: {}, tuned: {} }

export const name = 'rabbitmq'
export const title = 'RabbitMQ streams'
export const rows = [5, 17]
export const durability = 'RabbitMQ: confirmed without an fsync'
export const warmUpSecondsMax = 10

export function install() {
  return readdirSync(join(folder(), 'usr/lib/rabbitmq/lib'))[0]!.replace('_server-', ' ')
}

export async function start({ directory }: StartOptions) {
  const [port, distributionPort, mapperPort] = await freePorts(3)
  await mkdir(directory, { recursive: true })
  const root = folder()
  const home = join(root, 'usr/lib/rabbitmq/lib', readdirSync(join(root, 'usr/lib/rabbitmq/lib'))[0]!)
  const path = (file: string) => join(directory, file)
  writeFileSync(path('rabbitmq.conf'), `listeners.tcp.1 = 127.0.0.1:${port}\n`)
  writeFileSync(path('plugins'), '[].\n')
  const erlang = join(root, 'usr/lib/erlang')
  const programs = join(erlang, readdirSync(erlang).find((each) => each.startsWith('erts-'))!, 'bin')
  const server = new ServerProcesses({
    name: title,
    directory,
    ports: [port!],
    settings: { version: install(), 'x-queue-type': 'stream' },
    commands: [
      [join(programs, 'epmd'), '-address', '127.0.0.1', '-port', `${mapperPort}`],
      [
        join(programs, 'erlexec'),
        ...['-noinput', '-s', 'rabbit', 'boot', '-boot', 'start_sasl', '+W', 'w', '-start_epmd', 'false'],
        ...['-kernel', 'inet_dist_use_interface', '{127,0,0,1}', '-syslog', 'logger', '[]'],
        ...['-syslog', 'syslog_error_logger', 'false', '-kernel', 'prevent_overlapping_partitions', 'false'],
      ],
    ],
    environment: {
      ROOTDIR: erlang,
      BINDIR: programs,
      EMU: 'beam',
      PROGNAME: 'erl',
      PATH: `${join(erlang, 'bin')}:${process.env.PATH}`,
      HOME: directory,
      ERL_LIBS: join(home, 'plugins'),
      ERL_EPMD_ADDRESS: '127.0.0.1',
      ERL_EPMD_PORT: `${mapperPort}`,
      RABBITMQ_HOME: home,
      RABBITMQ_PLUGINS_DIR: join(home, 'plugins'),
      RABBITMQ_NODENAME: 'bench@localhost',
      RABBITMQ_DIST_PORT: `${distributionPort}`,
      RABBITMQ_CONFIG_FILE: path('rabbitmq.conf'),
      RABBITMQ_ADVANCED_CONFIG_FILE: path('advanced.config'),
      RABBITMQ_ENABLED_PLUGINS_FILE: path('plugins'),
      RABBITMQ_MNESIA_BASE: path('data'),
      RABBITMQ_LOG_BASE: path('log'),
      RABBITMQ_GENERATED_CONFIG_DIR: path('config'),
      RABBITMQ_PID_FILE: path('pid'),
    },
  })
  return server.ready(() => withChannel(port!, async () => true).catch(() => false), READY_TIMEOUT_MS)
}

export async function createTopic(server: Server, stream: string) {
  await withChannel(server.ports[0]!, (channel) => channel.assertQueue(stream, STREAM))
}

export async function deleteTopic(server: Server, stream: string) {
  await withChannel(server.ports[0]!, (channel) => channel.deleteQueue(stream))
}

export function load(server: Server, options: SimpleLoad) {
  return publish('rabbitmq', server, options)
}

export async function producer(port: number, stream: string, value: Buffer): Promise<Publisher> {
  const connection = await open(port)
  const channel = await connection.createConfirmChannel()
  const send = () =>
    new Promise<void>((resolve, reject) => {
      channel.sendToQueue(stream, value, {}, (error) => (error ? reject(error) : resolve()))
    })
  return { send, close: () => connection.close() }
}

async function withChannel<Result>(port: number, action: (channel: Channel) => Promise<Result>): Promise<Result> {
  const connection = await open(port)
  return connection
    .createChannel()
    .then(action)
    .finally(() => connection.close())
}

async function open(port: number): Promise<Connection> {
  const { connect } = await importPackage<{ connect(url: string): Promise<Connection> }>('amqplib')
  const connection = await connect(`amqp://guest:guest@127.0.0.1:${port}`)
  connection.on('error', () => undefined)
  return connection
}

function folder() {
  const erlang = ERLANG.split(' ').map((each) => `erlang-${each}`)
  return debianPackages('rabbitmq-server', ['rabbitmq-server', ...erlang])
}
