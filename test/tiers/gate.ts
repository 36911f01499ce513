// Runs what the gate has beyond `npm test`: the other test files, and then a small form of each promise.
//
//   npm run test:gate     needs root, .ci/install, and npm run test:peers -- --gate
//
// The summary includes the results that `npm test` has left in the folder `TEST_REPORTS`.
import { exitOnSignals } from '../verify/lib/verify.ts'
import { GATE_SCRIPTS, GATE_TESTS } from './gate-parts.ts'
import { remember } from './history.ts'
import { type Part, runPart } from './part.ts'
import { hasPassed, lineOf, type Result, readResults, summaryOf } from './results.ts'

/** This many keep two cores busy. */
const SCRIPTS_AT_ONCE = 2

// Node reads these authorities at each start, which takes 0.2 s for a system's bundle. The gate downloads nothing.
delete process.env.NODE_EXTRA_CA_CERTS

exitOnSignals()
const earlier = process.env.TEST_REPORTS
const results: Result[] = earlier === undefined ? [] : readResults(earlier)

await play(GATE_TESTS)
const waiting = [...GATE_SCRIPTS]
await Promise.all(
  Array.from({ length: SCRIPTS_AT_ONCE }, async () => {
    while (waiting.length > 0) await play(waiting.shift()!)
  }),
)
remember(results)
console.log(summaryOf(results))
process.exitCode = hasPassed(results) ? 0 : 1

async function play(part: Part): Promise<void> {
  const result = await runPart(part)
  console.log(lineOf(result))
  remember([result])
  results.push(...result.details)
}
