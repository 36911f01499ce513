import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/shards.ts', async () => {
  const output = await runSmall('shards.ts', '--shards', '1,2')
  expect(output).toMatch(/^\| 2 forced( \| [\d.,]+){5} \| ([\d.]+|unknown) \| [\d.,]+ \|$/m)
  expect(output.match(/^\| bare loop, .* \| [\d.,]+ \|$/gm)).toHaveLength(3)
}, 300_000)
