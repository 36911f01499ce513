// Chooses a command's bootstrap brokers, and how it connects to them.
//
// The first brokers that are set win: --bootstrap, the file of --command-config, MILLRACE_BOOTSTRAP, the profile (a client.properties as
// Kafka's tools take it), and the default address of `millrace start`. The security of --command-config applies to any brokers. The
// profile's applies only to its own, so that its login never goes to another cluster.
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { type SecuredAddress, secured } from '../client/admin/connect.ts'
import type { Address } from '../client/connection.ts'
import { formatAddress } from '../config/listeners.ts'
import { Profile, securityOfScheme, type Warn } from './profile.ts'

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
    .hook('preAction', (_, action) => {
      const { bootstrapServer, bootstrap = bootstrapServer, commandConfig } = action.opts()
      const warn = (message: string) => action.configureOutput().writeErr!(`millrace: ${message}\n`)
      try {
        const target = targetOf({ bootstrap, commandConfig }, process.env, warn)
        for (const [name, value] of Object.entries(target)) action.setOptionValue(name, value)
      } catch (error) {
        action.error(`error: ${(error as Error).message}`)
      }
    })
}

/** As with Kafka's clients, an address may begin with a protocol such as `SSL://`, and the list may end with a comma. */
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
  { bootstrap, commandConfig }: Named,
  environment: NodeJS.ProcessEnv,
  warn: Warn = () => undefined,
): Target {
  const { MILLRACE_BOOTSTRAP: variable, MILLRACE_PROFILE: named } = environment
  const ofVariable = () => (variable ? from('MILLRACE_BOOTSTRAP', variable) : undefined)
  if (commandConfig !== undefined) {
    const file = new Profile(commandConfig, warn)
    return target(bootstrap ?? serversOf(file) ?? ofVariable() ?? fallback(file, warn), file)
  }
  const path = named || join(environment.XDG_CONFIG_HOME || join(homedir(), '.config'), 'millrace', 'client.properties')
  const given = bootstrap ?? ofVariable()
  if (given !== undefined) return target(given, profileFor(given, path))
  if (!named && !existsSync(path)) return target(parseServers(HERE), null)
  const profile = new Profile(path, warn)
  return target(serversOf(profile) ?? fallback(profile, warn), profile)
}

function target({ addresses, scheme }: Servers, file: Profile | null): Target {
  const security = file === null ? securityOfScheme(scheme) : file.security(scheme)
  return { bootstrap: addresses.map((address) => secured(address, security)), commandConfig: file?.path }
}

/** Returns the profile if it lists all these brokers. One that is missing or invalid says nothing about them. */
function profileFor({ addresses, scheme }: Servers, path: string): Profile | null {
  if (scheme === 'PLAINTEXT') return null
  try {
    const profile = new Profile(path, () => undefined)
    const listed = serversOf(profile)?.addresses.map(formatAddress) ?? []
    return addresses.every((address) => listed.includes(formatAddress(address))) ? profile : null
  } catch {
    return null
  }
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
