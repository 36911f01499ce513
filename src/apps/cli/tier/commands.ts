// `millrace tier` and `millrace state`: declares the commands that work on a store, or on a cluster's saved state. They
// load actions.ts when they run.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { listOf } from '../../../base/config/config-value.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import type { Session } from '../../../services/backup/session.ts'
import { PARTS, type Part } from '../../../services/backup/state.ts'
import { collect, integerParser } from '../arguments.ts'
import {
  asDryRun,
  changing,
  printResult,
  type RemoteOptions,
  type Result,
  remote,
  reportingErrors,
  runRemote,
  usingCluster,
} from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import type { TierOptions } from './opened-store.ts'

type Options = TierOptions & RemoteOptions
type Actions = typeof import('./actions.ts')

const QUICK = ['--quick', 'check only that each object exists at its full length, and download no records'] as const
const ACCEPT_LOSS = ['--accept-loss', 'go on without the records that the store has lost'] as const

export function addTierCommands(parent: Command, terminal: Terminal): void {
  const say = (line: string) => terminal.writeError(`millrace: ${line}`)
  const offline =
    (name: 'list' | 'verify' | 'repair' | 'remove' | 'listStates') => (file: string | undefined, options: Options) =>
      reportingErrors(terminal, async () => {
        const result = await (await import('./actions.ts'))[name]({ ...options, file, say })
        printResult(options.dryRun ? asDryRun(result) : result, options.json ?? false, terminal)
      })
  const run = (options: Options, action: (actions: Actions, session: Session) => Promise<Result>) =>
    runRemote(options, terminal, (client) =>
      usingCluster(client, NO_TIMEOUT, async (cluster) => action(await import('./actions.ts'), { client, cluster })),
    )
  const online = (name: 'restore' | 'resume') => (file: string | undefined, options: Options) =>
    run(options, (actions, session) => actions[name]({ ...options, file, say }, session))

  const tier = parent.command('tier').description('List, verify, restore and remove the topics in tiered storage.')
  const add = (name: string, description: string) =>
    withSettings(tier.command(name).description(description), 'names the store')
  add('list', 'List the topics in the store. It needs no running broker.')
    .option('--json', 'print JSON')
    .action(offline('list'))
  choosing(
    add('verify', 'Hold the manifests against their objects, and name each gap.'),
    'every topic, which is the default',
  )
    .option(...QUICK)
    .option('--json', 'print JSON')
    .action(offline('verify'))
  choosing(add('repair', 'Rebuild manifests from their objects. It deletes no object.'), 'every topic')
    .option(...QUICK)
    .option(...ACCEPT_LOSS)
    .option('--dry-run', 'check and show the change, without making it')
    .option('--json', 'print JSON')
    .action(offline('repair'))
  restoring(
    choosing(
      changing(add('restore', 'Verify the store, and create topics from it, with their offsets.')),
      "every topic that is not deleted, and the cluster's state",
    ),
  )
    .addOption(
      new Option('--as <name>', 'restore a copy under this name, and leave the folder as it is').conflicts([
        'all',
        'force',
      ]),
    )
    .option('--state <name>', 'with --all, restore this one of `millrace state list`')
    .option(...QUICK)
    .option(...ACCEPT_LOSS)
    .option('--force', 'take the folders over at once, also from a cluster that still runs')
    .action(online('restore'))
  choosing(
    changing(add('resume', 'Show what retention and compaction would delete of restored topics, and let them begin.')),
    'every restored topic',
  )
    .option('--yes', 'resume although records will be deleted')
    .action(online('resume'))
  add('remove', "Remove a folder's records from the store, for good.")
    .requiredOption('--folder <name>', 'a folder that `tier list` shows')
    .option('--force', 'remove it although its topic is not marked as deleted')
    .option('--json', 'print JSON')
    .action(offline('remove'))

  const state = parent
    .command('state')
    .description("Export and import a cluster's topics, schemas, offsets, configs, ACLs, quotas and users.")
  remote(state.command('export').description('Write all that a cluster has beside its records to a file.'))
    .argument('<file>', 'a new file, or an earlier export')
    .action((path: string, options: Options) => run(options, ({ exportState }, session) => exportState(path, session)))
  const importing = changing(
    state.command('import').description('Add to a cluster what it lacks of an export.'),
  ).argument('<file>', 'the export')
  restoring(withSettings(importing, 'has millrace.state.secret')).action(
    (path: string, file: string | undefined, options: Options) =>
      run(options, ({ importState }, session) => importState(path, { ...options, file, say }, session)),
  )
  withSettings(
    state.command('list').description('List the states that brokers have saved in a store.'),
    'names the store',
  )
    .option('--json', 'print JSON')
    .action(offline('listStates'))
}

function withSettings(command: Command, purpose: string): Command {
  return command
    .argument('[server.properties]', `the settings file that ${purpose}`)
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
}

function choosing(command: Command, all: string): Command {
  return command
    .option('--topic <name>', `${command.name()} this topic`)
    .option('--folder <name>', `${command.name()} this folder, if several have one topic name`)
    .addOption(new Option('--all', `${command.name()} ${all}`).conflicts(['topic', 'folder']))
}

function restoring(command: Command): Command {
  return command
    .option('--replication-factor <count>', 'use this in place of the stored one', integerParser(1, 32_767))
    .option('--skip <part,...>', `leave out these parts of the state: ${PARTS.join(', ')}`, collectParts)
}

function collectParts(text: string, earlier: readonly Part[] = []): Part[] {
  const parts = listOf(text.toLowerCase()) as Part[]
  if (!parts.every((part) => PARTS.includes(part))) throw new InvalidArgumentError(`The parts are ${PARTS.join(', ')}.`)
  return [...earlier, ...parts]
}
