// Declares the subcommands of `millrace mirror`, with their arguments, flags and help. A mirror keeps read-only copies
// of the topics of another cluster, its source, with the same offsets. apps/cli/commands.ts calls `addMirrorCommands`
// on the command's main thread.
//
// Every subcommand connects to the cluster that has the copies, never to the source. Each is implemented in the file of
// its name. `--help` lists subcommands and flags in the order in which they are added here.

import { type Command, InvalidArgumentError } from 'commander'
import { integerParser, parseDatetime } from '../../../apps/cli/arguments.ts'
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
import { REPLICATION_FACTOR_MAX } from '../../../base/model/protocol-values.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { REQUEST_MS } from '../../../client/routing/router.ts'
import { matcherOf } from '../service/source.ts'
import { failOver } from './failover.ts'
import { MirrorOperation, type MirrorOptions } from './operation.ts'
import { pauseMirror } from './pause.ts'
import { promoteMirror } from './promote.ts'
import { reloadSource } from './reload.ts'
import { removeMirror } from './remove.ts'
import { resumeMirror } from './resume.ts'
import { reverseMirror } from './reverse.ts'
import { startMirror } from './start.ts'
import { mirrorStatus } from './status.ts'

const SOURCE_HELP = "the source's name in millrace.mirror.source.<name>.*"
const NO_FENCE_HELP = "leave the source's topics writable, as for a trial"
const TOPICS_FILTER_HELP = 'only the topics that match this regular expression'

/**
 * The default gives a promotion time to copy some lag, and still ends a script whose change is stuck. It was chosen,
 * not measured. A timeout ends only the command's wait: the cluster goes on with a change that is stored.
 */
const TIMEOUT_SECONDS_DEFAULT = 300
const TIMEOUT_SECONDS_MAX = 1_000_000

/** Describes a subcommand that changes a mirror, and then waits for the effect. */
interface OperationCommand {
  readonly name: string
  readonly description: string
  /** This is the help of `--topics`. It is null for a subcommand without that flag. */
  readonly topicsHelp: string | null
  run(operation: MirrorOperation): Promise<Result>
}

export function addMirrorCommands(parent: Command, terminal: Terminal): void {
  const mirror = parent
    .command('mirror')
    .description("Copy another cluster's topics with their offsets, for a migration or a second site.")

  addStart(mirror, terminal)
  addStatus(mirror, terminal)

  addOperation(mirror, terminal, {
    name: 'pause',
    description: 'Stop copying. The topics stay read-only.',
    topicsHelp: TOPICS_FILTER_HELP,
    run: pauseMirror,
  })

  const resume = addOperation(mirror, terminal, {
    name: 'resume',
    description: 'Copy again, compare stopped partitions once more, and lift fences.',
    topicsHelp: TOPICS_FILTER_HELP,
    run: resumeMirror,
  })
  resume.option('--discard', 'empty the partitions that differ from the source, and copy them anew')

  const promote = addOperation(mirror, terminal, {
    name: 'promote',
    description: "Fence the source, copy the rest, and make the topics writable. Stop the source's clients first.",
    topicsHelp: TOPICS_FILTER_HELP,
    run: promoteMirror,
  })
  promote.option('--no-fence', NO_FENCE_HELP).option('--no-acls', "go on although the source's ACLs do not follow")

  const failover = addOperation(mirror, terminal, {
    name: 'failover',
    description: 'Make the topics writable now, without the source. Their lag is lost.',
    topicsHelp: TOPICS_FILTER_HELP,
    run: failOver,
  })
  failover.option('--no-fence', NO_FENCE_HELP)

  const reverse = addOperation(mirror, terminal, {
    name: 'reverse',
    description: 'On the former source: follow the site that was promoted.',
    topicsHelp: TOPICS_FILTER_HELP,
    run: reverseMirror,
  })
  reverse.option('--discard', 'drop the records that the promoted site lacks')

  addReload(mirror, terminal)

  addOperation(mirror, terminal, {
    name: 'remove',
    description: 'Forget a mirror whose topics are all promoted or deleted.',
    topicsHelp: null,
    run: removeMirror,
  })
}

