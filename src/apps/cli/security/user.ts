// `millrace user`: adds, deletes and lists the users of SCRAM, and logs users of any kind out. A password is salted
// here, and never leaves this process.

import { randomBytes } from 'node:crypto'
import { appendFileSync, closeSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { LOGIN_MODULES } from '../../../base/config/security/classes.ts'
import { LOG_OUT } from '../../../base/model/controller-calls.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { ITERATIONS_MAX, ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../../base/model/scram.ts'
import { printable, RANDOM_BYTES } from '../../../base/sasl/scram.ts'
import { callController } from '../../../client/admin/private-calls.ts'
import { deleteUser, flawOfUserName, mechanismsOf, setPassword, usersOf } from '../../../client/admin/users.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import { integerParser } from '../arguments.ts'
import { openPrivately } from '../private-file.ts'
import {
  changing,
  forEachNamed,
  type RemoteOptions,
  type Result,
  remote,
  reportingErrors,
  runRemote,
} from '../remote.ts'
import { shownText, table } from '../table.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { checkMayAlter } from './may-alter.ts'
import { readPassword } from './password.ts'
import { formatProperties } from './properties-text.ts'

interface AddOptions extends RemoteOptions {
  readonly passwordFile?: string
  readonly generate?: boolean
  readonly saveTo?: string
  readonly replace?: boolean
  readonly ifNotExists?: boolean
  readonly mechanism?: string
  readonly iterations: number
}

export function addUserCommands(parent: Command, terminal: Terminal): void {
  const user = parent
    .command('user')
    .description('Add, delete and list the users that log in with SCRAM, and log any user out.')
  changing(user.command('add').description('Add a user. The password is asked for, or read from stdin.'))
    .argument('<name>', 'the name, without User:')
    .option('--password-file <file>', 'read the password from this file')
    .addOption(new Option('--generate', 'generate a password, and print it once').conflicts('passwordFile'))
    .option(
      '--save-to <client.properties>',
      'append the login to this file; the password is generated unless a file has it',
    )
    .option('--replace', 'change the password if the user exists')
    .addOption(new Option('--if-not-exists', 'leave a user that exists as it is, and succeed').conflicts('replace'))
    .addOption(
      new Option('--mechanism <name>', 'only this mechanism (default: both)').choices(
        SCRAM_MECHANISMS.map(({ name }) => name),
      ),
    )
    .option(
      '--iterations <count>',
      'the iterations of the salting',
      integerParser(ITERATIONS_MIN, ITERATIONS_MAX),
      ITERATIONS_MIN,
    )
    .action((name: string, options: AddOptions) => reportingErrors(terminal, () => runAdd(name, options, terminal)))
  changing(
    user
      .command('delete')
      .description('Delete users, and end their connections and delegation tokens. Their ACLs and quotas stay.'),
  )
    .argument('<names...>')
    .action((names: string[], options: RemoteOptions) =>
      runRemote(options, terminal, (client) => deleteUsers(client, names, options)),
    )
  changing(
    user
      .command('logout')
      .description('End the connections, console sessions and delegation tokens of users, on all nodes.'),
  )
    .argument('<names...>', "the names, without User:, or '*' for all")
    .action((names: string[], options: RemoteOptions) =>
      runRemote(options, terminal, (client) => logOutUsers(client, names, options)),
    )
  remote(user.command('list').description('List the users, with their mechanisms.')).action((options: RemoteOptions) =>
    runRemote(options, terminal, listUsers),
  )
}

async function runAdd(name: string, options: AddOptions, terminal: Terminal): Promise<void> {
  const flaw = flawOfUserName(name)
  if (flaw !== null) throw new InputError(flaw)
  const { passwordFile, generate, saveTo } = options
  const isGenerated = generate || (saveTo !== undefined && passwordFile === undefined)
  // A dry run asks for no password, but checks one that is in a file.
  const password =
    isGenerated || (options.dryRun && passwordFile === undefined)
      ? printable(randomBytes(RANDOM_BYTES))
      : await readPassword(passwordFile, terminal.streams!)
  await runRemote(options, terminal, async (client) => {
    const earlier = await mechanismsOf(client, name)
    if (earlier.length > 0 && options.ifNotExists)
      return { json: { name, isSkipped: true }, text: `User:${name} exists` }
    if (earlier.length > 0 && !options.replace)
      throw new InputError(`the user ${name} exists: --replace changes the password`)
    const done = `${earlier.length > 0 ? 'changed the password of' : 'added'} User:${name}`
    if (options.dryRun) return checkMayAlter(client).then(() => ({ json: { name }, text: done }))
    // A file that cannot be written must fail the command before the password changes.
    const file = saveTo === undefined ? null : openPrivately(saveTo, 'a')
    try {
      const mechanisms = await setPassword(client, name, password, earlier, options)
      if (file !== null) appendFileSync(file, `\n${loginOf(name, password, mechanisms.at(-1)!)}`)
      const shown = isGenerated && saveTo === undefined ? password : undefined
      const lines = [done]
      if (saveTo !== undefined) lines.push(`the login is in ${saveTo}`)
      if (shown !== undefined) lines.push(`password: ${shown}`)
      return { json: { name, mechanisms, password: shown, savedTo: saveTo }, text: lines.join('\n') }
    } finally {
      if (file !== null) closeSync(file)
    }
  })
}

async function checkDeletion(client: Client, name: string): Promise<void> {
  if ((await mechanismsOf(client, name)).length === 0)
    throw new RefusedError(ErrorCode.ResourceNotFound, 'there is no such user')
  await checkMayAlter(client)
}

async function deleteUsers(client: Client, names: readonly string[], { dryRun }: RemoteOptions): Promise<Result> {
  const warnings: string[] = []
  const { results, errors } = await forEachNamed(names, async (name) => {
    const warning = await (dryRun ? checkDeletion : deleteUser)(client, name)
    if (warning) warnings.push(warning)
    return name
  })
  return {
    json: { deleted: results },
    text: results.map((name) => `deleted User:${shownText(name)}`).join('\n'),
    errors,
    warnings,
  }
}

async function logOutUsers(client: Client, names: readonly string[], { dryRun }: RemoteOptions): Promise<Result> {
  const flaw = names.map(flawOfUserName).find((each) => each !== null)
  if (flaw) throw new InputError(flaw)
  const principals = names.map((name) => `User:${name}`)
  await (dryRun ? checkMayAlter(client) : callController(client, LOG_OUT, { principals }))
  return { json: { loggedOut: names }, text: principals.map((each) => `logged out ${shownText(each)}`).join('\n') }
}

async function listUsers(client: Client): Promise<Result> {
  const users = await usersOf(client)
  const rows = users.flatMap(({ name, credentials }) =>
    credentials.map(({ mechanism, iterations }) => [name, mechanism, iterations]),
  )
  return { json: users, text: table(['USER', 'MECHANISM', 'ITERATIONS'], rows) }
}

function loginOf(name: string, password: string, mechanism: string): string {
  const quoted = (text: string) => `"${text.replace(/["\\]/g, '\\$&')}"`
  return formatProperties([
    ['sasl.mechanism', mechanism],
    [
      'sasl.jaas.config',
      `${LOGIN_MODULES['SCRAM-SHA-512']} required username=${quoted(name)} password=${quoted(password)};`,
    ],
  ])
}
