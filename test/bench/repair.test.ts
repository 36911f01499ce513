import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/scale/repair.ts', async () => {
  const output = await runSmall('scale/repair.ts')
  expect(output).toMatch(/^\| \*\*a full disk, the first move\*\* \| [\d.]+ \| [\d.]+ \|/m)
  expect(output).toMatch(/^\| the report of a slow broker, its mark \| [\d.]+ \| [\d.]+ \|/m)
}, 300_000)
