// The dialogs that produce a record, and replay or export chosen ones.
import type { Exported, Message, Portion, Replayed, Written } from '../../records/responses.ts'
import { ApiError, change, get } from '../api.ts'
import { type Field, openDialog } from '../dialog.ts'
import { element } from '../dom.ts'
import { bytes, count, plural } from '../format.ts'

const RECORDS_PER_REQUEST = 100
const EXPORT_LENGTH_MAX = 200_000_000
const FORMATS = {
  'JSON lines': { format: 'json', ending: 'jsonl', type: 'application/jsonl' },
  CSV: { format: 'csv', ending: 'csv', type: 'text/csv' },
} as const
const KINDS = ['A value', 'A tombstone (null)'] as const
const UNCOMMITTED = ['Leave them out', 'Include them'] as const

type Report = (text: string) => void

const partitionOf = (text = '') => (text === '' ? null : Number(text))

export function produce(topic: string, onDone: Report): void {
  openDialog({
    title: `Produce to ${topic}`,
    text: 'A key or value that has a schema in the registry is typed as JSON.',
    fields: [
      { name: 'key', text: 'Key (empty: null)' },
      { name: 'kind', text: 'Send', choices: KINDS },
      { name: 'value', text: 'Value', type: 'lines' },
      { name: 'headers', text: 'Headers (name=text, one on each line)', type: 'lines' },
      { name: 'partition', text: 'Partition (empty: by the key)', type: 'number' },
    ],
    submitText: 'Produce',
    async onDone({ key, kind, value, headers = '', partition }) {
      const written = await change<Written>('produce', {
        topic,
        key: key || null,
        headers: headersIn(headers),
        partition: partitionOf(partition),
        ...(kind === KINDS[0] ? { value } : { value: value || null, tombstone: 'yes' }),
      })
      onDone(`Produced offset ${count(written.offset)} of partition ${written.partition}.`)
    },
  })
}

export function replay(topic: string, messages: readonly Message[], onDone: Report): void {
  openDialog({
    title: `Replay ${plural(messages.length, 'message')}`,
    text: 'Each is written again with its key, value and headers, and the present time.',
    fields: [
      { name: 'to', text: 'To topic', value: topic, isRequired: true },
      { name: 'partition', text: 'Partition (empty: the same, or by the key in another topic)', type: 'number' },
      ...uncommittedField(messages),
    ],
    submitText: 'Replay',
    async onDone({ to, partition, uncommitted }) {
      let copied = 0
      await inPortions(messages, uncommitted, async (values) => {
        const done = await change<Replayed>('replay', { ...values, topic, to, partition: partitionOf(partition) })
        copied += done.written.length
        return done
      }).catch((error: ApiError) => {
        if (copied > 0) error.message += ` (after ${plural(copied, 'message')} had been replayed)`
        throw error
      })
      onDone(`Replayed ${plural(copied, 'message')} to ${to}.`)
    },
  })
}

export function exportMessages(topic: string, messages: readonly Message[], onDone: Report): void {
  openDialog({
    title: `Export ${plural(messages.length, 'message')}`,
    text: 'JSON lines are an exact copy, which millrace produce --json reads. CSV is for reading in a spreadsheet.',
    fields: [{ name: 'kind', text: 'Format', choices: Object.keys(FORMATS) }, ...uncommittedField(messages)],
    submitText: 'Export',
    async onDone({ kind, uncommitted }) {
      const { format, ending, type } = FORMATS[kind as keyof typeof FORMATS]
      const parts: Blob[] = []
      await inPortions(messages, uncommitted, async (values) => {
        const done = await get<Exported>('export', {
          ...values,
          topic,
          format,
          head: parts.length === 0 ? 'yes' : 'no',
        })
        parts.push(new Blob([done.text]))
        if (new Blob(parts).size <= EXPORT_LENGTH_MAX) return done
        throw new ApiError(0, `The file is larger than ${bytes(EXPORT_LENGTH_MAX)}: use millrace consume --json.`)
      })
      const file = new Blob(parts, { type })
      const link = element('a', { href: URL.createObjectURL(file), download: `${topic}.${ending}` })
      link.click()
      URL.revokeObjectURL(link.href)
      onDone(`Exported ${link.download}, ${bytes(file.size)}.`)
    },
  })
}

function headersIn(text: string): { key: string; value: string }[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  return lines.map((line) => {
    const at = line.indexOf('=')
    if (at < 1) throw new ApiError(0, `The header "${line}" is not name=text.`)
    return { key: line.slice(0, at), value: line.slice(at + 1) }
  })
}

function uncommittedField(messages: readonly Message[]): Field[] {
  const { length } = messages.filter(({ transaction }) => transaction !== undefined)
  const text = `Messages of aborted or open transactions (${count(length)})`
  return length === 0 ? [] : [{ name: 'uncommitted', text, choices: UNCOMMITTED }]
}

/** Sends the messages by partition and offset, so that each partition's keep their order. */
async function inPortions(
  messages: readonly Message[],
  uncommitted: string | undefined,
  send: (values: { records: string; uncommitted: string }) => Promise<Portion>,
): Promise<void> {
  const takesAll = uncommitted === UNCOMMITTED[1]
  const positions = messages
    .filter(({ transaction }) => takesAll || transaction === undefined)
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset)
    .map(({ partition, offset }) => `${partition}:${offset}`)
  if (positions.length === 0) throw new ApiError(0, 'None of the messages is committed.')
  while (positions.length > 0) {
    let records: string | null = positions.splice(0, RECORDS_PER_REQUEST).join()
    while (records !== null) records = (await send({ records, uncommitted: takesAll ? 'yes' : 'no' })).rest
  }
}
