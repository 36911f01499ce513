// On every Mac the temporary directory lies behind a link, so `process.cwd()` differs from what `chdir` was given.
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { run } from '../kit/run.ts'
import quickTier from '../quick-tier.json' with { type: 'json' }

const directory = temporaryDirectory('linked')
afterAll(() => removeDirectory(directory))

test('the tests of `npm test` that change their directory pass behind such a link', async () => {
  const cwd = fileURLToPath(new URL('../..', import.meta.url))
  const files = quickTier
    .map((path) => `test/${path}`)
    .filter((path) => /\bchdir\(/.test(readFileSync(cwd + path, 'utf8')))
  expect(files).not.toEqual([])
  mkdirSync(`${directory}/private`)
  symlinkSync('private', `${directory}/var`)
  // The inner run must not report to the runner of this one.
  const command = ['env', '-u', 'TEST_REPORTS', process.execPath, 'scripts/quick-tests.mjs', 'run', '--no-cache']
  const { code, stdout } = await run([...command, ...files], { cwd, env: { TMPDIR: `${directory}/var` } })
  expect(code, stdout).toBe(0)
})
