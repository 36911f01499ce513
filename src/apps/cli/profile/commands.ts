// `millrace profile`: keeps a client.properties for each cluster, under a name. It never prints a secret.
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Command } from 'commander'
import { parseServers, targetOf } from '../bootstrap.ts'
import { formatProperties } from '../security/properties-text.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { Profile } from './profile.ts'
import { DEFAULT_PROFILE, ProfileStore } from './store.ts'

interface AddOptions {
  readonly bootstrap?: string
  readonly from?: string
  readonly replace?: boolean
}

export function addProfileCommands(parent: Command, terminal: Terminal): void {
  const profile = parent.command('profile').description('Keep the brokers and the login of each cluster under a name.')
  const warn = (message: string) => terminal.writeError(`millrace: ${message}`)
  const run = (action: (store: ProfileStore) => string) => {
    try {
      terminal.writeOut(action(new ProfileStore(process.env)))
    } catch (error) {
      warn((error as Error).message)
      terminal.setExitCode(1)
    }
  }
  profile
    .command('add')
    .description('Save a profile, in a file that only you can read.')
    .argument('<name>')
    .option('-b, --bootstrap <host:port,...>', 'its brokers (default: those of --from)')
    .option('--from <client.properties>', 'copy the brokers, TLS and the login of this file')
    .option('--replace', 'overwrite a profile of that name')
    .action((name: string, options: AddOptions) => run((store) => addProfile(store, name, options, warn)))
  profile
    .command('list')
    .description('List the profiles, and mark the current one.')
    .option('--json', 'print JSON')
    .action(({ json }: { json?: boolean }) => run((store) => listProfiles(store, json)))
  profile
    .command('use')
    .description(`Make a profile the current one. \`${DEFAULT_PROFILE}\` undoes that.`)
    .argument('<profile>')
    .action((name: string) =>
      run((store) => {
        if (name !== DEFAULT_PROFILE) store.find(name)
        if ((process.env.MILLRACE_PROFILE || name) !== name)
          throw new Error('MILLRACE_PROFILE names another profile, and would override this one: unset it first')
        writePrivately(store.choicePath, `${name}\n`)
        return `using ${name}`
      }),
    )
  profile
    .command('delete')
    .description('Delete a profile.')
    .argument('<profile>')
    .action((name: string) =>
      run((store) => {
        // The next command would silently go to another cluster.
        if (name === store.chosen && name !== DEFAULT_PROFILE)
          throw new Error(
            `${name} is in use: first run \`millrace profile use\` with another, or with ${DEFAULT_PROFILE}`,
          )
        rmSync(store.find(name))
        return `deleted ${name}`
      }),
    )
}

function addProfile(
  store: ProfileStore,
  name: string,
  { bootstrap, from, replace }: AddOptions,
  warn: (message: string) => void,
): string {
  const path = store.pathOf(name)
  if (existsSync(path) && !replace) throw new Error(`the profile ${name} exists: --replace overwrites it`)
  const file = from === undefined ? undefined : new Profile(from, warn)
  const brokers = bootstrap ?? file?.brokers?.text
  if (brokers === undefined)
    throw new Error('a profile needs brokers: pass --bootstrap, or --from with bootstrap.servers')
  const text = formatProperties([['bootstrap.servers', brokers], ...(file?.portableSecurity ?? [])])
  writePrivately(path, text, (written) => {
    const servers = parseServers(brokers)
    // The original is checked first, so that an error names its line.
    for (const commandConfig of [from ?? written, written]) targetOf({ bootstrap: servers, commandConfig }, {})
  })
  return `added ${name}: ${path}`
}

function listProfiles(store: ProfileStore, json = false): string {
  const current = attempt(() => store.current()?.path)
  const profiles = store.names.map((name) => {
    const path = store.pathOf(name)
    const brokers = attempt(() => new Profile(path, () => undefined).brokers?.text) ?? null
    return { name, isCurrent: path === current, brokers, path }
  })
  const rows = profiles.map(({ name, isCurrent, brokers }) => [name, isCurrent ? '*' : '', brokers ?? 'unknown'])
  return json ? JSON.stringify(profiles, null, 2) : table(['PROFILE', 'CURRENT', 'BROKERS'], rows)
}

/** One broken profile must not hide the others. */
function attempt<Found>(find: () => Found): Found | undefined {
  try {
    return find()
  } catch {
    return undefined
  }
}

/** The file is never readable by others, and replaces the old one only if `check` does not throw. */
function writePrivately(path: string, text: string, check?: (written: string) => void): void {
  const written = `${path}.${process.pid}.new`
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  try {
    writeFileSync(written, text, { mode: 0o600, flag: 'wx', flush: true })
    check?.(written)
    renameSync(written, path)
  } finally {
    rmSync(written, { force: true })
  }
}
