// Declares the subcommands of `millrace tier` and `millrace state`, with their arguments, flags and help. The first
// family works on the store of tiered storage. The second works on a cluster's state, which is all that the cluster has
// beside its records. apps/cli/commands.ts calls `addTierCommands` on the command's main thread.
//
// The work is behind actions.ts, which is loaded only when one of these subcommands runs, so that the other commands of
// `millrace` do not load that code. `--help` lists flags in the order in which they are added here.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { collect, integerParser } from '../../../apps/cli/arguments.ts'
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
} from '../../../apps/cli/remote.ts'
import type { Terminal } from '../../../apps/cli/terminal.ts'
import { listOf } from '../../../base/config/config-value.ts'
import { REPLICATION_FACTOR_MAX } from '../../../base/model/protocol-values.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import type { ClusterSession } from '../../../services/transfer/session.ts'
import { STATE_PARTS, type StatePart } from '../service/backup/state.ts'
import type { TierFlags, TierOptions } from './options.ts'

type ParsedFlags = TierFlags & RemoteOptions
type TierActions = typeof import('./actions.ts')

/** These actions need only the store. */
type StoreActionName = 'listFolders' | 'verifyFolders' | 'repairFolders' | 'removeFolder' | 'listStates'
/** These actions need both the store and a cluster. */
type ClusterActionName = 'restoreFromStore' | 'resumeRetentionAfterRestore'

const QUICK_HELP = 'check only that each object exists at its full length, and download no records'
const ACCEPT_LOSS_HELP = 'go on without the records that the store has lost'

export function addTierCommands(parent: Command, terminal: Terminal): void {
  const tier = parent.command('tier').description('List, verify, restore and remove the topics in tiered storage.')
  addList(tier, terminal)
  addVerify(tier, terminal)
  addRepair(tier, terminal)
  addRestore(tier, terminal)
  addResume(tier, terminal)
  addRemove(tier, terminal)

  const state = parent
    .command('state')
    .description("Export and import a cluster's topics, schemas, offsets, configs, ACLs, quotas and users.")
  addStateExport(state, terminal)
  addStateImport(state, terminal)
  addStateList(state, terminal)
}

function addList(tier: Command, terminal: Terminal): void {
  addStoreCommand(tier, 'list', 'List the topics in the store. It needs no running broker.')
    .option('--json', 'print JSON')
    .action(storeHandler('listFolders', terminal))
}

function addVerify(tier: Command, terminal: Terminal): void {
  const command = addStoreCommand(tier, 'verify', 'Hold the manifests against their objects, and name each gap.')
  addSelectionFlags(command, 'every topic, which is the default')
  command.option('--quick', QUICK_HELP).option('--json', 'print JSON').action(storeHandler('verifyFolders', terminal))
}

function addRepair(tier: Command, terminal: Terminal): void {
  const command = addStoreCommand(tier, 'repair', 'Rebuild manifests from their objects. It deletes no object.')
  addSelectionFlags(command, 'every topic')
  command
    .option('--quick', QUICK_HELP)
    .option('--accept-loss', ACCEPT_LOSS_HELP)
    .option('--dry-run', 'check and show the change, without making it')
    .option('--json', 'print JSON')
    .action(storeHandler('repairFolders', terminal))
}

function addRestore(tier: Command, terminal: Terminal): void {
  const description = 'Verify the store, and create topics from it, with their offsets.'
  const command = changing(addStoreCommand(tier, 'restore', description))
  addSelectionFlags(command, "every topic that is not deleted, and the cluster's state")
  addRestoreFlags(command)

  const copyFlag = new Option('--as <name>', 'restore a copy under this name, and leave the folder as it is')
  command
    .addOption(copyFlag.conflicts(['all', 'force']))
    .option('--state <name>', 'with --all, restore this one of `millrace state list`')
    .option('--quick', QUICK_HELP)
    .option('--accept-loss', ACCEPT_LOSS_HELP)
    .option('--force', 'take the folders over at once, also from a cluster that still runs')
    .action(clusterHandler('restoreFromStore', terminal))
}

function addResume(tier: Command, terminal: Terminal): void {
  const description = 'Show what retention and compaction would delete of restored topics, and let them begin.'
  const command = changing(addStoreCommand(tier, 'resume', description))
  addSelectionFlags(command, 'every restored topic')
  command
    .option('--yes', 'resume although records will be deleted')
    .action(clusterHandler('resumeRetentionAfterRestore', terminal))
}

function addRemove(tier: Command, terminal: Terminal): void {
  addStoreCommand(tier, 'remove', "Remove a folder's records from the store, for good.")
    .requiredOption('--folder <name>', 'a folder that `tier list` shows')
    .option('--force', 'remove it although its topic is not marked as deleted')
    .option('--json', 'print JSON')
    .action(storeHandler('removeFolder', terminal))
}

