// Formats a log line for a terminal: time, level, thread, message, and then the fields.

import { type InspectColor, styleText } from 'node:util'
import type { DestinationStream } from 'pino'

const COLORS: Readonly<Record<string, InspectColor>> = {
  trace: 'gray',
  debug: 'gray',
  info: 'green',
  warn: 'yellow',
  error: 'red',
  fatal: 'bgRed',
}

export function prettyStream(to: DestinationStream, isColored: boolean): DestinationStream {
  return { write: (line) => to.write(pretty(line, isColored)) }
}

export function pretty(line: string, isColored: boolean): string {
  const { level, time, thread, component, msg, err, ...fields } = JSON.parse(line)
  const label = String(level).toUpperCase().padEnd(5)
  const where = component === undefined ? thread : `${thread}/${component}`
  const rest = Object.entries(fields).map(([name, value]) => ` ${name}=${shown(value)}`)
  // A worker thread's own streams are never terminals, so the caller decides.
  const tint = isColored ? styleText(COLORS[level]!, label, { validateStream: false }) : label
  const head = `${time} ${tint} ${escaped(`${where}: ${msg ?? ''}${rest.join('')}`)}\n`
  return err === undefined ? head : `${head}${indented(err.stack ?? shown(err))}\n`
}

function shown(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value)
}

function indented(text: string): string {
  return text
    .split('\n')
    .map((line) => `    ${escaped(line)}`)
    .join('\n')
}

/** Escapes control characters, because clients choose some of the text and must not control the terminal. */
function escaped(text: string): string {
  return text.replace(/\p{Cc}/gu, (control) => `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`)
}
