// The parts of the gate, which `.ci/run` runs after `npm test`.
import { type Part, verifyCommand, vitestCommand } from './part.ts'

export const GATE_TESTS: Part = { name: 'gate/files', command: vitestCommand(), env: { TEST_TIER: 'gate' } }

/**
 * A small form of each promise whose breach would cost a user data, on real processes and with fixed seeds. The
 * failover is multi-node/failover.test.ts. The restless ones see 16 cores, and their shards come and go.
 */
const PROMISES = {
  releases: 'releases --small --only data',
  rolling: 'rolling --small',
  damage: 'damage --rounds 6 --seed 1',
  'exactly-once': 'exactly-once --small --clients apache-kafka --nodes 3 --seed 1 --restless',
  'power-loss': 'power-loss --small --seed 1',
  kill: 'kill --small --seed 1 --restless',
  'share-groups': 'share-groups --small --only order --restless',
  'user-requests': 'user-requests --seeds 4 --seed 1',
  'sync-order': 'sync-order --small',
}

export const GATE_SCRIPTS: readonly Part[] = Object.entries(PROMISES).map(([name, line]) => ({
  name: `gate/${name}`,
  command: verifyCommand(line),
}))
