// `millrace tls`: makes a certificate authority with the certificates and settings of a secured cluster, and issues and
// renews certificates. It works on a local folder, and connects to nothing.
import { isIP } from 'node:net'
import { join, resolve } from 'node:path'
import { domainToASCII } from 'node:url'
import { type Command, InvalidArgumentError } from 'commander'
import { isWildcard } from '../../../base/config/listeners.ts'
import { realRandom } from '../../../base/lib/real-env.ts'
import { pathWord } from '../../../base/lib/shell-word.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import { integerParser } from '../arguments.ts'
import { reportingErrors } from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import { ADMIN_NAME, folderOf, KEYSTORE_FILE, type NodePlan } from './node-settings.ts'
import { ADMIN_FILE, AUTHORITY_DAYS, DAYS, SETTINGS_FILE, TlsFolder } from './tls-folder.ts'

const CONTROLLERS = 3
const HOST_NAME = /^\w[\w-]{0,62}(?:\.\w[\w-]{0,62})*$/
const HOST_HELP = 'the name that clients use, with further names or IP addresses after commas'

interface FolderOptions {
  readonly dir: string
  readonly days: number
  readonly json?: boolean
}

interface InitOptions extends FolderOptions {
  readonly port: number
  readonly configDir: string
  readonly logDir: string
}

/** The folder that a command has written to, and its lines for the user. */
interface Done {
  readonly folder: TlsFolder
  readonly lines: readonly string[]
}

export function addTlsCommands(parent: Command, terminal: Terminal): void {
  const tls = parent.command('tls').description('Make and renew the certificates and settings of a secured cluster.')
  const running =
    <Names, Options extends FolderOptions>(action: (names: Names, options: Options) => Done) =>
    (names: Names, options: Options) =>
      reportingErrors(terminal, async () => {
        const { folder, lines } = action(names, options)
        terminal.writeOut(options.json ? JSON.stringify({ files: folder.written }, null, 2) : lines.join('\n'))
      })
  ofFolder(tls.command('init').description("Make an authority, each node's certificate and settings, and an admin."))
    .argument('<hosts...>', `a host for each node: ${HOST_HELP}`, collectHost)
    .option(
      '-p, --port <port>',
      'the port for clients; the controller and mutual TLS take the next two',
      integerParser(1, 65_533),
      9092,
    )
    .option('--config-dir <folder>', "where a node's files will be on its host", '/etc/millrace')
    .option('--log-dir <folder>', "where a node's data will be on its host", '/var/lib/millrace')
    .action(running(init))
  ofFolder(tls.command('add').description('Make the certificate and settings of one more broker.'))
    .argument('<host>', HOST_HELP, parseHost)
    .action(running(addNode))
  ofFolder(tls.command('client').description('Issue a client certificate, for the principal User:CN=<name>.'))
    .argument('<name>', 'the common name', parseName)
    .action(running(addClient))
  ofFolder(tls.command('renew').description('Replace certificates with new ones from the same authority.'))
    .argument(
      '[names...]',
      'nodes such as node-1, and clients (default: all nodes and the admin)',
      (name, earlier: string[] = []) => [...earlier, parseName(name)],
    )
    .action(running(renew))
}

function ofFolder(command: Command): Command {
  return command
    .option('-d, --dir <folder>', 'the folder of the authority', 'secure')
    .option('--days <count>', 'how long the certificates are valid', integerParser(1, AUTHORITY_DAYS), DAYS)
    .option('--json', 'print JSON')
}

function parseHost(text: string): string[] {
  const names = text.split(',')
  const wrong = names.find((name) => !isHost(name))
  if (wrong !== undefined)
    throw new InvalidArgumentError(`'${wrong}' is neither the name nor the IP address of a host, without a port.`)
  return names
}

/** A name such as `10.0.1` is a mistyped address. */
function isHost(name: string): boolean {
  if (isIP(name) !== 0) return !isWildcard(name) && !name.includes('%')
  return HOST_NAME.test(name) && domainToASCII(name) === name.toLowerCase()
}

function collectHost(text: string, earlier: readonly string[][] = []): string[][] {
  const names = parseHost(text)
  if (earlier.some(([first]) => first!.toLowerCase() === names[0]!.toLowerCase())) {
    throw new InvalidArgumentError('Each node needs its own host. `millrace cluster try --secure` runs several on one.')
  }
  return [...earlier, names]
}

/** Such a name needs no escapes in a principal or a path. */
function parseName(text: string): string {
  if (!/^\w[\w.@-]{0,63}$/.test(text))
    throw new InvalidArgumentError('It must be 1 to 64 letters, digits, "_", ".", "@" or "-".')
  return text
}

function init(hosts: readonly string[][], { dir, days, port, ...paths }: InitOptions): Done {
  const configDir = resolve(paths.configDir)
  const logDir = resolve(paths.logDir)
  const ports = { clients: port, controller: port + 1, internal: port + 2 }
  const controllers = hosts.length < CONTROLLERS ? 1 : CONTROLLERS
  const nodes = hosts.map(
    (names, i): NodePlan => ({ id: i + 1, names, ports, isController: i < controllers, configDir, logDir }),
  )
  const folder = TlsFolder.create(dir, nodes, days)
  const settings = pathWord(join(configDir, SETTINGS_FILE))
  const format = `millrace format --cluster-id=${randomUuid((count) => realRandom.bytes(count))} --config ${settings}`
  const lines = [
    `wrote ${dir}: whoever has its ca.key or ${ADMIN_FILE} may do everything`,
    'these steps make a new cluster; for one that has data, follow docs/securing.md instead',
    ...nodes.flatMap(({ id, names }) => [
      `on ${names[0]}, with the files of ${join(dir, folderOf(id))} in ${configDir}:`,
      `  ${format} ${id === 1 ? '--standalone' : '--no-initial-controllers'}`,
      `  millrace start ${settings}`,
    ]),
    'then here:',
    `  millrace status --command-config ${pathWord(join(dir, ADMIN_FILE))}`,
  ]
  return { folder, lines }
}

function addNode(names: readonly string[], { dir, days }: FolderOptions): Done {
  const folder = TlsFolder.open(dir, days)
  const written = join(dir, folderOf(folder.addNode(names)))
  return {
    folder,
    lines: [`wrote ${written}: copy it to ${names[0]}, format with --no-initial-controllers, and start`],
  }
}

function addClient(name: string, { dir, days }: FolderOptions): Done {
  const folder = TlsFolder.open(dir, days)
  folder.addClient(name)
  return { folder, lines: [`wrote ${folder.written.join(' and ')} for User:CN=${name}`] }
}

function renew(names: readonly string[], { dir, days }: FolderOptions): Done {
  const folder = TlsFolder.open(dir, days)
  folder.renew(names.length > 0 ? names : [...folder.nodeIds.map(folderOf), ADMIN_NAME])
  const lines = folder.written.map((path) => `renewed ${path}`)
  if (folder.written.some((path) => path.endsWith(`/${KEYSTORE_FILE}`)))
    lines.push(`copy each ${KEYSTORE_FILE} to its node, which loads it without a restart`)
  return { folder, lines }
}
