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

test('row 23 runs beside the bare program', async () => {
  const output = await runSmall('compare.ts', '--rows', '23', '--peers', 'bare', '--variants', 'single,light')
  expect(output).toMatch(/^## 23: .* — bare program/m)
  expect(output).toMatch(/^\| CPU with write-back, µs per request \| [\d.,]+ \| [\d.,]+ \| /m)
  expect(output).toMatch(/^\| p50, ms \| [\d.,]+ \| [\d.,]+ \| /m)
}, 300_000)

test('the rows of compaction and transactions pass their own checks, with millrace on both sides', async () => {
  const output = await runSmall('compare.ts', '--rows', '25,26', '--peers', 'millrace', '--settings', 'default')
  expect(output.match(/^\| CPU with write-back, s \| [\d.,]+ \| [\d.,]+ \| /gm)).toHaveLength(3)
  expect(output.match(/^\| transactions, \/s \| [\d.,]+ \| [\d.,]+ \| /gm)).toHaveLength(2)
}, 300_000)
