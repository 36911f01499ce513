// How the console shows keys and values.
import { expect, test } from 'vitest'
import { shownBytes } from '../../src/client/shown-bytes.ts'
import { indented, isTooDeep } from '../../src/console/page/json-text.ts'

const nested = (depth: number, inner = '') => `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`

test('bytes are hexadecimal unless they are text, also when all are below 0x80', () => {
  expect(shownBytes(Buffer.of(0, 0, 0, 0, 7, 2, 65), 400)).toEqual({ bytes: 7, hex: '00000000070241' })
  expect(shownBytes(Buffer.of(0x08, 0x2a), 400)).toEqual({ bytes: 2, hex: '082a' })
  expect(shownBytes(Buffer.of(0xff), 400)).toEqual({ bytes: 1, hex: 'ff' })
  const text = '\x1b[31mé\tb\r\n'
  expect(shownBytes(Buffer.from(text), 400)).toEqual({ bytes: 11, text })
})

test('JSON is indented if that neither changes it nor makes it too long', () => {
  expect(indented('{ "a b": [1, "\\" ]"] }')).toBe('{\n  "a b": [\n    1,\n    "\\" ]"\n  ]\n}')
  const wide = nested(30, '1,'.repeat(50_000).concat('1'))
  for (const text of [nested(3000), wide, '[12345678901234567890]', `[${'"a" '.repeat(30_000)}`]) {
    expect(indented(text) === text, text.slice(0, 40)).toBe(true)
  }
})

test('brackets in strings do not count as depth', () => {
  expect([nested(32), nested(33), JSON.stringify([`"${nested(99)}`])].map(isTooDeep)).toEqual([false, true, false])
})
