// Parses Java's .properties format as java.util.Properties does: comments, three separators, continued lines and
// escapes.
//
// Pure. Pairs are returned in the file's order, repeated keys included. The caller decides which of them counts.
import { decodeText, LineError } from '../lib/utf8-text.ts'

export interface Property {
  readonly key: string
  readonly value: string
  /** The number of the line on which it starts, counted from 1. */
  readonly line: number
}

/** Throws a `LineError` at a key or a value that is not UTF-8. */
export function decodeProperties(bytes: Uint8Array): string {
  return decodeText(bytes, (text) => {
    const lines: string[] = []
    for (const { content, line } of logicalLines(text)) lines[line - 1] = content
    return lines.join('\n')
  })
}

/** Throws a `LineError` in the one case that Java knows: a `\u` without four hexadecimal digits after it. */
export function parseProperties(text: string): Property[] {
  return logicalLines(text).map(({ content, line }) => {
    const { key, value } = splitPair(content)
    return { key: withoutEscapes(key, line), value: withoutEscapes(value, line), line }
  })
}

/**
 * Throws at a path of Windows with single backslashes, which the format would drop or take for escapes. Such a path
 * begins with a drive or a dot, or has a backslash before a letter that no escape has.
 */
export function requireEscapedPaths(text: string): void {
  for (const { content, line } of logicalLines(text)) {
    const value = splitPair(content).value.replaceAll('\\\\', '/')
    if (/(^|[\s,=:])([A-Za-z]:|\.\.?)\\|\\(?![tnrfu])\w/.test(value)) {
      throw new LineError(line, 'has a single backslash, which begins an escape: write a path as C:/data or C:\\\\data')
    }
  }
}

interface LogicalLine {
  readonly content: string
  readonly line: number
}

/**
 * Joins continued lines; drops blank lines and comments. A comment is never continued; a lone backslash at the end is
 * nothing.
 */
function logicalLines(text: string): LogicalLine[] {
  const naturalLines = text.split(/\r\n|\r|\n/)
  const lines: LogicalLine[] = []
  let content = ''
  let line = 0
  for (const [index, natural] of naturalLines.entries()) {
    const part = natural.replace(/^[ \t\f]+/, '')
    if (content === '') {
      if (part === '' || part.startsWith('#') || part.startsWith('!')) continue
      line = index + 1
    }
    const continued = endsInOddBackslashes(part)
    content += continued ? part.slice(0, -1) : part
    if (continued && index < naturalLines.length - 1) continue
    if (content !== '') lines.push({ content, line })
    content = ''
  }
  return lines
}

function endsInOddBackslashes(text: string): boolean {
  let count = 0
  while (text[text.length - 1 - count] === '\\') count++
  return count % 2 === 1
}

/**
 * The key ends at the first `=`, `:` or blank that no backslash precedes; blanks around the separator belong to
 * neither.
 */
function splitPair(content: string): { key: string; value: string } {
  const key = /^(?:\\.|[^\\=: \t\f])*/s.exec(content)![0]
  const value = content.slice(key.length).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '')
  return { key, value }
}

const CONTROL_ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }

function withoutEscapes(text: string, line: number): string {
  return text.replace(/\\u([0-9a-fA-F]{4})|\\(.)/gs, (sequence, hexadecimal?: string, character = '') => {
    if (hexadecimal !== undefined) return String.fromCharCode(Number.parseInt(hexadecimal, 16))
    if (character === 'u') throw new LineError(line, `has a ${sequence} that needs four hexadecimal digits`)
    return CONTROL_ESCAPES[character] ?? character
  })
}
