// `millrace produce`: lines of the standard input, or whole files, become records.

import { isUtf8 } from 'node:buffer'
import type { Readable } from 'node:stream'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { NamedValue } from '../../../client/admin/configs.ts'
import { producerLeaders } from '../../../client/admin/key-placement.ts'
import type { RecordHeader } from '../../../client/records.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { COMPRESSIONS, collect, collectConfig } from '../arguments.ts'
import { bootstrapped } from '../bootstrap.ts'
import { type Amount, progressText, showingProgress } from '../progress.ts'
import { reportingErrors, routerOf } from '../remote.ts'
import { type Encode, type EncodingOptions, encoderOf } from '../schema/coding.ts'
import { withRegistry } from '../schema/registry-client.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { checkHeaders, limitsOf, PLACINGS } from './admission.ts'
import { decoded, ENCODINGS, type Encoding } from './encodings.ts'
import { type InputFormat, parseInputFormat } from './input-format.ts'
import { indexIn, Lines, type ReadLine } from './lines.ts'
import { isKnown } from './new-topics.ts'
import { readFiles } from './record-files.ts'
import { type GivenRecord, recordFromJson } from './record-json.ts'
import { inLine, Target, type TargetOptions } from './target.ts'

interface ProduceOptions extends EncodingOptions, TargetOptions {
  readonly keySeparator?: string
  readonly partition?: number
  readonly header?: readonly NamedValue[]
  readonly raw?: boolean
  readonly key?: string
  readonly tombstone?: boolean
  readonly file?: readonly string[]
  readonly format?: InputFormat
  readonly encoding?: Encoding
}

/** Turns a line into a record. Returns null for a line that is skipped. */
type ReadRecord = ReadLine<GivenRecord | null>

/** The batches close after each read, so Node's 64 KiB would make many small requests. */
const FILE_READ_BYTES = 1 << 20

export function addProduceCommand(parent: Command, terminal: Terminal): void {
  withRegistry(bootstrapped(parent.command('produce').description('Produce each line of standard input as a record.')))
    .argument('<topic>')
    .option(
      '-k, --key-separator <text>',
      'the separator between key and value; without it, records have no key',
      parseSeparator,
    )
    .option('-p, --partition <number>', 'produce to this partition (default: chosen by the key)', parsePartition)
    .option('-H, --header <name=value>', 'add a header to each record; may be repeated', collectHeader)
    .option('--json', 'read each line as a JSON record, as `consume --json` prints it')
    .addOption(
      new Option(
        '--place-by <rule>',
        'put copies where this hash puts their keys, or in their old partitions (default: both must agree)',
      )
        .choices(PLACINGS)
        .conflicts('partition'),
    )
    .option('--force', "also produce records whose timestamps are past the topic's retention")
    .option('--raw', 'keep every byte except line feeds: what is not UTF-8, a byte order mark and the CR of CRLF')
    .addOption(new Option('-K, --key <text>', 'the key of every record').conflicts(['keySeparator', 'json']))
    .addOption(
      new Option(
        '-Z, --tombstone',
        'produce an empty value as null; with --key, produce one tombstone and read nothing',
      ).conflicts(['json', 'file']),
    )
    .addOption(
      new Option('--file <path>', 'produce a whole file as one record; may be repeated')
        .argParser(collect)
        .conflicts(['keySeparator', 'json']),
    )
    .addOption(
      new Option('-F, --format <string>', "split each line like rpk, as in '%p %k %v{base64}'")
        .argParser(parseInputFormat)
        .conflicts(['keySeparator', 'json', 'file']),
    )
    .addOption(
      new Option('--encoding <name>', 'keys and values are given in this encoding')
        .choices(ENCODINGS)
        .conflicts(['json', 'file']),
    )
    .addOption(new Option('-z, --compression <codec>', 'compress the batches').choices(COMPRESSIONS))
    .option(
      '--schema [subject[:version]]',
      'encode each value from JSON by a schema (default: the latest of TOPIC-value)',
    )
    .option('--key-schema [subject[:version]]', 'the same for keys (default: the latest of TOPIC-key)')
    .option('--message <name>', "with --schema, the Protobuf message (default: the file's first)")
    .action((topic: string, options: ProduceOptions) =>
      reportingErrors(terminal, () => produceLines(topic, options, terminal)),
    )
}

async function produceLines(topic: string, options: ProduceOptions, terminal: Terminal): Promise<void> {
  const { input, inputRead } = terminal.streams!
  const router = routerOf(options, terminal)
  const failing = new AbortController()
  // A failure ends the command also while it waits for input.
  failing.signal.addEventListener('abort', () => input.destroy())
  try {
    checkHeaders(commonOf(options).headers)
    const encode = await encoderOf(topic, options)
    const leaders = producerLeaders(router, topic)
    const given = (await recordsOfOptions(leaders, options))?.map((record) => encode?.(record) ?? record) ?? null
    const readRecord = encode === null ? readerOf(options) : encodingReader(readerOf(options), encode)
    const target = await Target.find(leaders, failing, options)
    const sample = (): Amount => {
      const read = inputRead?.() ?? null
      const records = { done: target.sender?.writtenCount ?? 0, total: null, unit: 'records' } as const
      return read === null ? records : { ...read, unit: 'bytes', detail: progressText(records, 0) }
    }
    // A user who types the input needs no progress line.
    const isTyped = given === null && (input as { isTTY?: boolean }).isTTY === true
    if (isTyped) terminal.writeError('each line is a record; press Ctrl-D to finish')
    try {
      await showingProgress(isTyped ? {} : terminal, sample, async () => {
        try {
          for (const record of given ?? []) target.sender!.add(record)
          if (given !== null) return
          // This returns nothing yet, and raises the size of all reads. A pipe would hold its lines back for it.
          if (inputRead?.()) input.read(FILE_READ_BYTES)
          await sendLines(input, new Lines(options.raw === true, options.json), target, readRecord)
        } finally {
          // The records before an invalid line are still produced.
          await target.sender?.end()
        }
      })
    } finally {
      const { writtenCount = 0, uncertainCount = 0 } = target.sender ?? {}
      terminal.writeOut(`${topic}: ${writtenCount} records written`)
      if (uncertainCount > 0)
        router.notify(`${uncertainCount} more were sent and not acknowledged: they may have been written`)
    }
  } finally {
    router.close()
  }
}

