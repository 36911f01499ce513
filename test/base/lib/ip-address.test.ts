import { expect, test } from 'vitest'
import { addressFromBytes, addressToBytes, isInRange, parseRange } from '../../../src/base/lib/ip-address.ts'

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

// Apache Kafka 4.4.0 gives these results.
test.each([
  ['10.0.0.0/8 10.1.2.3/8 010.1.2.3/08', '10.0.0.0 10.1.2.3 10.255.255.255'],
  ['10.1.2.2/31', '10.1.2.3'],
  ['0.0.0.0/0', '10.0.0.0 10.1.2.3 10.255.255.255 200.0.0.1'],
  ['::/0', '::1 2001:db8::1 fe80::1'],
  ['::1/128', '::1'],
  ['2001:DB8::/32 2001:db8::5/0032 2001:db8::/+32 [2001:db8::]/32', '2001:db8::1'],
  ['fe80::%1/10', 'fe80::1'],
  ['::10.0.0.0/104', ''],
  ['010.001.2.3/032 10.0.0.0/33 10.0.0/8 256.0.0.0/8 10.0.0.0/ 10.0.0.0/+8 10.0.0.0/8/8', null],
  ['::1/129 ::ffff:10.0.0.0/104 ::ffff:a00:0/8', null],
])('the ranges %s have %s', (texts, expected) => {
  const addresses = '10.0.0.0 10.1.2.3 10.255.255.255 200.0.0.1 ::1 2001:db8::1 fe80::1'.split(' ')
  for (const range of texts.split(' ').map(parseRange))
    expect(range && addresses.filter((each) => isInRange(each, range)).join(' ')).toBe(expected)
})
