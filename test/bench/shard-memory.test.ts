import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/scale/shard-memory.ts', async () => {
  const output = await runSmall('scale/shard-memory.ts')
  expect(output.match(/^\| [\d,]+ \| (at its start|while it runs) \| [\d.]+ \| [\d.]+ \|$/gm)).toHaveLength(2)
}, 300_000)
