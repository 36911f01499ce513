import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

test('bench/interfaces/starts.ts', async () => {
  const output = await runSmall('interfaces/starts.ts', '--before', ROOT)
  expect(output.match(/^\|[^|]+\|[^|]+\|( [\d.,]+ \|){3}$/gm)).toHaveLength(7)
}, 300_000)
