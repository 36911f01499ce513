// `millrace cluster try`: runs a cluster on loopback, and deletes its data afterwards unless it is told to keep it.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Command } from 'commander'
import { formatAddress } from '../../../base/config/listeners.ts'
import { isWindows } from '../../../base/lib/platform.ts'
import { realRandom } from '../../../base/lib/real-env.ts'
import { pathWord } from '../../../base/lib/shell-word.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import { collect, integerParser } from '../arguments.ts'
import { folderOf, type NodePlan, ownSettings, securitySettings } from '../security/node-settings.ts'
import { ADMIN_FILE, CLIENT_FILE, DAYS, TlsFolder } from '../security/tls-folder.ts'
import type { Terminal } from '../terminal.ts'
import { addReplicaCommands } from './commands.ts'
import { keep, keptLayout, type Layout } from './kept-data.ts'
import { COMMANDS_HELP, TriedCluster } from './tried-cluster.ts'

const NODES_MAX = 9
const FIRST_PORT = 9092
/** The replication factor and min.insync.replicas of topics, if there are enough nodes to lose one. */
const REPLICAS = 3
const MIN_IN_SYNC = 2
const HTTP_LISTENER = 'millrace.http.listener'
const REGISTRY_LISTENER = 'millrace.schema.registry.listener'
/** The distance from a broker's port to the port of its controller. */
const CONTROLLER_PORTS = 1000
/** With `--secure`, the distance to the port of its listener for mutual TLS. */
const INTERNAL_PORTS = 500
/** The subfolder for the files of `millrace tls init`. */
const SECURE = 'secure'
const PORT_MAX = 65_535 - CONTROLLER_PORTS - NODES_MAX

interface TryOptions {
  readonly nodes: number
  readonly port: number
  readonly override: readonly string[]
  readonly secure?: boolean
  readonly data?: string
}

/** `program` is the path of the command's script, which is run for each node. */
export function addClusterCommands(parent: Command, terminal: Terminal, program: string): void {
  const cluster = parent
    .command('cluster')
    .description('Try a local cluster, reassign partitions, and decommission nodes.')
  cluster
    .command('try')
    .description(
      'Run a temporary cluster on this machine. Type `stop N`, `kill N` or `start N` for a node. Ctrl-C stops all.',
    )
    .option(
      '-n, --nodes <count>',
      'the number of nodes; each is a broker and a controller',
      integerParser(1, NODES_MAX),
      3,
    )
    .option(
      '-p, --port <port>',
      `the port of the first broker; the others use the next ports, and those ${INTERNAL_PORTS} and ${CONTROLLER_PORTS} higher`,
      integerParser(1, PORT_MAX),
      FIRST_PORT,
    )
    .option('--data <directory>', 'keep the data here, and start from what is there (default: it is deleted on exit)')
    .option('--secure', 'require TLS, logins and ACLs, as `millrace tls init` sets them up')
    .option(
      '-o, --override <key=value>',
      `override a setting on every node; may be repeated. With ${HTTP_LISTENER} or ${REGISTRY_LISTENER}, the nodes use consecutive ports`,
      collect,
      [],
    )
    .action((options: TryOptions, command: Command) => {
      const given = (['nodes', 'port', 'secure'] as const).filter(
        (name) => command.getOptionValueSource(name) === 'cli',
      )
      return tryCluster(options, Object.fromEntries(given.map((name) => [name, options[name]])), terminal, program)
    })
  addReplicaCommands(cluster, terminal)
}

/** `given` has the options that were typed. The others may come from kept data. */
async function tryCluster(
  typed: TryOptions,
  given: Partial<Layout>,
  terminal: Terminal,
  program: string,
): Promise<void> {
  const directory = typed.data === undefined ? await mkdtemp(join(tmpdir(), 'millrace-cluster-')) : resolve(typed.data)
  let cluster: TriedCluster | undefined
  const stopped = new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, resolve)
  })
  try {
    if (directory.includes(',')) throw new Error(`${directory} has a comma, which log.dirs would split`)
    const kept = await keptLayout(directory, given)
    const options = { secure: false, ...typed, ...kept }
    const secured = options.secure ? securedNodesOf(options, directory) : null
    const settings = settingsOf(options, directory, secured)
    if (kept === null) {
      await keep(directory, options, async () => {
        if (secured !== null) TlsFolder.create(join(directory, SECURE), secured, DAYS)
        await format(options, settings)
      })
    }
    await spreadPorts(settings, HTTP_LISTENER)
    const registries = await spreadPorts(settings, REGISTRY_LISTENER)
    cluster = new TriedCluster(program, settings, terminal)
    const consoles = await Promise.race([cluster.start(), stopped])
    if (!Array.isArray(consoles)) return
    const brokers = settings.map((_, i) => `127.0.0.1:${options.port + i}`).join(',')
    const lines = [`${settings.length} nodes serve ${brokers} until Ctrl-C`]
    if (typed.data === undefined)
      lines.push('their data is deleted at the end: to keep it, start with --data DIRECTORY')
    if (consoles.length > 0) lines.push('their consoles:', ...consoles.map((url) => `  ${url}`))
    if (registries.length > 0) lines.push(`their schema registries: ${registries.join(' ')}`)
    if (secured !== null) lines.push(...adviceOf(join(directory, SECURE)))
    lines.push(`their pids: ${cluster.pids.join(' ')}${cluster.takeCommands() ? `; ${COMMANDS_HELP}` : ''}`)
    terminal.writeOut(lines.join('\n'))
    await Promise.race([stopped, cluster.ended])
  } catch (error) {
    terminal.writeError(`millrace: ${(error as Error).message}`)
    terminal.setExitCode(1)
  } finally {
    await cluster?.stop()
    if (typed.data === undefined) await rm(directory, { recursive: true, force: true, maxRetries: 3 })
  }
}

