// `millrace mirror`: read-only copies of another cluster's topics, with the same offsets.

import { type Command, InvalidArgumentError } from 'commander'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { REQUEST_MS } from '../../../client/routing/router.ts'
import { matcherOf } from '../../../services/mirror/source.ts'
import { integerParser, parseDatetime } from '../arguments.ts'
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
import { failOver } from './failover.ts'
import { MirrorOperation, type MirrorOptions } from './operation.ts'
import { promoteMirror } from './promote.ts'
import { reloadSource } from './reload.ts'
import { removeMirror } from './remove.ts'
import { pauseMirror, resumeMirror } from './resume.ts'
import { reverseMirror } from './reverse.ts'
import { startMirror } from './start.ts'
import { mirrorStatus } from './status.ts'

const SOURCE_HELP = "the source's name in millrace.mirror.source.<name>.*"

export function addMirrorCommands(parent: Command, terminal: Terminal): void {
  const mirror = parent
    .command('mirror')
    .description("Copy another cluster's topics with their offsets, for a migration or a second site.")
  const add = (
    name: string,
    description: string,
    run: (operation: MirrorOperation) => Promise<Result>,
    topics: string | null = 'only the topics that match this regular expression',
  ) => {
    const command = changing(mirror.command(name).description(description)).argument('<source>', SOURCE_HELP)
    if (topics !== null) command.option('--topics <regex>', topics, parsePattern)
    return command
      .option('--timeout <seconds>', 'how long to wait for the effect', integerParser(1, 1_000_000), 300)
      .action((source: string, options: MirrorOptions) =>
        reportingErrors(terminal, async () => {
          const result = await run(new MirrorOperation(source, options, terminal))
          printResult(options.dryRun ? asDryRun(result) : result, options.json === true, terminal)
        }),
      )
  }

  add(
    'start',
    'Begin to mirror a source, or change its options.',
    startMirror,
    'the topics to mirror, also future ones, as a regular expression',
  )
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
      'the replicas of new mirror topics (default: default.replication.factor)',
      integerParser(1, 32_767),
    )
    .option('--skip-deleted', 'go on, and report it, if the source deletes records before they are copied')
    .option('--no-skip-deleted', 'stop the partition then, as by default')
  remote(mirror.command('status').description('Show the lag of mirror topics, and why partitions are stopped.'))
    .argument('[source]', 'only this source')
    .action((source: string | undefined, options: RemoteOptions) =>
      runRemote(options, terminal, (client) =>
        usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => mirrorStatus(client, cluster, source)),
      ),
    )
  add('pause', 'Stop copying. The topics stay read-only.', pauseMirror)
  add('resume', 'Copy again, and compare stopped partitions once more.', resumeMirror).option(
    '--discard',
    'empty the partitions that differ from the source, and copy them anew',
  )
  add('promote', "Copy the rest and make the topics writable. The source's clients must be stopped.", promoteMirror)
  add('failover', 'Make the topics writable now, without the source. Their lag is lost.', failOver)
  add('reverse', 'On the former source: follow the site that was promoted.', reverseMirror).option(
    '--discard',
    'drop the records that the promoted site lacks',
  )
  remote(mirror.command('reload').description("Have every broker read a source's address and credentials again."))
    .argument('<source>', SOURCE_HELP)
    .action((source: string, options: RemoteOptions) =>
      runRemote(options, terminal, (client) =>
        usingCluster(client, REQUEST_MS, (cluster) => reloadSource(client, cluster, source)),
      ),
    )
  add('remove', 'Forget a mirror whose topics are all promoted or deleted.', removeMirror, null)
}

function parsePattern(text: string): string {
  try {
    matcherOf(text)
    return text
  } catch {
    throw new InvalidArgumentError("It is not a regular expression like 'orders.*|payments', or is too long.")
  }
}