/** Adds the subcommand with the flags that all operations share, and returns it so that the caller can add more. */
function addOperation(mirror: Command, terminal: Terminal, definition: OperationCommand): Command {
  const command = changing(mirror.command(definition.name).description(definition.description))
  command.argument('<source>', SOURCE_HELP)
  if (definition.topicsHelp !== null) command.option('--topics <regex>', definition.topicsHelp, parsePattern)

  const parseTimeout = integerParser(1, TIMEOUT_SECONDS_MAX)
  command.option('--timeout <seconds>', 'how long to wait for the effect', parseTimeout, TIMEOUT_SECONDS_DEFAULT)

  return command.action((source: string, options: MirrorOptions) =>
    reportingErrors(terminal, async () => {
      const result = await definition.run(new MirrorOperation(source, options, terminal))
      printResult(options.dryRun ? asDryRun(result) : result, options.json === true, terminal)
    }),
  )
}

/** A flag that is left out keeps its stored value. That is why several flags have a `--no-` form. */
function addStart(mirror: Command, terminal: Terminal): void {
  const start = addOperation(mirror, terminal, {
    name: 'start',
    description: 'Begin to mirror a source, or change its options.',
    topicsHelp: 'the topics to mirror, also future ones, as a regular expression',
    run: startMirror,
  })

  start
    .option('--groups <regex>', "the groups whose offsets follow (default: all; '' for none)", parsePattern)
    .option('--acls', 'copy the ACLs of those topics, of groups and of transactional ids')
    .option('--no-acls', 'copy no more ACLs')
    .option('--schemas', 'also mirror the schema registry, which is read-only meanwhile')
    .option('--ignore-schemas', "do not compare the source's schema ids: the clients keep another registry")
    .option('--no-ignore-schemas', 'compare them, as by default')
    .option('--again', 'also mirror the topics that were promoted and then deleted here')
    .option('--from <datetime>', 'begin new mirror topics at this time, not at their first record', parseDatetime)
    .option(
      '--bytes-per-second <bytes>',
      'the most that each broker fetches; 0 for no limit',
      integerParser(0, Number.MAX_SAFE_INTEGER),
    )
    .option(
      '--replication-factor <count>',
      "the replicas of new mirror topics (default: the source's, or this cluster's default in place of 1)",
      integerParser(1, REPLICATION_FACTOR_MAX),
    )
    .option('--skip-deleted', 'go on, and report it, if the source deletes records before they are copied')
    .option('--no-skip-deleted', 'stop the partition then, as by default')
}

/** The status uses the short timeout of all views, so that a silent broker shows as unknown and does not block it. */
function addStatus(mirror: Command, terminal: Terminal): void {
  remote(mirror.command('status').description('Show the lag of mirror topics, and why partitions are stopped.'))
    .argument('[source]', 'only this source')
    .action((source: string | undefined, options: RemoteOptions) =>
      runRemote(options, terminal, (client) =>
        usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => mirrorStatus(client, cluster, source)),
      ),
    )
}

/** A reload gets the full timeout of a request, because each broker logs in to the source before it responds. */
function addReload(mirror: Command, terminal: Terminal): void {
  remote(mirror.command('reload').description("Have every broker read a source's address and credentials again."))
    .argument('<source>', SOURCE_HELP)
    .action((source: string, options: RemoteOptions) =>
      runRemote(options, terminal, (client) =>
        usingCluster(client, REQUEST_MS, (cluster) => reloadSource(client, cluster, source)),
      ),
    )
}

/** Compiles the pattern as the brokers will, so that an invalid one is refused before it is stored. */
function parsePattern(text: string): string {
  try {
    matcherOf(text)
    return text
  } catch {
    throw new InvalidArgumentError("It is not a regular expression like 'orders.*|payments', or is too long.")
  }
}
