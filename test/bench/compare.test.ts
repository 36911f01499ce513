import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

/**
 * One row for each kind of load and of server lifetime. The peer is the null broker, since a fresh machine has no
 * Kafka.
 */
test('bench/compare.ts', async () => {
  const rows = [1, 6, 8, 10, 17]
  const output = await runSmall('compare.ts', '--rows', rows.join(), '--peers', 'null', '--pairs', '1')
  for (const row of rows) expect(output).toMatch(new RegExp(`^## ${row}: .* — null broker`, 'm'))
  expect(output).toMatch(/^\| throughput, MB\/s \| [\d.,]+ \| [\d.,]+ \| [\d.,]+ /m)
  expect(output).toMatch(/^\| p99\.9, ms \| [\d.,]+ \| [\d.,]+ \| /m)
  expect(output).toMatch(/^\| first start, s \| [\d.,]+ \| [\d.,]+ \| /m)
  expect(output).not.toContain('failed')
}, 300_000)
