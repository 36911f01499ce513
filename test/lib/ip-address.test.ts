import { expect, test } from 'vitest'
import { addressFromBytes, addressToBytes } from '../../src/lib/ip-address.ts'

test.each([
  ['127.0.0.1', [127, 0, 0, 1], '127.0.0.1'],
  ['::1', [...Array(15).fill(0), 1], '0:0:0:0:0:0:0:1'],
  ['::', Array(16).fill(0), '0:0:0:0:0:0:0:0'],
  ['fe80::1:ff%eth0', [0xfe, 0x80, ...Array(10).fill(0), 0, 1, 0, 0xff], 'fe80:0:0:0:0:0:1:ff'],
  ['::ffff:10.0.0.1', [...Array(10).fill(0), 0xff, 0xff, 10, 0, 0, 1], '0:0:0:0:0:ffff:a00:1'],
  ['2001:db8:1:2:3:4:5:6', [0x20, 1, 0x0d, 0xb8, 0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6], '2001:db8:1:2:3:4:5:6'],
])('%s', (text, bytes, asJava) => {
  expect([...addressToBytes(text)!]).toEqual(bytes)
  expect(addressFromBytes(Uint8Array.from(bytes))).toBe(asJava)
})

test('an invalid address has no bytes, and bytes of other lengths are no address', () => {
  for (const text of ['', 'localhost', '10.0.0', '1::2::3']) expect(addressToBytes(text), text).toBeNull()
  for (const length of [0, 3, 5, 17]) expect(addressFromBytes(new Uint8Array(length))).toBeNull()
})
