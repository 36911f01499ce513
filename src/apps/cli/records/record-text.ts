// Makes the times and bytes of records readable.
import { isUtf8 } from 'node:buffer'
import { bufferOf } from '../../../base/lib/buffer-of.ts'
import { shownText } from '../table.ts'

/** A producer may give a timestamp that no date can hold: that is shown as a number. */
export function timeOf(timestampMs: number): string {
  return timestampMs < 0 ? '' : (new Date(timestampMs).toJSON() ?? `${timestampMs}`)
}

/** Escapes control characters and bytes that are not UTF-8, for a terminal. */
export function safe(bytes: Uint8Array): string {
  const buffer = bufferOf(bytes)
  if (isUtf8(buffer)) return shownText(buffer.toString())
  return buffer
    .toString('latin1')
    .replace(/[^ -~]/g, (each) => `\\x${each.charCodeAt(0).toString(16).padStart(2, '0')}`)
}
