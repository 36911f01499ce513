// Which tier runs a test file. Paths are relative to `test/`.
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import durations from '../durations.json' with { type: 'json' }
import { pathsBelow, withSlashes } from '../kit/directories.ts'
import quickTier from '../quick-tier.json' with { type: 'json' }

export const TEST_FOLDER = fileURLToPath(new URL('..', import.meta.url))

export const TEST_FILES = pathsBelow(TEST_FOLDER)
  .filter((path) => path.endsWith('.test.ts'))
  .sort()

/** Returns the name of a test file in these lists. */
export function nameOf(absolutePath: string): string {
  return withSlashes(relative(TEST_FOLDER, absolutePath))
}

export const QUICK_FILES: readonly string[] = quickTier

/** These play the pages of the manual that need only one host. */
export const MANUAL_FILES = [
  'docs/authentication.test.ts',
  'docs/command.test.ts',
  'docs/programs.test.ts',
  'docs/security.test.ts',
  'docs/sessions.test.ts',
  'examples/vitest.test.ts',
  'multi-node/added-node.test.ts',
  'multi-node/unasked-moves.test.ts',
  'features/tier/drill.test.ts',
]

/**
 * Half an hour has no room for these files. Most start many nodes, and test how a cluster is operated or an optional
 * feature. Some of those of growth, mirrors and tiering guard data, so run their parts after a change there.
 */
export const SLOW_FILES = [
  'apps/cli/apply/apply.test.ts',
  'apps/cli/cluster/try.test.ts',
  'apps/cli/completion.test.ts',
  'apps/cli/failover.test.ts',
  'apps/cli/perf.test.ts',
  'apps/cli/queue-troubles.test.ts',
  'apps/cli/records/outages.test.ts',
  'apps/cli/secrets.test.ts',
  'apps/cli/security/commands.test.ts',
  'apps/cli/share-groups.test.ts',
  'apps/console/cluster.test.ts',
  'apps/console/records.test.ts',
  'apps/engine/hosts.test.ts',
  'apps/node-api/combined.test.ts',
  'apps/node-api/secured.test.ts',
  'apps/testing/cluster.test.ts',
  'base/native/deadlines.test.ts',
  'features/growth/compacted.test.ts',
  'features/growth/operating.test.ts',
  'features/table/bad-days.test.ts',
  'features/table/bench.test.ts',
  'features/table/other-brokers.test.ts',
  'features/together/compacted.test.ts',
  'features/together/copies.test.ts',
  'features/together/tables.test.ts',
  'multi-node/balance-commands.test.ts',
  'multi-node/distant-broker.test.ts',
  'multi-node/idle-replication.test.ts',
  'multi-node/sole-controller.test.ts',
  'multi-node/three-hosts.test.ts',
  'multi-node/unattended.test.ts',
  'outage/outages.test.ts',
  'outage/rejected-nodes.test.ts',
  'server/broker/runtime-limits.test.ts',
  'features/mirror/cluster.test.ts',
  'features/mirror/differences.test.ts',
  'features/mirror/fences.test.ts',
  'features/mirror/groups.test.ts',
  'features/mirror/lifetime.test.ts',
  'features/mirror/producer-ids.test.ts',
  'features/mirror/rights.test.ts',
  'features/mirror/schemas.test.ts',
  'features/mirror/security.test.ts',
  'services/registry/cluster.test.ts',
  'services/registry/takeover.test.ts',
  'services/registry/tools.test.ts',
  'features/tier/cluster.test.ts',
  'features/tier/damaged-restore.test.ts',
  'features/tier/embedded.test.ts',
  'features/tier/state.test.ts',
]

const LEFT_OUT = new Set([...QUICK_FILES, ...MANUAL_FILES, ...SLOW_FILES])

/** Every other file is in the gate, except the benchmarks' own tests. */
export const GATE_FILES = TEST_FILES.filter((path) => !LEFT_OUT.has(path) && !path.startsWith('bench/'))

/** The milliseconds that each file and each part took when it last passed. `npm run test:durations` writes them. */
export const DURATIONS_MS: Readonly<Record<string, number>> = durations.ms
