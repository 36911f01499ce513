import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { isFullTier } from './test/kit/tier.ts'
import quickTier from './test/quick-tier.json' with { type: 'json' }

const REPORTS = process.env.TEST_REPORTS

/** These tests leave nothing behind, so that one process reads the sources for all of them. */
const TOGETHER = [
  'server/api',
  'base/config',
  'cluster/controller',
  'groups/coordinator',
  'base/lib',
  'storage/log',
  'cluster/metadata',
  'cluster/raft',
  'server/shard',
  'storage/shard-storage',
  'base/wire',
]
/** What a test allocates is measured in a process of its own. */
const together = TOGETHER.map((folder) => `test/${folder}/**/!(allocation).test.ts`)

/** A new file is only in the full tier, until it gets its place in this list: see docs/contributing.md. */
const quick = Object.keys(quickTier).map((path) => `test/${path}`)
const ALL = 'test/**/*.test.ts'
const PLAYS = 'test/verify/*.test.ts'

const QUICK = [{ name: 'quick', include: quick, isolate: false, maxWorkers: availableParallelism() + 1 }]
const FULL = [
  { name: 'together', include: together, isolate: false },
  { name: 'alone', include: [ALL], exclude: [...together, PLAYS] },
  // Each play runs several hosts, which would starve the other tests.
  { name: 'plays', include: [PLAYS], maxConcurrency: 3, sequence: { groupOrder: 1 } },
]

export default defineConfig({
  test: {
    pool: 'forks',
    // Many tests wait for disks, sockets and processes: two at a time fill two cores.
    maxWorkers: Math.max(2, availableParallelism() - 1),
    // For a test that hangs. On a busy machine some of the others take a minute.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    // CI counts the tests and their skips in these reports.
    ...(REPORTS && { reporters: ['default', 'json'], outputFile: join(REPORTS, `${process.pid}.json`) }),
    projects: (isFullTier ? FULL : QUICK).map((test) => ({ extends: true, test })),
  },
})