/** Every node is a controller too, and listens for the quorum at this address. */
function controllersOf({ nodes, port }: TryOptions): { id: number; address: string }[] {
  return Array.from({ length: nodes }, (_, i) => ({ id: i + 1, address: `127.0.0.1:${port + CONTROLLER_PORTS + i}` }))
}

function securedNodesOf(options: TryOptions, directory: string): NodePlan[] {
  return controllersOf(options).map(({ id }) => {
    const port = options.port + id - 1
    return {
      id,
      names: ['127.0.0.1', 'localhost'],
      ports: { clients: port, internal: port + INTERNAL_PORTS, controller: port + CONTROLLER_PORTS },
      isController: true,
      configDir: join(directory, SECURE, folderOf(id)),
      logDir: join(directory, folderOf(id)),
    }
  })
}

function adviceOf(directory: string): string[] {
  const admin = `--command-config ${pathWord(join(directory, ADMIN_FILE))}`
  return [
    `as the admin: millrace status ${admin}`,
    `as a new user: ${isWindows ? 'copy' : 'cp'} ${pathWord(join(directory, CLIENT_FILE))} alice.properties`,
    `               millrace user add alice --save-to alice.properties ${admin}`,
    `               millrace acl add --principal User:alice --producer --topic orders ${admin}`,
    "               echo 'a kettle' | millrace produce orders --command-config alice.properties",
  ]
}

/** Returns the settings of each node. A later setting overrides an earlier one. */
function settingsOf(options: TryOptions, directory: string, secured: readonly NodePlan[] | null): string[][] {
  const { nodes, port, override } = options
  const controllers = controllersOf(options)
  const replicas = Math.min(nodes, REPLICAS)
  const minInSync = nodes < REPLICAS ? 1 : MIN_IN_SYNC
  return controllers.map(({ id, address }) => [
    `node.id=${id}`,
    'process.roles=broker,controller',
    `listeners=PLAINTEXT://127.0.0.1:${port + id - 1},CONTROLLER://${address}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.bootstrap.servers=${controllers.map((each) => each.address).join(',')}`,
    `log.dirs=${join(directory, folderOf(id))}`,
    `default.replication.factor=${replicas}`,
    `min.insync.replicas=${minInSync}`,
    `offsets.topic.replication.factor=${replicas}`,
    `transaction.state.log.replication.factor=${replicas}`,
    `transaction.state.log.min.isr=${minInSync}`,
    `share.coordinator.state.topic.replication.factor=${replicas}`,
    `share.coordinator.state.topic.min.isr=${minInSync}`,
    'millrace.log.level=error',
    ...(secured === null ? [] : [...ownSettings(secured[id - 1]!), ...securitySettings(secured[id - 1]!)]).map((pair) =>
      pair.join('='),
    ),
    ...override,
  ])
}

/**
 * Nodes on one machine cannot share an HTTP port, so each gets the next. Returns the addresses, or none if the system
 * chooses the ports.
 */
async function spreadPorts(
  settings: readonly string[][],
  key: typeof HTTP_LISTENER | typeof REGISTRY_LISTENER,
): Promise<string[]> {
  const { loadSettings } = await import('../../../base/config/settings.ts')
  const first = loadSettings({ overrides: settings[0]!, environment: process.env }).settings[key]
  if (first === null || first.port === 0) return []
  const addresses = settings.map((_, i) => formatAddress({ host: first.host, port: first.port + i }))
  for (const [i, address] of addresses.entries()) settings[i]!.push(`${key}=${address}`)
  return addresses
}

/** Formats the nodes with a dynamic quorum (KIP-853), so that controllers can be added and removed. */
async function format(options: TryOptions, settings: readonly (readonly string[])[]): Promise<void> {
  const { formatNode } = await import('../../../server/broker/directories/formatting.ts')
  const newId = () => randomUuid((count) => realRandom.bytes(count))
  const initialControllers = controllersOf(options)
    .map(({ id, address }) => `${id}@${address}:${newId()}`)
    .join(',')
  const clusterId = newId()
  for (const overrides of settings) await formatNode({ overrides }, { clusterId, initialControllers })
}
