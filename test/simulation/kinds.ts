// The simulations that `npm run sim` plays, by the flag that chooses each.

import { GrowingWorld } from '../features/growth/simulation/world.ts'
import { World as WorldOfMirrors } from '../features/mirror/simulation/world.ts'
import { World as WorldOfBalance } from './balance/world.ts'
import { DamagedWorld, World as WorldOfBrokers } from './cluster/world.ts'
import { World as WorldOfQuorum } from './quorum/world.ts'
import { World as WorldOfNodes } from './quorum-nodes/world.ts'
import { World as WorldOfReplicas } from './replication/world.ts'
import { World as WorldOfShares } from './share-groups/world.ts'
import { World as WorldOfTransactions } from './transactions/world.ts'

export interface Kind {
  /** `run` throws a violation, or returns the counts of its events. */
  readonly World: new (
    seed: number,
  ) => { run(): object | Promise<object> }
  /** A history with disks takes about a second, and one without takes milliseconds. */
  readonly hasDisks: boolean
}

export const KINDS = {
  quorum: { World: WorldOfQuorum, hasDisks: false },
  replication: { World: WorldOfReplicas, hasDisks: false },
  transactions: { World: WorldOfTransactions, hasDisks: false },
  share: { World: WorldOfShares, hasDisks: false },
  balance: { World: WorldOfBalance, hasDisks: false },
  mirror: { World: WorldOfMirrors, hasDisks: false },
  nodes: { World: WorldOfNodes, hasDisks: true },
  cluster: { World: WorldOfBrokers, hasDisks: true },
  damage: { World: DamagedWorld, hasDisks: true },
  growth: { World: GrowingWorld, hasDisks: true },
} as const satisfies Record<string, Kind>
