import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/scale/idle.ts', async () => {
  expect(await runSmall('scale/idle.ts')).toMatch(/^\| millrace, 3 brokers( \| [\d.,]+){6} \|$/m)
}, 300_000)

test('bench/scale/partitions.ts', async () => {
  const output = await runSmall('scale/partitions.ts')
  expect(output).toMatch(/^\| failover, CPU-s \| [\d.]+ \|$/m)
  expect(output).toMatch(/^\| failover, longest stall of a shard, ms \| [\d.]+ \|$/m)
}, 300_000)
