// `millrace consume`: prints the records of topics, one per line.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { AcknowledgeType } from '../../../base/model/acknowledge-type.ts'
import { ISOLATION_LEVELS, type IsolationLevel, type OffsetSpec } from '../../../client/consumer/positions.ts'
import type { TopicChoice } from '../../../client/partitions.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { parseDatetime, parseOffset, parseTopicChoice } from '../arguments.ts'
import { bootstrapped } from '../bootstrap.ts'
import { showingProgress } from '../progress.ts'
import { reportingErrors, routerOf } from '../remote.ts'
import { withRegistry } from '../schema/registry-client.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { prepareGroup, prepareShareGroup } from './group-setup.ts'
import { chosenDecoder, type PrintOptions, withPrintOptions } from './output-options.ts'
import { printAlone, printInGroup, printShared, readingOf } from './printing.ts'
import { RecordOutput } from './record-output.ts'

interface ConsumeOptions extends PrintOptions {
  readonly from?: OffsetSpec
  readonly until?: OffsetSpec
  readonly untilEnd?: boolean
  readonly group?: string
  readonly share?: string
  readonly release?: boolean
  readonly reject?: boolean
  readonly deadLetters: boolean
  readonly hold: boolean
  readonly isolationLevel?: IsolationLevel
}

/** After Ctrl-C, the output has this long to flush, and a group member this long to commit and leave. */
const FLUSH_MS = 1000
const LEAVE_MS = 3000

export function addConsumeCommand(parent: Command, terminal: Terminal): void {
  const command = withRegistry(
    bootstrapped(parent.command('consume').description('Print the records of topics, one per line.')),
  )
    .argument('<topic[:partition,...]...>', 'topics, or some of their partitions', collectTopic)
    .option(
      '-f, --from <place>',
      "where to start: 'beginning', 'end', an offset, -N for the last N offsets, or a time",
      parseStart,
    )
    .option('-n, --count <number>', 'exit after this many records', parseOffset)
    .option('-e, --until-end', 'exit at the current end of the topic')
    .option('-u, --until <place>', 'exit before an offset, -N or a time, or at the current end', parseStart)
    .option('-g, --group <group>', 'join this consumer group, and resume at its committed offsets')
    .addOption(
      new Option('--share <group>', 'join this share group, and accept each printed record').conflicts([
        'group',
        'until',
      ]),
    )
    .addOption(new Option('--release', 'with --share, release each record instead').conflicts('reject'))
    .option('--reject', 'with --share, reject each record instead')
    .option('--no-dead-letters', 'with --share, accept that a failed record is dropped')
    .option('--no-hold', 'with --share, accept that retention deletes records that wait')
    .addOption(
      new Option(
        '--isolation-level <level>',
        'read_uncommitted also prints the records of open and aborted transactions; the default is read_committed',
      ).choices(Object.keys(ISOLATION_LEVELS)),
    )
  withPrintOptions(command)
    // These aliases are for users of kafka-console-consumer.
    .addOption(new Option('--from-beginning').implies({ from: 'beginning' }).hideHelp())
    .addOption(new Option('--max-messages <number>').argParser(parseOffset).hideHelp())
    .action((choices: TopicChoice[], options: ConsumeOptions) =>
      reportingErrors(terminal, () => consume(choices, options, terminal)),
    )
}

async function consume(choices: readonly TopicChoice[], options: ConsumeOptions, terminal: Terminal): Promise<void> {
  const streams = terminal.streams!
  const { group, share, from, until, untilEnd = until !== undefined, isolationLevel } = options
  validate(choices, options)
  const router = routerOf(options, terminal)
  const decoder = await chosenDecoder(options, streams, router.notify)
  const all = choices.map(({ topic }) => new TopicLeaders(router, topic, 'consumer'))
  const stopping = new AbortController()
  let failure: unknown = null
  /** A signal has come before the command had enough records, or its reader had. */
  let isCutShort = false
  const interrupt = () => {
    stopping.abort()
    setTimeout(() => output.abandon(), FLUSH_MS).unref()
    setTimeout(() => router.close(), LEAVE_MS).unref()
  }
  const fail = (error: unknown) => {
    failure = error
    interrupt()
  }
  const output = new RecordOutput(options, streams, () => stopping.abort(), decoder && { decode: decoder, fail })
  try {
    for (const [i, leaders] of all.entries()) {
      await leaders.open(fail)
      const missing = choices[i]!.partitions?.find((partition) => partition >= leaders.partitionCount)
      if (missing !== undefined) throw new InputError(`${leaders.topic} has no partition ${missing}`)
    }
    if ((options.count ?? options.maxMessages) === 0) return
    streams.onInterrupt((isOutputClosed) => {
      isCutShort ||= !isOutputClosed && !stopping.signal.aborted
      interrupt()
    })
    const printing = { topics: all, output, untilEnd, stopped: stopping.signal }
    if (share !== undefined) {
      const { Accept, Release, Reject } = AcknowledgeType
      const start = await prepareShareGroup(share, all, { ...options, isolation: isolationLevel })
      await printShared(printing, share, options.release ? Release : options.reject ? Reject : Accept, start)
    } else {
      if (group !== undefined && from === undefined) await prepareGroup(group, all)
      const start = from ?? (untilEnd || group !== undefined ? 'beginning' : 'end')
      const reading = readingOf(printing, { start, until, isolation: isolationLevel ?? 'read_committed' })
      const chosen = choices.map(({ partitions }) => partitions)
      // On a terminal the records show the progress themselves.
      await showingProgress(
        streams.isShown ? {} : terminal,
        () => ({ ...reading.progress, unit: 'records' }),
        () => (group === undefined ? printAlone(printing, reading, chosen) : printInGroup(printing, reading, group)),
      )
      // A script that exports a topic takes exit code 0 to mean that the output is complete.
      if (untilEnd && isCutShort)
        throw new InputError('the output is incomplete: the command was stopped before the end')
      if (untilEnd && reading.hasLoss)
        throw new InputError('the output is incomplete: the log has lost records that it needs')
    }
  } catch (error) {
    failure ??= error
  } finally {
    router.close()
  }
  if (failure !== null) throw failure
}

function validate(choices: readonly TopicChoice[], options: ConsumeOptions): void {
  const { group, share, release, reject, deadLetters, hold } = options
  if ((group ?? share) !== undefined && choices.some(({ partitions }) => partitions !== null))
    throw new InputError(
      `partitions cannot be chosen with --${share === undefined ? 'group' : 'share'}: the group assigns them`,
    )
  if (share === undefined && (release || reject)) throw new InputError('--release and --reject need --share')
  if (share === undefined && !(deadLetters && hold))
    throw new InputError('--no-dead-letters and --no-hold need --share')
}

function collectTopic(text: string, earlier: readonly TopicChoice[] = []): TopicChoice[] {
  const choice = parseTopicChoice(text)
  if (earlier.some(({ topic }) => topic === choice.topic)) throw new InvalidArgumentError('It names a topic again.')
  return [...earlier, choice]
}

function parseStart(text: string): OffsetSpec {
  if (text === 'beginning' || text === 'end') return text
  if (/^-?\d+$/.test(text)) {
    const number = Number(text)
    if (!Number.isSafeInteger(number)) throw new InvalidArgumentError('It is not an offset.')
    return text.startsWith('-') ? { last: -number } : { offset: number }
  }
  return { timestampMs: parseDatetime(text) }
}
