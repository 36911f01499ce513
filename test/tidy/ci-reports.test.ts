// CI is green only if every test ran and passed.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { run } from '../kit/run.ts'

const file = (statuses: string[], status = 'passed', name = 'test/a.test.ts') => ({
  name,
  status,
  assertionResults: statuses.map((each) => ({ status: each, fullName: 'disk ring writes', failureMessages: [] })),
})

test.each([
  ['an expected skip', 0, file(['passed', 'skipped'], 'passed', 'test/base/native/disk-ring.test.ts'), 1, 0],
  ['another skip', 0, file(['passed', 'skipped']), 1, 1],
  ['a failed test', 1, file(['passed', 'failed'], 'failed'), 1, 1],
  ['a failed hook', 0, file(['passed'], 'failed'), 1, 1],
  ['a failure outside of the tests', 1, file(['passed']), 1, 1],
  ['no test', 0, file([]), 0, 1],
])('the totals of a run with %s', async (_, exitCode, result, passed, failed) => {
  const folder = temporaryDirectory('reports')
  writeFileSync(join(folder, 'report.json'), JSON.stringify({ testResults: [result] }))
  const { code, stdout } = await run([process.execPath, '.ci/reports.mjs', `${exitCode}`, folder])
  await removeDirectory(folder)
  expect([code, stdout.split('\n').at(-2)]).toEqual([failed, `${passed} passed, ${failed} failed`])
})
