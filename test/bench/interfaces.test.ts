import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/interfaces.ts', async () => {
  const output = await runSmall('interfaces.ts', '--only', 'lines')
  expect(output.match(/^\| (produce|consume) (small|large) \w+ \|( [\d.,]+ \|){3}$/gm)).toHaveLength(16)
}, 300_000)
