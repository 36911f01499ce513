// The simulations of the core, each with its canaries and the gate's files that must notice them. Paths are relative to
// `test/`.
import type { Canary } from '../canary.ts'

type Canaries = Readonly<Record<string, Canary<unknown, unknown>>>

export interface Simulation {
  /** Each export of these modules is a record of canaries. */
  readonly modules: readonly string[]
  /** The file that plays the seeds. */
  readonly seeded: string
  /** These files have scripted histories, which no change of the product moves. They are tried first. */
  readonly scripted: readonly string[]
}

export const SIMULATIONS: Readonly<Record<string, Simulation>> = {
  quorum: {
    modules: ['simulation/quorum/canaries.ts'],
    seeded: 'simulation/quorum/quorum.test.ts',
    scripted: ['simulation/quorum/transcripts.test.ts', 'cluster/raft/quorum.test.ts'],
  },
  'quorum-nodes': {
    modules: ['simulation/quorum-nodes/canaries.ts'],
    seeded: 'simulation/quorum-nodes/nodes.test.ts',
    scripted: ['cluster/raft/snapshot.test.ts'],
  },
  replication: {
    modules: ['simulation/replication/canaries.ts'],
    seeded: 'simulation/replication/replication.test.ts',
    scripted: [
      'cluster/controller/partitions.test.ts',
      'cluster/replication/empty-partitions.test.ts',
      'cluster/replication/failover.test.ts',
      'cluster/replication/follower-fetches.test.ts',
      'cluster/replication/follower.test.ts',
      'cluster/replication/high-watermark.test.ts',
      'cluster/replication/isr-changes.test.ts',
      'cluster/replication/isr-tracker.test.ts',
      'server/shard/fetched-partitions.test.ts',
      'storage/log/partition-log.test.ts',
      'storage/shard-storage/follower-log.test.ts',
      'storage/shard-storage/truncations.test.ts',
    ],
  },
  isr: {
    modules: ['cluster/replication/isr-canaries.ts'],
    seeded: 'cluster/replication/isr-histories.test.ts',
    scripted: [],
  },
  cluster: {
    modules: ['simulation/cluster/canaries.ts'],
    seeded: 'simulation/cluster/cluster.test.ts',
    scripted: [
      'cluster/replication/high-watermark.test.ts',
      'groups/coordinator/offsets.test.ts',
      'server/broker/run-record.test.ts',
      'storage/shard-storage/follower-log.test.ts',
      'storage/shard-storage/replay.test.ts',
    ],
  },
  damage: {
    modules: ['simulation/cluster/damage-canaries.ts'],
    seeded: 'simulation/cluster/damage.test.ts',
    scripted: [
      'cluster/raft/quorum-driver.test.ts',
      'cluster/replication/damage-marks.test.ts',
      'cluster/replication/repair.test.ts',
      'server/shard/damaged-start.test.ts',
    ],
  },
  storage: {
    modules: ['simulation/storage/canaries.ts', 'simulation/storage/disk-canaries.ts'],
    seeded: 'simulation/storage/storage.test.ts',
    scripted: [
      'server/shard/changed-logs.test.ts',
      'server/shard/damaged-start.test.ts',
      'server/shard/direct-writes.test.ts',
      'server/shard/disk-space.test.ts',
      'server/shard/written-once.test.ts',
      'storage/cleaner/segment-swap.test.ts',
      'storage/journal/file-rotation.test.ts',
      'storage/journal/journal.test.ts',
      'storage/log/partition-log.test.ts',
      'storage/log/transactions.test.ts',
      'storage/shard-storage/busy-journal.test.ts',
      'storage/shard-storage/follower-log.test.ts',
      'storage/shard-storage/index-stores.test.ts',
      'storage/shard-storage/log-start-checkpoint.test.ts',
      'storage/shard-storage/page-cache-use.test.ts',
      'storage/shard-storage/replay.test.ts',
      'storage/shard-storage/routes.test.ts',
      'storage/shard-storage/row-changes.test.ts',
      'storage/shard-storage/truncations.test.ts',
      'storage/shard-storage/whereabouts.test.ts',
    ],
  },
  shards: {
    modules: ['simulation/storage/shard-canaries.ts'],
    seeded: 'simulation/storage/shards.test.ts',
    scripted: [],
  },
  transactions: {
    modules: ['simulation/transactions/canaries.ts'],
    seeded: 'simulation/transactions/transactions.test.ts',
    scripted: [
      'groups/coordinator/transactions/failures.test.ts',
      'groups/coordinator/transactions/recorded/recorded.test.ts',
      'groups/coordinator/transactions/transactions.test.ts',
      'server/shard/partition-syncs.test.ts',
      'server/shard/transactional-offsets.test.ts',
      'storage/log/aborted-search.test.ts',
    ],
  },
  groups: {
    modules: ['simulation/groups/canaries.ts'],
    seeded: 'simulation/groups.test.ts',
    scripted: [
      'groups/coordinator/offsets.test.ts',
      'groups/coordinator/removals.test.ts',
      'groups/coordinator/static-members.test.ts',
    ],
  },
  'consumer-groups': {
    modules: ['simulation/consumer-groups/canaries.ts'],
    seeded: 'simulation/consumer-groups.test.ts',
    scripted: [
      'groups/coordinator/consumer/conversions.test.ts',
      'groups/coordinator/consumer/heartbeats.test.ts',
      'groups/coordinator/share-groups.test.ts',
      'groups/coordinator/streams.test.ts',
    ],
  },
  'share-groups': {
    modules: ['simulation/share-groups/canaries.ts'],
    seeded: 'simulation/share-groups/share-groups.test.ts',
    scripted: [
      'groups/coordinator/share-state/machine.test.ts',
      'groups/share/share-partition.test.ts',
      'groups/share/waiting-records.test.ts',
    ],
  },
  balance: {
    modules: ['simulation/balance/canaries.ts'],
    seeded: 'simulation/balance/balance.test.ts',
    scripted: ['cluster/balance/safe-moves.test.ts'],
  },
  client: {
    modules: ['simulation/client/canaries.ts'],
    seeded: 'simulation/client/client.test.ts',
    scripted: [],
  },
}

export async function canariesOf({ modules }: Simulation): Promise<Canaries> {
  const loaded = await Promise.all(modules.map((path) => import(new URL(`../../${path}`, import.meta.url).href)))
  return Object.assign({}, ...loaded.flatMap((exported) => Object.values(exported)))
}
