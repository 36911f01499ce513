import { expect, test } from 'vitest'
import { OffsetMap } from '../../../src/storage/cleaner/offset-map.ts'
import { hash } from './logs.ts'

const set = (map: OffsetMap, key: string, offset: number) => map.set(Buffer.from(key), 0, key.length, offset)
const get = (map: OffsetMap, key: string) => map.get(Buffer.from(key), 0, key.length)

test('keys of every length are told apart from those with the same prefix, up to a full map', () => {
  const keys = Array.from(
    { length: 900 },
    (_, i) => 'k'.repeat(i % 100) + String.fromCharCode(65 + Math.floor(i / 100)),
  )
  const map = new OffsetMap(hash, 1000, 900)
  for (const [i, key] of keys.entries()) set(map, key, i)
  expect([map.count, map.isFull]).toEqual([900, true])
  expect(keys.map((key) => get(map, key))).toEqual(keys.map((_, i) => i))
  expect(get(map, 'k'.repeat(40))).toBe(-1)
  // A full map can still update a key that it has.
  set(map, keys[5]!, 5000)
  expect([get(map, keys[5]!), map.count]).toEqual([5000, 900])
  expect(() => set(map, 'one more', 1)).toThrow('a full map')
})
