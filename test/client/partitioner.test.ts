import { expect, test } from 'vitest'
import { murmur2 } from '../../src/base/model/key-hashes.ts'
import { partitionOfKey } from '../../src/client/partitioner.ts'

test("keys are hashed as by Kafka's Java clients", () => {
  const known = {
    '21': -973932308,
    foobar: -790332482,
    abc: 479470107,
    'a-little-bit-long-string': -985981536,
    'a-little-bit-longer-string': -1486304829,
    lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8: -58897971,
  }
  for (const [key, hash] of Object.entries(known)) expect(murmur2(Buffer.from(key)), key).toBe(hash)
})

test('a key of negative hash has a partition, too', () => {
  expect(partitionOfKey(Buffer.from('21'), 7)).toBe((-973932308 & 0x7fffffff) % 7)
})
