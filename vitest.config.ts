import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { isFullTier } from './test/kit/tier.ts'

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

/**
 * The quick tier leaves out what starts many nodes or other programs, or waits for real timeouts. A new file is in both
 * tiers.
 */
const SLOW = [
  '{bench,examples,outage,verify}/*',
  '**/allocation',
  'server/broker/{embedded-broker,metadata-guard,runtime-limits,services,stored-stores}',
  'apps/cli/{apply/apply,cluster/try,completion,failover,hot-and-behind,queue-troubles,records/options,records/outages,records/records,secrets,security/commands,share-groups}',
  'multi-node/!(hostile-leader)',
  'apps/console/{cluster,client-certificates,jobs,login,records}',
  'groups/coordinator/memory',
  'docs/{authentication,command,programs,sessions}',
  'apps/engine/{hosts,processes}',
  'full-memory',
  'services/mirror/!(copying|decisions|settings)',
  'base/native/{bench,corrupt-streams,deadlines,decompressed-batches,handshaker,load,names,reactor-threads}',
  'server/net/half-close',
  'apps/node-api/!(engine)',
  'cluster/quota/own-client',
  'services/registry/{cluster,security,tools}',
  'scenarios/!(admin|data-path|real-client|share-groups|transactions|wire-traps)',
  'cluster/security/secured-cluster',
  'groups/share-fetch/{beyond-kafka,moves,rights}',
  'storage/shard-storage/moved-replicas',
  'apps/testing/other-systems',
  'services/tier/{cluster,damage,damaged-restore,drill,one-node,restore}',
].map((name) => `test/${name}.test.ts`)
const ALL = 'test/**/*.test.ts'
const PLAYS = 'test/verify/*.test.ts'

const QUICK = [{ name: 'quick', include: [ALL], exclude: SLOW, isolate: false, maxWorkers: availableParallelism() + 1 }]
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
