import { expect, test } from 'vitest'
import { runSmall } from '../../bench/run-small.ts'

test('bench/tables.ts', async () => {
  const output = await runSmall('tables.ts', '--stores', 'millrace')
  expect(output).toMatch(/^\| millrace \| [1-9]\d* \| \d+ \| [\d.]+ \|$/m)
  expect(output).toMatch(/^\| with ids \| [\d.]+ \| [\d.]+ \|$/m)
}, 300_000)
