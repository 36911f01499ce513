// Writes keys and values as text, and reads them back.
import { InputError } from '../terminal.ts'

export const ENCODINGS = ['hex', 'base64'] as const
export type Encoding = (typeof ENCODINGS)[number]

const BASE64 = /^[\w+/-]*={0,2}$/

export function encoded(bytes: Uint8Array, encoding: Encoding): Buffer {
  return Buffer.from(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding))
}

/**
 * Node's own decoders skip what they do not understand, so the text is validated first. Blanks around it are ignored.
 */
export function decoded(text: Buffer, encoding: Encoding | undefined): Buffer {
  if (encoding === undefined) return text
  const trimmed = text.toString('latin1').trim()
  const isValid =
    encoding === 'hex'
      ? trimmed.length % 2 === 0 && !/[^0-9a-f]/i.test(trimmed)
      : BASE64.test(trimmed) && trimmed.replace(/=+$/, '').length % 4 !== 1
  if (!isValid) throw new InputError(`it is not ${encoding}`)
  return Buffer.from(trimmed, encoding)
}
