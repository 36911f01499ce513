// `millrace produce`: lines of the standard input become records.
import type { Readable } from 'node:stream'
import { type Command, InvalidArgumentError } from 'commander'
import type { NamedValue } from '../../client/admin/configs.ts'
import type { RecordHeader } from '../../client/records.ts'
import { collectConfig } from '../arguments.ts'
import { bootstrapped } from '../bootstrap.ts'
import { type Amount, progressText, showingProgress } from '../progress.ts'
import { type RemoteOptions, reportingErrors } from '../remote.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { Lines } from './lines.ts'
import { type GivenRecord, recordFromJson } from './record-json.ts'
import { RecordSender } from './record-sender.ts'
import { TopicLeaders } from './topic-leaders.ts'

interface ProduceOptions extends RemoteOptions {
  readonly keySeparator?: string
  readonly partition?: number
  readonly header?: readonly NamedValue[]
  readonly raw?: boolean
}

/** Turns a line into a record. Returns null for a line that is skipped. */
type ReadRecord = (line: Buffer) => GivenRecord | null

export function addProduceCommand(parent: Command, terminal: Terminal): void {
  bootstrapped(parent.command('produce').description('Produce each line of standard input as a record.'))
    .argument('<topic>')
    .option(
      '-k, --key-separator <text>',
      'the separator between key and value; without it, records have no key',
      parseSeparator,
    )
    .option('-p, --partition <number>', 'produce to this partition (default: chosen by the key)', parsePartition)
    .option('-H, --header <name=value>', 'add a header to each record; may be repeated', collectHeader)
    .option('--json', 'read each line as a JSON record, as `consume --json` prints it')
    .option('--raw', 'keep every byte except line feeds, including a byte order mark and the CR of CRLF')
    .action((topic: string, options: ProduceOptions) =>
      reportingErrors(terminal, () => produceLines(topic, options, terminal)),
    )
}

async function produceLines(topic: string, options: ProduceOptions, terminal: Terminal): Promise<void> {
  const { input, inputRead } = terminal.streams!
  const leaders = new TopicLeaders(options.bootstrap, topic, 'producer', (message) =>
    terminal.writeError(`millrace: ${message}`),
  )
  const failing = new AbortController()
  try {
    await leaders.open((error) => failing.abort(error))
    const sender = await RecordSender.start(leaders, failing)
    // A failure ends the command also while it waits for input.
    failing.signal.addEventListener('abort', () => input.destroy())
    const sample = (): Amount => {
      const read = inputRead?.() ?? null
      const records = { done: sender.writtenCount, total: null, unit: 'records' } as const
      return read === null ? records : { ...read, unit: 'bytes', detail: progressText(records, 0) }
    }
    // A user who types the input needs no progress line.
    const isTyped = (input as { isTTY?: boolean }).isTTY === true
    if (isTyped) terminal.writeError('each line is a record; press Ctrl-D to finish')
    try {
      await showingProgress(isTyped ? {} : terminal, sample, async () => {
        try {
          await sendLines(input, new Lines(options.raw === true), sender, readerOf(options))
        } finally {
          // The records before an invalid line are still produced.
          await sender.end()
        }
      })
    } finally {
      terminal.writeOut(`${topic}: ${sender.writtenCount} records written`)
      const { uncertainCount } = sender
      if (uncertainCount > 0)
        leaders.notify(`${uncertainCount} more were sent and not acknowledged: they may have been written`)
    }
  } finally {
    leaders.close()
  }
}

async function sendLines(input: Readable, lines: Lines, sender: RecordSender, read: ReadRecord): Promise<void> {
  const add = (line: Buffer) => {
    try {
      const record = read(line)
      if (record !== null) sender.add(record)
    } catch (error) {
      throw new InputError(`line ${lines.number}: ${(error as Error).message}`)
    }
  }
  for await (const bytes of input) {
    for (const line of lines.take(bytes)) add(line)
    await sender.send()
  }
  for (const line of lines.end()) add(line)
}

function readerOf(options: ProduceOptions): ReadRecord {
  const { json, keySeparator, header = [] } = options
  const partition = options.partition ?? null
  const extraHeaders: RecordHeader[] = header.map(({ name, value }) => ({ key: name, value: Buffer.from(value) }))
  if (json) {
    return (line) => {
      const record = recordFromJson(line)
      if (record === null) return null
      return {
        ...record,
        ...(partition !== null && { partition, isCopy: false }),
        headers: [...(record.headers ?? []), ...extraHeaders],
      }
    }
  }
  if (keySeparator === undefined) return (value) => ({ key: null, value, partition, headers: extraHeaders })
  // A tab is hard to type in a shell, so `\t` stands for it.
  const separator = Buffer.from(keySeparator.replaceAll('\\t', '\t'))
  return (line) => {
    const at = line.indexOf(separator)
    if (at < 0 && /^[ \t]*$/.test(line.toString('latin1'))) return null
    if (at < 0) throw new InputError(`it has no '${keySeparator}' after a key`)
    return { key: line.subarray(0, at), value: line.subarray(at + separator.length), partition, headers: extraHeaders }
  }
}

function parsePartition(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('It is not a partition number.')
  return Number(text)
}

function parseSeparator(text: string): string {
  if (text === '') throw new InvalidArgumentError('It is empty.')
  return text
}

/** Node has replaced the bytes of an argument that are not UTF-8. */
function collectHeader(text: string, earlier?: readonly NamedValue[]): NamedValue[] {
  if (text.includes('\ufffd')) throw new InvalidArgumentError('It is not UTF-8: --json takes headers of any bytes.')
  return collectConfig(text, earlier)
}
