import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/shards.ts', async () => {
  const output = await runSmall('shards.ts', '--shards', '1,2')
  expect(output).toMatch(/^\| 2 forced( \| [\d.,]+){5} \| ([\d.]+|unknown) \| [\d.,]+ \|$/m)
  expect(output.match(/^\| bare loop, .* \| [\d.,]+ \|$/gm)).toHaveLength(3)
}, 300_000)

test('bench/cores.ts', async () => {
  const output = await runSmall('cores.ts')
  expect(output).toMatch(/^\| 16( \| [\d.,]+){6} \|$/m)
  expect(output).toMatch(/^\| 2 shards( \| [\d.,]+){4} \|$/m)
}, 300_000)

test('bench/spread.ts', async () => {
  expect((await runSmall('spread.ts', '--shards', '2')).match(/^\| `\w+` \|.* \| 2( \| [\d.]+){2} \|$/gm)).toHaveLength(
    7,
  )
}, 300_000)

test('bench/shard-changes.ts', async () => {
  const output = await runSmall('shard-changes.ts')
  expect(output.match(/^\| (little|much)( \| [\d.,]+){3} \|$/gm)).toHaveLength(2)
  expect(output).toMatch(/^\| 2 shards( \| [\d.]+){2} \|$/m)
}, 300_000)
