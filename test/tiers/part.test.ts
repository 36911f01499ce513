// A runner takes no part for passed that has failed, hung or skipped its tests.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { runPart, vitestCommand } from './part.ts'

const shell = (name: string, script: string) => ({ name: `self-test/${name}`, command: ['sh', '-c', script] })

test('a script counts as one test, and its first broken claim is shown', async () => {
  expect(await runPart(shell('passing', 'true'))).toMatchObject({ passed: 1, failures: [] })
  expect(await runPart(shell('failing', 'echo "  FAIL a record is lost"; seq 5000; exit 1'))).toMatchObject({
    passed: 0,
    failures: [expect.stringMatching(/^exit 1\n {2}FAIL a record is lost\n.*5000\n$/s)],
  })
})

test('a part may outlast the limit of silence while it prints, and is ended once it stops', async () => {
  const { failures } = await runPart(shell('hanging', 'for i in $(seq 25); do echo $i; sleep 0.2; done; sleep 900'), 4)
  expect(failures).toEqual([expect.stringMatching(/^it has printed nothing for 4 s\n.*\b25\n/s)])
})

test('a skip, a failed hook and a file that does not load each count as a failure', async () => {
  const root = temporaryDirectory('reporter')
  onTestFinished(() => removeDirectory(root))
  const files = {
    'vitest.config.mjs': `import { ResultsReporter } from '${new URL('reporter.ts', import.meta.url).pathname}'
      const reporter = new ResultsReporter(process.env.TEST_REPORTS, ({ name }) => name !== 'of another tier')
      export default { test: { globals: true, reporters: [reporter] } }`,
    'test/skips.test.js': `test('runs', () => {}); test.skip('lacks a program'); test.skip('of another tier')`,
    'test/hook.test.js': `afterAll(() => { throw new Error('no clean stop') }); test('runs', () => {})`,
    'test/broken.test.js': `throw new Error('no cluster')`,
  }
  mkdirSync(join(root, 'test'))
  for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text)

  const { passed, failures } = await runPart({ name: 'self-test/files', command: vitestCommand('--root', root) })
  expect(passed).toBe(2)
  expect(failures.map((failure) => failure.replace(/^\S*\//, '')).sort()).toEqual([
    'broken.test.js: no cluster',
    'hook.test.js: no clean stop',
    'skips.test.js: lacks a program is skipped unexpectedly',
  ])
})

test('a part whose files have run no test fails', async () => {
  const report = JSON.stringify([{ name: 'empty.test.ts', ms: 1, passed: 0, failures: [], skips: [] }])
  const { failures } = await runPart(shell('empty', `echo '${report}' > "$TEST_REPORTS/report.json"`))
  expect(failures).toEqual(['no test has run'])
})