function addStateExport(state: Command, terminal: Terminal): void {
  remote(state.command('export').description('Write all that a cluster has beside its records to a file.'))
    .argument('<file>', 'a new file, or an earlier export')
    .action((path: string, flags: ParsedFlags) =>
      runWithCluster(flags, terminal, (actions, session) => actions.exportState(path, session)),
    )
}

function addStateImport(state: Command, terminal: Terminal): void {
  const command = changing(state.command('import').description('Add to a cluster what it lacks of an export.'))
  command.argument('<file>', 'the export')
  addSettingsArgument(command, 'has millrace.state.secret')
  addRestoreFlags(command)

  command.action((path: string, settingsFile: string | undefined, flags: ParsedFlags) => {
    const options = tierOptionsOf(flags, settingsFile, terminal)
    return runWithCluster(flags, terminal, (actions, session) => actions.importState(path, options, session))
  })
}

function addStateList(state: Command, terminal: Terminal): void {
  addStoreCommand(state, 'list', 'List the states that brokers have saved in a store.')
    .option('--json', 'print JSON')
    .action(storeHandler('listStates', terminal))
}

/** Adds a subcommand that finds the store through a broker's settings file. */
function addStoreCommand(parent: Command, name: string, description: string): Command {
  const command = parent.command(name).description(description)
  addSettingsArgument(command, 'names the store')
  return command
}

/** `purpose` completes the help text "the settings file that …". */
function addSettingsArgument(command: Command, purpose: string): void {
  command
    .argument('[server.properties]', `the settings file that ${purpose}`)
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
}

/** Adds the flags that select folders of the store. `meaningOfAll` says in the help what `--all` covers. */
function addSelectionFlags(command: Command, meaningOfAll: string): void {
  const verb = command.name()
  command
    .option('--topic <name>', `${verb} this topic`)
    .option('--folder <name>', `${verb} this folder, if several have one topic name`)
    .addOption(new Option('--all', `${verb} ${meaningOfAll}`).conflicts(['topic', 'folder']))
}

/** Adds the flags that `tier restore` and `state import` share. */
function addRestoreFlags(command: Command): void {
  const parseReplicationFactor = integerParser(1, REPLICATION_FACTOR_MAX)
  command
    .option(
      '--replication-factor <count>',
      "the replicas of each topic (default: as stored, or this cluster's default in place of 1)",
      parseReplicationFactor,
    )
    .option('--skip <part,...>', `leave out these parts of the state: ${STATE_PARTS.join(', ')}`, collectParts)
}

/** `--skip` may be repeated. The parser then passes in the parts that it has so far. */
function collectParts(text: string, earlierParts: readonly StatePart[] = []): StatePart[] {
  const parts = listOf(text.toLowerCase()) as StatePart[]
  const areAllKnown = parts.every((part) => STATE_PARTS.includes(part))
  if (!areAllKnown) throw new InvalidArgumentError(`The parts are ${STATE_PARTS.join(', ')}.`)
  return [...earlierParts, ...parts]
}

/** Returns the handler of a subcommand that connects to no broker. */
function storeHandler(actionName: StoreActionName, terminal: Terminal) {
  return (settingsFile: string | undefined, flags: ParsedFlags) =>
    reportingErrors(terminal, async () => {
      const actions = await import('./actions.ts')
      const result = await actions[actionName](tierOptionsOf(flags, settingsFile, terminal))
      printResult(flags.dryRun ? asDryRun(result) : result, flags.json ?? false, terminal)
    })
}

/** Returns the handler of a subcommand that works on both the store and a cluster. */
function clusterHandler(actionName: ClusterActionName, terminal: Terminal) {
  return (settingsFile: string | undefined, flags: ParsedFlags) => {
    const options = tierOptionsOf(flags, settingsFile, terminal)
    return runWithCluster(flags, terminal, (actions, session) => actions[actionName](options, session))
  }
}

/** Connects to the cluster, runs the action, and prints its result. */
function runWithCluster(
  flags: ParsedFlags,
  terminal: Terminal,
  action: (actions: TierActions, session: ClusterSession) => Promise<Result>,
): Promise<void> {
  return runRemote(flags, terminal, (client) =>
    usingCluster(client, NO_TIMEOUT, async (cluster) => {
      const actions = await import('./actions.ts')
      return action(actions, { client, cluster })
    }),
  )
}

function tierOptionsOf(flags: TierFlags, settingsFile: string | undefined, terminal: Terminal): TierOptions {
  return { ...flags, settingsFile, notify: (line) => terminal.writeError(`millrace: ${line}`) }
}
