// Converts keys and ids between the forms of the program and of the table. Pure.
//
// A table knows each by its *name*, which has one character for each byte. So keys that are not UTF-8 stay distinct,
// and a name takes no more memory than its bytes.
import { isUtf8 } from 'node:buffer'
import { isUint8Array } from 'node:util/types'
import type { LogRecord } from '../../../client/log/records.ts'
import { ID_HEADER } from '../model/condition.ts'
import type { TableKey } from './shapes.ts'

const ID_BYTES_MAX = 256
const SHOWN_LENGTH_MAX = 100
const BEYOND_ASCII = /[\u0080-\uffff]/
/** UTF-8 would write any of these as the same replacement character. */
const LONE_SURROGATE = /\p{Surrogate}/u

export function nameOfKey(key: Uint8Array | string): string {
  if (typeof key === 'string') return nameOfText('a key', key)
  if (!isUint8Array(key)) throw new TypeError('the key of a table is a string or a Uint8Array')
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')
}

export function nameOfId(id: string): string {
  const name = nameOfText('an id', id)
  if (name === '' || name.length > ID_BYTES_MAX) throw new TypeError(`an id has 1 to ${ID_BYTES_MAX} bytes`)
  return name
}

export function bytesOfName(name: string): Buffer {
  return Buffer.from(name, 'latin1')
}

export function keyOfName(name: string): TableKey {
  if (!BEYOND_ASCII.test(name)) return name
  const bytes = bytesOfName(name)
  return isUtf8(bytes) ? bytes.toString() : bytes
}

/** Quotes a key for a message. */
export function shownKey(name: string): string {
  const key = keyOfName(name)
  const text = typeof key === 'string' ? JSON.stringify(key) : `0x${key.toString('hex')}`
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text
}

/** Returns null unless the record has an id that a put could have too. */
export function idOf({ headers }: LogRecord): Buffer | null {
  const id = headers.length === 0 ? null : headers.findLast(({ key }) => key === ID_HEADER)?.value
  return id && id.length > 0 && id.length <= ID_BYTES_MAX ? id : null
}

function nameOfText(what: string, text: string): string {
  if (!BEYOND_ASCII.test(text)) return text
  if (LONE_SURROGATE.test(text)) throw new TypeError(`${what} has half a surrogate pair, which UTF-8 cannot represent`)
  return Buffer.from(text).toString('latin1')
}
