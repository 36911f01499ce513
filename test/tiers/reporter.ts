// A reporter for vitest, which writes the result of each file. A skip that is not expected counts as a failure, so that
// a missing program cannot take tests out of a tier.
import { relative } from 'node:path'
import type { Reporter, TestCase, TestModule } from 'vitest/node'
import { withSlashes } from '../kit/directories.ts'
import { type Result, writeResults } from './results.ts'

const MESSAGE_CHARACTERS_MAX = 1000

/** No installation can make these tests run. */
const EXPECTED_SKIPS = [
  { file: 'base/native/disk-ring.test.ts', start: 'disk ring ', reason: 'the kernel forbids io_uring' },
  {
    file: 'base/native/tls.test.ts',
    start: 'with MILLRACE_NATIVE=off > a connection moves',
    reason: 'the stand-in moves no TLS connection',
  },
]

export class ResultsReporter implements Reporter {
  readonly #folder: string
  readonly #isInTier: (test: TestCase) => boolean

  constructor(folder: string, isInTier: (test: TestCase) => boolean) {
    this.#folder = folder
    this.#isInTier = isInTier
  }

  onTestRunEnd(files: readonly TestModule[]): void {
    writeResults(
      this.#folder,
      files.map((file) => this.#resultOf(file)),
    )
  }

  #resultOf(file: TestModule): Result {
    const name = withSlashes(relative('test', file.moduleId))
    // A file can fail while it loads, or in a hook.
    const failures = [file, ...file.children.allSuites()].flatMap((suite) => suite.errors().map(messageOf))
    const skips: string[] = []
    let passed = 0
    for (const test of [...file.children.allTests()].filter(this.#isInTier)) {
      const { state, errors } = test.result()
      const expected = EXPECTED_SKIPS.find((skip) => skip.file === name && test.fullName.startsWith(skip.start))
      if (state === 'passed') passed++
      else if (state === 'failed') failures.push(`${test.fullName}\n${messageOf(errors[0]!)}`)
      else if (state === 'pending') failures.push(`${test.fullName} is unfinished, as when its process dies`)
      else if (expected === undefined) failures.push(`${test.fullName} is skipped unexpectedly`)
      else skips.push(`${test.fullName} (${expected.reason})`)
    }
    const { collectDuration, duration } = file.diagnostic()
    return { name, ms: Math.round(collectDuration + duration), passed, failures, skips }
  }
}

function messageOf({ message }: { message: string }): string {
  return message.slice(0, MESSAGE_CHARACTERS_MAX)
}
