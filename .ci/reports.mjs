// Reads vitest's JSON reports for .ci/run.
//
//   skipping REPORT             prints the files that have a skipped test
//   count STATUS REPORT...      prints the failures and the totals, and exits with 1 if anything failed
import { readFileSync } from 'node:fs'

const [action, ...words] = process.argv.slice(2)
const filesOf = (path) => JSON.parse(readFileSync(path, 'utf8')).testResults
const testsWith = (status, { assertionResults }) => assertionResults.filter((test) => test.status === status)

if (action === 'skipping') {
  for (const file of filesOf(words[0]))
    if (file.assertionResults.some(({ status }) => status !== 'passed' && status !== 'failed')) console.log(file.name)
} else {
  const files = words.slice(1).flatMap(filesOf)
  const failures = files.flatMap((file) => {
    const lines = testsWith('failed', file).map((test) => `${test.fullName}\n${test.failureMessages[0]?.slice(0, 1000)}`)
    // A file that does not even load has no tests to count: it is one failure.
    if (file.status === 'failed' && lines.length === 0) lines.push(file.message)
    return lines.map((line) => `FAILED ${file.name}: ${line}`)
  })
  for (const failure of failures) console.log(failure)
  // A run may also fail outside of its tests.
  const failed = Math.max(failures.length, words[0] === '0' ? 0 : 1)
  // The passes of a file that ran twice count once.
  const latest = [...new Map(files.map((file) => [file.name, file])).values()]
  console.log(`${latest.flatMap((file) => testsWith('passed', file)).length} passed, ${failed} failed`)
  process.exitCode = failed === 0 ? 0 : 1
}
