import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { beforeAll, expect, test } from 'vitest'
import { buildLoad } from '../../scripts/build-load.mjs'

beforeAll(() => {
  buildLoad()
}, 300_000)

/** Once and briefly: that it still runs, not what it measures. */
test('bench/light-load.mjs', () => {
  const script = fileURLToPath(new URL('../../bench/light-load.mjs', import.meta.url))
  const output = execFileSync(process.execPath, [script, '--small'], { encoding: 'utf8' })
  const rows = output.match(/^\| [^|]+( \| [\d.,]+){4} \|$/gm)
  expect(rows).toHaveLength(11)
})
