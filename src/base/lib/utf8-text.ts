// Turns the bytes of a file that a person has saved into text. UTF-8 is the only encoding, and no other is guessed.
//
// Pure. A comment may hold any bytes, since nothing is read from it.
import { isUtf8 } from 'node:buffer'

/** A line of a text cannot be used. Its message has the number, and `problem` is for a caller that names the file. */
export class LineError extends Error {
  override name = 'LineError'
  /** It is counted from 1. */
  readonly line: number
  readonly problem: string

  constructor(line: number, problem: string) {
    super(`line ${line} ${problem}`)
    this.line = line
    this.problem = problem
  }
}

/**
 * Returns the text without its byte order mark, or throws a `LineError`. `withoutComments` belongs to the file's
 * format, and must keep the numbers of the lines.
 */
export function decodeText(bytes: Uint8Array, withoutComments = (text: string) => text): string {
  // Where files were joined, a mark precedes a later line.
  const text = new TextDecoder().decode(bytes).replace(/^\ufeff/gm, '')
  const isValid = isUtf8(bytes)
  if (isValid && !bytes.includes(0)) return text

  const content = withoutComments(text)
  // ASCII in UTF-16 is valid UTF-8, so only its zero bytes show it. The decoder puts U+FFFD for what is invalid.
  const at = content.search(isValid ? /\0/ : /[\0\ufffd]/)
  if (at < 0) return text
  const line = content.slice(0, at).split(/\r\n|\r|\n/).length
  const sign = content.includes('\0') ? ', but has zero bytes as in UTF-16' : ''
  throw new LineError(line, `is not UTF-8${sign}: save the file as UTF-8`)
}

const STRING_OR_COMMENT = /("(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?)|\/\/[^\r\n]*|\/\*.*?(?:\*\/|$)/gs

/** Removes the comments of a format that has those of C, as JAAS and the schemas do. */
export function withoutSlashComments(text: string): string {
  return text.replace(STRING_OR_COMMENT, (comment, string?: string) => string ?? comment.replace(/[^\r\n]+/g, ' '))
}
