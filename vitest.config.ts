import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'

const REPORTS = process.env.TEST_REPORTS

/** These tests leave nothing behind, so that one process reads the sources for all of them. */
const TOGETHER = [
  'api',
  'config',
  'controller',
  'coordinator',
  'lib',
  'log',
  'metadata',
  'raft',
  'shard',
  'storage',
  'wire',
]
/** What a test allocates is measured in a process of its own. */
const together = TOGETHER.map((folder) => `test/${folder}/**/!(allocation).test.ts`)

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
    projects: [
      { extends: true, test: { name: 'together', include: together, isolate: false } },
      { extends: true, test: { name: 'alone', include: ['test/**/*.test.ts'], exclude: together } },
    ],
  },
})
