// The example in examples/vitest, run as its reader would run it.
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runToEnd } from '../kit/run.ts'

test('a test file with a broker of its own passes', async () => {
  const folder = fileURLToPath(new URL('../../examples/vitest', import.meta.url))
  const vitest = join(dirname(createRequire(import.meta.url).resolve('vitest/package.json')), 'vitest.mjs')
  const stdout = await runToEnd([process.execPath, vitest, 'run', '--reporter=json'], { cwd: folder })
  expect(JSON.parse(stdout)).toMatchObject({ success: true, numPassedTests: 3 })
})
