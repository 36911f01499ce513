// millrace, in the shape of its peers.
//
//   default   nothing set
//   two-shards  what three cores give by default
//   tuned     one shard, since a load generator takes the other core, and a journal that fills a quarter as often
//   os        the same with Apache Kafka's promise: written to the page cache once, not synced before the answer
//
// One node or three, each of them broker and controller, as Kafka's are. Three that are tuned notice each other's end as soon.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isReady } from '../compare/admin.mjs'
import { freePorts, Server } from '../compare/server.mjs'

const READY_MS_MAX = 120_000
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
const root = fileURLToPath(new URL('../..', import.meta.url))

/** As kafka.mjs has them. */
const TUNED_SESSIONS = { 'broker.heartbeat.interval.ms': 500, 'broker.session.timeout.ms': 3000 }

const tuned = { 'millrace.shards': 1, 'millrace.journal.bytes': 268_435_456 }

export const settings = {
  default: {},
  'two-shards': { 'millrace.shards': 2 },
  tuned,
  os: { ...tuned, 'millrace.durability': 'os' },
}

export const name = 'millrace'
export const title = 'millrace'
export const speaksKafka = true
/** As long as Kafka's: both compile their code while they run. */
export const warmUpSeconds = 60

export function install(folder = root) {
  return `millrace ${JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version} on Node ${process.version}`
}

/** `folder`: where the millrace that runs is built. */
export async function start({ directory, settings: chosen = 'default', nodes = 1, extra = {}, folder = root }) {
  const sessions = nodes > 1 && chosen !== 'default' ? TUNED_SESSIONS : {}
  const all = { ...settings[chosen], ...sessions, ...extra }
  const command = join(folder, 'dist/cli/millrace.js')
  const ports = await freePorts(nodes)
  const members = nodes === 1 ? [{}] : await membersOf(ports)
  const options = ports.map((port, index) => {
    const own = { listeners: `PLAINTEXT://127.0.0.1:${port}`, 'log.dirs': join(directory, `data-${index + 1}`) }
    return optionsOf({ ...own, ...members[index], ...all })
  })
  // A directory that is formatted stays as it is.
  if (nodes > 1) for (const each of options) format(command, each)
  const server = new Server({
    name: `${title} (${chosen})`,
    directory,
    servers: ports.map((port) => `127.0.0.1:${port}`),
    settings: { version: install(folder), nodes, ...all },
    commands: options.map((each) => [process.execPath, command, 'start', ...each]),
  })
  return await server.untilReady(() => isReady(server), READY_MS_MAX)
}

/** What makes each of several nodes one of a cluster. */
async function membersOf(ports) {
  const controllers = await freePorts(ports.length)
  const voters = controllers.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join()
  return ports.map((port, index) => ({
    'node.id': index + 1,
    'process.roles': 'broker,controller',
    'controller.quorum.voters': voters,
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllers[index]}`,
  }))
}

function optionsOf(properties) {
  return Object.entries(properties).flatMap(([key, value]) => ['-o', `${key}=${value}`])
}

function format(command, options) {
  const words = [command, 'format', '--ignore-formatted', '-t', CLUSTER_ID, '-c', '/dev/null', ...options]
  const { status, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`formatting failed: ${stderr}`)
}

/** acks=all is answered after the sync, whatever the broker's default. */
export const syncedTopic = { 'millrace.durability': 'durable' }
