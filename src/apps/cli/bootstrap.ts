// Chooses a command's bootstrap brokers, and how it connects to them.
//
// The first brokers that are set win: --bootstrap, the file of --command-config or --profile, MILLRACE_BOOTSTRAP, the
// current profile (a client.properties as Kafka's tools take it), and the default address of `millrace start`. But the
// variable and a profile that the user has chosen must agree, since either may be forgotten. The security of
// --command-config applies to any brokers. A profile's applies only to its own, so that its login never goes to another
// cluster.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { formatAddress } from '../../base/config/listeners.ts'
import type { Address } from '../../client/connection.ts'
import { type SecuredAddress, secured } from '../../client/routing/connect.ts'
import { Profile, securityOfScheme, type Warn } from './profile/profile.ts'
import { ProfileStore } from './profile/store.ts'

const HERE = '127.0.0.1:9092'
const ADDRESS = /^(?:((?:SASL_)?(?:PLAINTEXT|SSL)):\/\/)?(?:\[([0-9A-F:.]+)\]|([^\s:]+)):(\d{1,5})$/i

interface Servers {
  readonly addresses: readonly Address[]
  /** The security protocol that stands before the addresses, if any does. */
  readonly scheme: string | undefined
}

/** The options that name a command's cluster. */
interface Named {
  readonly bootstrap?: Servers | undefined
  readonly commandConfig?: string | undefined
  readonly profile?: string | undefined
}

export interface Target {
  readonly bootstrap: readonly SecuredAddress[]
  /** The file that the security comes from. It may be the profile. */
  readonly commandConfig: string | undefined
}

/** The command's action finds a `Target` in its options. */
export function bootstrapped(command: Command): Command {
  const description = 'brokers to connect to; the first that responds is used'
  return command
    .addOption(
      new Option('-b, --bootstrap <host:port,...>', `${description} (default: ${HERE})`).argParser(parseServers),
    )
    .addOption(new Option('--bootstrap-server <host:port,...>').argParser(parseServers).hideHelp())
    .option(
      '--command-config <client.properties>',
      "brokers, TLS and the SASL login, with the names of Kafka's clients",
    )
    .option('--profile <name>', 'the brokers and the login of a saved profile')
    .hook('preAction', (_, action) => {
      const { bootstrapServer, bootstrap = bootstrapServer, commandConfig, profile } = action.opts()
      const warn = (message: string) => action.configureOutput().writeErr!(`millrace: ${message}\n`)
      try {
        const target = targetOf({ bootstrap, commandConfig, profile }, process.env, warn)
        for (const [name, value] of Object.entries(target)) action.setOptionValue(name, value)
      } catch (error) {
        action.error(`error: ${(error as Error).message}`)
      }
    })
}

/**
 * As with Kafka's clients, an address may begin with a protocol such as `SSL://`, and the list may end with a comma.
 */
export function parseServers(text: string): Servers {
  const schemes = new Set<string>()
  const addresses = text
    .replace(/,\s*$/, '')
    .split(',')
    .map((address) => {
      const [, scheme, bracketed, host = bracketed, port] = ADDRESS.exec(address.trim()) ?? []
      if (host === undefined || Number(port) > 65_535) throw new InvalidArgumentError(`${address} is not host:port.`)
      if (scheme !== undefined) schemes.add(scheme.toUpperCase())
      return { host, port: Number(port) }
    })
  if (schemes.size > 1) throw new InvalidArgumentError(`It mixes ${[...schemes].join(' and ')}.`)
  return { addresses, scheme: [...schemes][0] }
}

/** Throws if an address or a file is invalid. */
export function targetOf(
  { bootstrap, commandConfig, profile }: Named,
  environment: NodeJS.ProcessEnv,
  warn: Warn = () => undefined,
): Target {
  const { MILLRACE_BOOTSTRAP: variable } = environment
  const store = new ProfileStore(environment)
  if (profile !== undefined && commandConfig !== undefined)
    throw new Error('--profile and --command-config exclude each other')
  if (profile !== undefined) return namedTarget(store.find(profile), bootstrap, warn)
  const ofVariable = () => (variable ? from('MILLRACE_BOOTSTRAP', variable) : undefined)
  if (commandConfig !== undefined) {
    const file = new Profile(commandConfig, warn)
    return target(bootstrap ?? serversOf(file) ?? ofVariable() ?? fallback(file, warn), file)
  }
  const given = bootstrap ?? ofVariable()
  if (given !== undefined && bootstrap === undefined) requireAgreement(given, store)
  if (given !== undefined) return target(given, profileFor(given, store))
  const current = store.current()
  if (current === null) return target(parseServers(HERE), null)
  if (current.isNamed) return namedTarget(current.path, undefined, warn)
  const file = new Profile(current.path, warn)
  return target(serversOf(file) ?? fallback(file, warn), file)
}

/** Two lists with a broker in common name the same cluster. */
function requireAgreement({ addresses }: Servers, store: ProfileStore): void {
  if (!store.hasChoice) return
  const { path } = store.current()!
  const listed = serversOf(new Profile(path, () => undefined))?.addresses.map(brokerOf)
  if (listed === undefined || addresses.some((address) => listed.includes(brokerOf(address)))) return
  throw new Error(
    `MILLRACE_BOOTSTRAP names other brokers than the current profile, ${path}: ` +
      'unset the variable, or choose with --bootstrap or --profile',
  )
}

/** A named profile stands for one cluster, so no other brokers take the place of its own. */
function namedTarget(path: string, given: Servers | undefined, warn: Warn): Target {
  const file = new Profile(path, warn)
  const own = serversOf(file)
  if (own === undefined) throw new Error(`${path} has no bootstrap.servers`)
  if (given !== undefined && !lists(file, given))
    throw new Error(`${path} does not list the brokers of --bootstrap, and its login goes to no others`)
  if (file.isExposed) warn(`${path} has a secret, and other users can read it: run chmod 600 on it`)
  return target({ addresses: (given ?? own).addresses, scheme: own.scheme ?? given?.scheme }, file)
}

function target({ addresses, scheme }: Servers, file: Profile | null): Target {
  const security = file === null ? securityOfScheme(scheme) : file.security(scheme)
  return { bootstrap: addresses.map((address) => secured(address, security)), commandConfig: file?.path }
}

/** Returns the profile if it lists all these brokers. One that is missing or invalid says nothing about them. */
function profileFor(servers: Servers, store: ProfileStore): Profile | null {
  if (servers.scheme === 'PLAINTEXT') return null
  try {
    const current = store.current()
    const profile = current && new Profile(current.path, () => undefined)
    return profile !== null && lists(profile, servers) ? profile : null
  } catch {
    return null
  }
}

function lists(profile: Profile, { addresses }: Servers): boolean {
  const listed = serversOf(profile)?.addresses.map(brokerOf) ?? []
  return addresses.every((address) => listed.includes(brokerOf(address)))
}

/** `localhost` and the two addresses that it stands for are one host. */
function brokerOf({ host, port }: Address): string {
  return formatAddress({ host: /^(127\.0\.0\.1|::1|localhost)$/i.test(host) ? 'localhost' : host, port })
}

function serversOf({ brokers }: Profile): Servers | undefined {
  return brokers && from(brokers.source, brokers.text)
}

function fallback({ path }: Profile, warn: Warn): Servers {
  warn(`${path} has no bootstrap.servers: using ${HERE}`)
  return parseServers(HERE)
}

function from(source: string, text: string): Servers {
  try {
    return parseServers(text)
  } catch (error) {
    throw new Error(`${source}: ${(error as Error).message}`)
  }
}
