import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

test('bench/records-check.ts', async () => {
  const output = await runSmall('records-check.ts', '--megabytes', '2')
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
    expect(output).toMatch(new RegExp(`^\\| ${codec} \\| \\d+ % \\|`, 'm'))
  }
}, 300_000)
