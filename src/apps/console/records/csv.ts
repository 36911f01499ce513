// Writes records as CSV (RFC 4180) for a spreadsheet, in which no text of a client may become a formula, a number or
// another row. Pure.
//
// It is for reading: cells are cut and get apostrophes. JSON lines are the exact copy.
import type { ShownBytes } from '../../../base/model/shown-bytes.ts'
import type { StoredRecord } from './partition-reader.ts'
import { messageFrom } from './shown.ts'

/** Without the byte order mark, Excel reads the file in the system's code page. */
export const CSV_HEAD = '\ufefftopic,partition,offset,timestamp,transaction,key,value,headers,notes\r\n'

/** Excel spills a cell of more than 32,767 characters into the next row. Hexadecimal doubles this length. */
const IN_CELL = { bytesMax: 16_000, headersMax: 200 }
/** A cell that begins with anything else may be read as a formula or a number. */
const PLAIN_START = /^(?:[\p{L}{[]|$)/u
/**
 * Where a spreadsheet splits at semicolons or tabs, it does not see the quotes, and begins a cell after each of these.
 */
const INNER_START = /[;\t\r\n](?=[\p{Zs}"]*[=+\-@＝＋－＠])/gu

export function csvLine(topic: string, record: StoredRecord): string {
  const { partition, offset, timestampMs, transaction = '', key, value, ...message } = messageFrom(record, IN_CELL)
  const date = new Date(timestampMs ?? Number.NaN)
  const headers = message.headers.map(({ name, value }) => ({
    key: name,
    value: value && (value.text ?? { hex: value.hex }),
  }))
  const headersText = headers.length === 0 ? '' : JSON.stringify(headers)
  const notes = [...notesOn('key', key), ...notesOn('value', value)]
  if (headersText.length > IN_CELL.bytesMax || headers.length < message.headerCount) notes.push('headers are cut')
  const texts = [textOf(key), textOf(value), headersText.slice(0, IN_CELL.bytesMax), notes.join(', ')]
  const time = Number.isNaN(date.getTime()) ? '' : date.toISOString().replace(/^\+/, '')
  return `${[cell(topic), partition, offset, time, transaction, ...texts.map(cell)].join()}\r\n`
}

function cell(text: string): string {
  const guarded = (PLAIN_START.test(text) ? '' : "'") + text.replace(INNER_START, "$&'")
  return `"${guarded.replaceAll('"', '""')}"`
}

function textOf(shown: ShownBytes | null): string {
  return shown?.text ?? shown?.hex ?? ''
}

function notesOn(name: string, shown: ShownBytes | null): string[] {
  if (shown === null) return [`${name} is null`]
  return [
    ...(shown.text === undefined ? [`${name} is hexadecimal`] : []),
    ...(shown.bytes > IN_CELL.bytesMax ? [`${name} is cut from ${shown.bytes} bytes`] : []),
  ]
}
