// Formats records as lines of text: the fields of `--show` and then the value, separated by tabs.
import { isUtf8 } from 'node:buffer'
import type { FetchedRecord } from '../../../client/records.ts'
import { shownText } from '../table.ts'

export const FIELDS = ['topic', 'partition', 'offset', 'time', 'headers', 'key'] as const
export type Field = (typeof FIELDS)[number]

const TAB = Buffer.from('\t')
const LINE_FEED = Buffer.from('\n')
const COMMA = Buffer.from(',')
const EQUALS = Buffer.from('=')
const NOTHING = Buffer.alloc(0)

/** `shown` makes keys and values fit for the output. */
export function recordToLine(
  topic: string,
  partition: number,
  record: FetchedRecord,
  fields: readonly Field[],
  shown: (bytes: Uint8Array) => Uint8Array,
): Buffer {
  const cell = (bytes: Uint8Array | null) => (bytes === null ? NOTHING : shown(bytes))
  const cells: Uint8Array[] = []
  for (const field of fields) cells.push(cellOf(field), TAB)
  return Buffer.concat([...cells, cell(record.value), LINE_FEED])

  function cellOf(field: Field): Uint8Array {
    switch (field) {
      case 'topic':
        return Buffer.from(topic)
      case 'partition':
        return Buffer.from(`${partition}`)
      case 'offset':
        return Buffer.from(`${record.offset}`)
      case 'time':
        return Buffer.from(timeOf(record.timestampMs))
      case 'key':
        return cell(record.key)
      case 'headers':
        return Buffer.concat(
          record.headers.flatMap(({ key, keyBytes = Buffer.from(key), value }, i) => {
            return [i === 0 ? NOTHING : COMMA, cell(keyBytes), EQUALS, cell(value)]
          }),
        )
    }
  }
}

/** A producer may give a timestamp that no date can hold: that is shown as a number. */
export function timeOf(timestampMs: number): string {
  return timestampMs < 0 ? '' : (new Date(timestampMs).toJSON() ?? `${timestampMs}`)
}

/** Escapes control characters and bytes that are not UTF-8, for a terminal. */
export function safe(bytes: Uint8Array): Buffer {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (isUtf8(buffer)) return Buffer.from(shownText(buffer.toString()))
  const escaped = buffer
    .toString('latin1')
    .replace(/[^ -~]/g, (each) => `\\x${each.charCodeAt(0).toString(16).padStart(2, '0')}`)
  return Buffer.from(escaped)
}