async function sendLines(input: Readable, lines: Lines, target: Target, read: ReadRecord): Promise<void> {
  const send = async (bytes: Buffer | null) => {
    const records: GivenRecord[] = []
    const numbers: number[] = []
    const onLine: ReadLine<void> = (source, from, end) => {
      try {
        const record = read(source, from, end)
        if (record === null) return
        records.push(record)
        numbers.push(lines.number)
      } catch (error) {
        throw inLine(lines.number, error)
      }
    }
    try {
      if (bytes === null) lines.end(onLine)
      else lines.take(bytes, onLine)
    } finally {
      await target.send(records, numbers)
    }
  }
  for await (const bytes of input) await send(bytes)
  await send(null)
}

/** Resolves to null if the records come from standard input. Every file is read before anything is produced. */
async function recordsOfOptions(leaders: TopicLeaders, options: ProduceOptions): Promise<GivenRecord[] | null> {
  const { file: paths, key, tombstone, format, schema, compression = 'none' } = options
  if (tombstone && key !== undefined && format === undefined) return [{ ...commonOf(options), value: null }]
  if (paths === undefined) return null
  // A codec or a schema may make a record of a longer file.
  const isLimitKnown = compression === 'none' && schema === undefined && (await isKnown(leaders))
  const valueBytesMax = isLimitKnown ? (await limitsOf(leaders)).batchBytesMax : Number.POSITIVE_INFINITY
  return (await readFiles(paths, leaders.topic, valueBytesMax)).map((value) => ({ ...commonOf(options), value }))
}

function commonOf({ key, encoding, partition, header = [] }: ProduceOptions) {
  const headers: RecordHeader[] = header.map(({ name, value }) => ({ key: name, value: Buffer.from(value) }))
  return { key: key === undefined ? null : decoded(Buffer.from(key), encoding), partition: partition ?? null, headers }
}

function readerOf(options: ProduceOptions): ReadRecord {
  const { json, raw, keySeparator, format, encoding, tombstone } = options
  const common = commonOf(options)
  const { headers } = common
  if (json) {
    return (source, from, end) => {
      if (raw && !isUtf8(source.range(from, end - from)))
        throw new InputError('it is not UTF-8: save it as UTF-8, or give bytes as {"base64": "…"}')
      const record = recordFromJson(source, from, end)
      if (record === null || (common.partition === null && headers.length === 0)) return record
      const { key, value, timestampMs } = record
      const partition = common.partition ?? record.partition
      const isCopy = common.partition === null && record.isCopy === true
      return { key, value, headers: record.headers.concat(headers), partition, timestampMs, isCopy }
    }
  }
  const recordOf = (value?: Buffer, key = common.key, partition = common.partition, timestampMs?: number) => {
    if (value === undefined && !tombstone)
      throw new InputError('--format has no %v: add --tombstone to produce tombstones')
    const isTombstone = value === undefined || (tombstone && value.length === 0)
    return { key, value: isTombstone ? null : value, headers, partition, timestampMs }
  }
  if (format !== undefined) {
    return (source, from, end) => {
      if (from === end) return null
      const { key, value, partition, timestampMs } = format(source, from, end, encoding)
      return recordOf(value, key, partition, timestampMs)
    }
  }
  const partOf: ReadLine<Buffer> = (source, from, end) => decoded(source.range(from, end - from), encoding)
  if (keySeparator === undefined) return (source, from, end) => recordOf(partOf(source, from, end))
  // A tab is hard to type in a shell, so `\t` stands for it.
  const separator = Buffer.from(keySeparator.replaceAll('\\t', '\t'))
  return (source, from, end) => {
    const at = indexIn(source, separator, from, end)
    if (at < 0 && /^[ \t]*$/.test(source.bytes.toString('latin1', from, end))) return null
    if (at < 0) throw new InputError(`it has no '${keySeparator}' after a key`)
    const key = partOf(source, from, at)
    return recordOf(partOf(source, at + separator.length, end), key)
  }
}

/** A blank line is not JSON, and is skipped unless it stands for a tombstone. */
function encodingReader(read: ReadRecord, encode: Encode): ReadRecord {
  return (source, from, end) => {
    const record = read(source, from, end)
    let at = from
    while (at < end && isBlank(source.bytes[at]!)) at++
    return record === null || (record.value !== null && at === end) ? null : encode(record)
  }
}

function isBlank(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d)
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
