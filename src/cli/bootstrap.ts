// Chooses a command's bootstrap brokers. The first that is set wins: --bootstrap, MILLRACE_BOOTSTRAP, the profile (a client.properties as
// Kafka's tools take it), and the default address of `millrace start`.
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { Address } from '../client/connection.ts'
import { brokersOfProfile } from './profile.ts'

const HERE = '127.0.0.1:9092'

export function bootstrapped(command: Command): Command {
  const description = 'brokers to connect to; the first that responds is used'
  return command
    .addOption(
      new Option('-b, --bootstrap <host:port,...>', `${description} (default: ${HERE})`).argParser(parseBootstrap),
    )
    .addOption(new Option('--bootstrap-server <host:port,...>').argParser(parseBootstrap).hideHelp())
    .hook('preAction', (_, action) => {
      const { bootstrap, bootstrapServer } = action.opts()
      if (bootstrap !== undefined) return
      const warn = (message: string) => action.configureOutput().writeErr!(`millrace: ${message}\n`)
      try {
        action.setOptionValue('bootstrap', bootstrapServer ?? knownBootstrap(process.env, warn))
      } catch (error) {
        action.error(`error: ${(error as Error).message}`)
      }
    })
}

/** As with Kafka's clients, an address may begin with `PLAINTEXT://`, and the list may end with a comma. */
export function parseBootstrap(text: string): Address[] {
  return text
    .replace(/,\s*$/, '')
    .split(',')
    .map((address) => {
      const [, bracketed, host = bracketed, port] =
        /^(?:PLAINTEXT:\/\/)?(?:\[([0-9A-F:.]+)\]|([^\s:]+)):(\d{1,5})$/i.exec(address.trim()) ?? []
      if (host === undefined || Number(port) > 65_535) throw new InvalidArgumentError(`${address} is not host:port.`)
      return { host, port: Number(port) }
    })
}

/** Returns the brokers that the environment or the profile names. Throws if an address is invalid. */
export function knownBootstrap(
  environment: NodeJS.ProcessEnv,
  warn: (message: string) => void = () => undefined,
): Address[] {
  const { MILLRACE_BOOTSTRAP: given, MILLRACE_PROFILE: named } = environment
  if (given) return from('MILLRACE_BOOTSTRAP', given)
  const profile =
    named || join(environment.XDG_CONFIG_HOME || join(homedir(), '.config'), 'millrace', 'client.properties')
  if (!named && !existsSync(profile)) return parseBootstrap(HERE)
  const brokers = brokersOfProfile(profile, warn)
  if (brokers !== null) return from(brokers.source, brokers.text)
  warn(`${profile} has no bootstrap.servers: using ${HERE}`)
  return parseBootstrap(HERE)
}

function from(source: string, text: string): Address[] {
  try {
    return parseBootstrap(text)
  } catch (error) {
    throw new Error(`${source}: ${(error as Error).message}`)
  }
}
