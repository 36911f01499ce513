import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/durable-appends.ts', async () => {
  const output = await runSmall('durable-appends.ts')
  for (const name of ['engine', 'an fsync each, 100 at once', 'bare loop']) {
    expect(output).toMatch(new RegExp(`^\\| ${name} \\| [\\d.,]+ \\| [\\d.,]+ \\| [\\d.,]+ \\| [\\d.,]+× \\|$`, 'm'))
  }
}, 300_000)
