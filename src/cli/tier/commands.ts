// `millrace tier`: declares the commands that work on the store of tiered topics. They load actions.ts when they run.
import { type Command, Option } from 'commander'
import { collect, integerParser } from '../arguments.ts'
import { changing, printResult, type RemoteOptions, reportingErrors, runRemote } from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import type { TierOptions } from './actions.ts'

type Options = TierOptions & RemoteOptions

export function addTierCommands(parent: Command, terminal: Terminal): void {
  const tier = parent.command('tier').description('List, restore and remove the topics in tiered storage.')
  const add = (name: string, description: string) =>
    tier
      .command(name)
      .description(description)
      .argument('[server.properties]', 'the settings file that names the store')
      .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
  const actions = () => import('./actions.ts')
  const offline = (name: 'list' | 'remove') => (file: string | undefined, options: Options) =>
    reportingErrors(terminal, async () =>
      printResult(await (await actions())[name](file, options), options.json ?? false, terminal),
    )

  add('list', 'List the topics in the store. It needs no running broker.')
    .option('--json', 'print JSON')
    .action(offline('list'))
  changing(add('restore', 'Create topics from the store, with their offsets. It copies no records.'))
    .option('--topic <name>', 'restore this topic')
    .option('--folder <name>', 'restore this folder, if several have one topic name')
    .addOption(new Option('--all', 'restore every topic that is not deleted').conflicts(['topic', 'folder']))
    .option('--replication-factor <count>', 'use this in place of the stored one', integerParser(1, 32_767))
    .action((file: string | undefined, options: Options) =>
      runRemote(options, terminal, async (client) => (await actions()).restore(file, options, client)),
    )
  add('remove', "Remove a folder's records from the store, for good.")
    .requiredOption('--folder <name>', 'a folder that `tier list` shows')
    .option('--force', 'remove it although its topic is not marked as deleted')
    .option('--json', 'print JSON')
    .action(offline('remove'))
}
