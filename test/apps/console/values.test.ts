// How the console shows keys and values.
import { expect, test } from 'vitest'
import { isTooDeep, parseJson } from '../../../src/apps/console/page/json-text.ts'
import { shownBytes } from '../../../src/client/shown-bytes.ts'

const nested = (depth: number, inner = '') => `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`

test('bytes are hexadecimal unless they are text, also when all are below 0x80', () => {
  expect(shownBytes(Buffer.of(0, 0, 0, 0, 7, 2, 65), 400)).toEqual({ bytes: 7, hex: '00000000070241' })
  expect(shownBytes(Buffer.of(0x08, 0x2a), 400)).toEqual({ bytes: 2, hex: '082a' })
  expect(shownBytes(Buffer.of(0xff), 400)).toEqual({ bytes: 1, hex: 'ff' })
  const text = '\x1b[31mé\tb\r\n'
  expect(shownBytes(Buffer.from(text), 400)).toEqual({ bytes: 11, text })
})

test('JSON keeps the digits of its numbers, and the order and the duplicates of its keys', () => {
  expect(parseJson('{ "b": 12345678901234567890, "2": [1.10, "\\" ],:", {}], "b":-1e400 }')).toEqual({
    isArray: false,
    members: [
      ['"b"', '12345678901234567890'],
      [
        '"2"',
        {
          isArray: true,
          members: [
            ['0', '1.10'],
            ['1', '"\\" ],:"'],
            ['2', { isArray: false, members: [] }],
          ],
        },
      ],
      ['"b"', '-1e400'],
    ],
  })
  for (const text of [nested(3000), '12', '{"a":1} x', `[${'"a" '.repeat(30_000)}`]) expect(parseJson(text)).toBeNull()
})

test('brackets in strings do not count as depth', () => {
  expect([nested(32), nested(33), JSON.stringify([`"${nested(99)}`])].map(isTooDeep)).toEqual([false, true, false])
})
