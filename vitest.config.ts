import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestCase, type TestSpecification } from 'vitest/node'
import { DURATIONS_MS, GATE_FILES, nameOf, QUICK_FILES, TEST_FILES } from './test/tiers/files.ts'
import { isFileLeftOut, LEFT_OUT_HERE } from './test/tiers/left-out.ts'
import { ResultsReporter } from './test/tiers/reporter.ts'

/** Without a tier, vitest runs every test of the files that it is given. See CONTRIBUTING.md. */
const TIER = process.env.TEST_TIER
const REPORTS = process.env.TEST_REPORTS
/** `verify canaries` plants one bug for each run, which ends at its first failure. */
const HAS_CANARY = process.env.CANARY !== undefined

/**
 * Loading the sources takes longer than most tests, so files share their processes. These measure what they allocate,
 * change the process for good, or mock a module that another file may have loaded.
 */
const ALONE = /^(base\/native|base\/compression|bench|systems)\/|\/(allocation|load-reporter|directory-lock)\.test\.ts$/
const isTogether = (path: string) => !ALONE.test(path)

// Node reads these authorities at each start, which takes 0.2 s for a system's bundle. No test needs them.
delete process.env.NODE_EXTRA_CA_CERTS

const pathsOf = (files: readonly string[]) => files.filter((path) => !isFileLeftOut(path)).map((path) => `test/${path}`)
const files = TIER === 'gate' ? GATE_FILES : TEST_FILES
const QUICK = [{ name: 'quick', include: pathsOf(QUICK_FILES), isolate: false }]
const OTHERS = [
  { name: 'alone', include: pathsOf(files.filter((path) => !isTogether(path))) },
  { name: 'together', include: pathsOf(files.filter(isTogether)), isolate: false },
]

function isInTier({ tags }: TestCase): boolean {
  return TIER === undefined || tags.includes('long') === (TIER === 'long')
}

/** The longest files come first, so that all cores are busy to the end. For a canary the shortest do. */
class ByDuration extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const msOf = ({ moduleId }: TestSpecification) => DURATIONS_MS[nameOf(moduleId)] ?? 0
    const order = HAS_CANARY ? -1 : 1
    return specifications.toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || order * (msOf(b) - msOf(a)),
    )
  }
}

export default defineConfig({
  test: {
    pool: 'forks',
    // Many tests wait for disks, sockets and processes, so there are more workers than cores. The quick ones wait less.
    maxWorkers: availableParallelism() + (TIER === 'gate' ? 2 : 1),
    // Node loads what is built faster than vitest does.
    server: { deps: { external: [/\/dist\//] } },
    sequence: { sequencer: ByDuration },
    // For a test that hangs. On a busy machine some of the others take a minute.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    // A poll may start a whole program, so a shorter interval would take a core from what it waits for.
    expect: { poll: { timeout: 60_000, interval: 200 } },
    tags: [{ name: 'long', description: 'It runs in npm run test:long, and not in the gate' }],
    ...(TIER !== undefined && { tagsFilter: [TIER === 'long' ? 'long' : '!long'] }),
    // A runner takes a line for each test as a sign of progress.
    ...(REPORTS && { reporters: ['verbose', new ResultsReporter(REPORTS, isInTier)] }),
    ...(LEFT_OUT_HERE.length > 0 && {
      globalSetup: ['test/tiers/left-out.ts'],
      setupFiles: ['test/tiers/skip-left-out.ts'],
    }),
    ...(HAS_CANARY && {
      setupFiles: ['test/simulation/planting/setup.ts'],
      bail: 1,
      maxWorkers: 1,
      fsModuleCache: true,
    }),
    projects: (TIER === 'quick' ? QUICK : OTHERS).map((test) => ({ extends: true, test })),
  },
})
