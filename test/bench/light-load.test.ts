import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/light-load.ts', async () => {
  const output = await runSmall('light-load.ts')
  const rows = output.match(/^\| [^|]+( \| [\d.,]+){4} \|$/gm)
  expect(rows).toHaveLength(11)
}, 300_000)
