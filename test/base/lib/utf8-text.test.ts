import { expect, test } from 'vitest'
import { decodeText, withoutSlashComments } from '../../../src/base/lib/utf8-text.ts'

const decode = (text: string) => decodeText(Buffer.from(text, 'latin1'), withoutSlashComments)

test('valid text is kept, also its U+FFFD', () => {
  expect(decodeText(Buffer.from('\ufeffé\ufffd\r\n'))).toBe('é\ufffd\r\n')
})

test.each(['// é\na', 'a /* é\n\0 */ b', "// it's é\na", '"\\"" // é'])('%j has its odd bytes in comments', (text) => {
  expect(decode(text)).toBe(text.replaceAll('é', '\ufffd'))
})

test.each([
  ['/* é\r\n*/ a\r\né', 3],
  ['a\n"http://é"', 2],
  ["'/*' é '*/'", 1],
  ['"\\" // é"', 1],
])('%j is refused at line %d', (text, line) => {
  expect(() => decode(text)).toThrow(`line ${line} is not UTF-8: save the file as UTF-8`)
})
