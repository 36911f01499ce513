// Prints the failures, the skips and the totals of vitest's JSON reports. A skip that is not expected here counts as a
// failure.
//
//   node .ci/reports.mjs EXIT_CODE_OF_THE_TESTS FOLDER
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'

/** No installation can make these tests run. */
const EXPECTED_SKIPS = [
  { start: 'test/base/native/disk-ring.test.ts: disk ring ', reason: 'the kernel forbids io_uring' },
  {
    start: 'test/base/native/tls.test.ts: with MILLRACE_NATIVE=off a connection moves',
    reason: 'the stand-in moves no TLS connection',
  },
]

const [exitCode, folder] = process.argv.slice(2)
const files = readdirSync(folder).flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).testResults)
const failures = []
let passed = 0
for (const { name, status, message, assertionResults } of files) {
  const path = relative('.', name)
  for (const test of assertionResults) {
    const title = `${path}: ${test.fullName}`
    const expected = EXPECTED_SKIPS.find(({ start }) => title.startsWith(start))
    if (test.status === 'passed') passed++
    else if (test.status === 'failed') failures.push(`FAILED ${title}\n${test.failureMessages[0]?.slice(0, 1000)}`)
    else if (test.status === 'pending') failures.push(`UNFINISHED, as when its process dies: ${title}`)
    else if (expected === undefined) failures.push(`SKIPPED unexpectedly ${title}`)
    else console.log(`skipped ${title} (${expected.reason})`)
  }
  // A file can fail while it loads, or in a hook.
  if (status === 'failed' && !assertionResults.some((test) => test.status === 'failed'))
    failures.push(`FAILED ${path}: ${message}`)
}
if (failures.length === 0 && (exitCode !== '0' || passed === 0))
  failures.push(`FAILED outside of any test, with exit code ${exitCode}`)
console.log([...failures, `${passed} passed, ${failures.length} failed`].join('\n'))
process.exitCode = failures.length === 0 ? 0 : 1
