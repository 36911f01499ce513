// The options that the commands of `millrace perf` share, and the check that guards a topic in use.
import type { Command } from 'commander'
import { offsetWithinLog } from '../../../client/consumer/positions.ts'
import { Failures } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { integerParser } from '../arguments.ts'
import { type RemoteOptions, remote } from '../remote.ts'
import { InputError } from '../terminal.ts'

export const SECONDS = 10
export const COUNT_MAX = Number.MAX_SAFE_INTEGER

export interface PerfOptions extends RemoteOptions {
  readonly records?: number
  readonly seconds?: number
  readonly warmUp: number
  readonly force?: boolean
}

export function limited(command: Command): Command {
  return remote(command)
    .argument('<topic>')
    .option('-n, --records <count>', 'stop after this many records', integerParser(1, COUNT_MAX))
    .option(
      '-t, --seconds <seconds>',
      `stop after this time (default without --records: ${SECONDS})`,
      integerParser(1, 1_000_000),
    )
    .option('--warm-up <seconds>', 'run this long before anything counts', integerParser(0, 1_000_000), 0)
}

/** The consumers of a topic in use would get the filler, and nothing takes it out again. */
export async function requireUnused(leaders: TopicLeaders): Promise<void> {
  const { topic, router, partitionCount } = leaders
  const range = { start: 'end', isolation: 'read_uncommitted' } as const
  for (let partition = 0; partition < partitionCount; partition++) {
    const failures = new Failures(`${topic}-${partition}`, router.notify)
    const { offset } = await failures.retry(router.closed, () => offsetWithinLog(leaders, partition, range))
    if (offset > 0)
      throw new InputError(
        `${topic} has had records, and would get filler among them: name a new topic, or add --force`,
      )
  }
}
