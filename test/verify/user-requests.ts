// Can a user stop a node, or leave it something that it cannot read again? Users make every request that they may
// make, from the protocol's schemas, with empty, longest and repeated values. Then the nodes take snapshots and
// restart. They must serve what the administrator has stored, and must have logged no error.
//
//   npm run verify -- user-requests [--seeds N] [--seed N] [--small] [--keep]
//
// A seed decides the requests of each user, and not the order in which those of different users arrive.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { brokerApis } from '../../src/server/api/table.ts'
import { removeDirectory } from '../kit/directories.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { playHistory, type Tally } from './user-requests/history.ts'
import { NOT_PLAYED, ROLES } from './user-requests/roles.ts'

const OPTIONS = { seed: SEED_OPTION, seeds: { type: 'string' } } as const
/** These name a node that does not exist, or need a quorum that can change, or one of Kafka's plugins. */
const ALWAYS_REFUSED = [
  'UnregisterBroker',
  'UnregisterController',
  'AddRaftVoter',
  'RemoveRaftVoter',
  'StreamsGroupTopologyDescriptionUpdate',
]
/** With fewer seeds, an API may fail every time by chance. */
const SEEDS_FOR_COVERAGE = 4

await verify('user-requests', OPTIONS, async ({ small, ...flags }, report) => {
  const played = new Set([...ROLES.flatMap(({ apis }) => apis), ...NOT_PLAYED])
  const missing = [...brokerApis.all.values()].map(({ name }) => name).filter((name) => !played.has(name))
  report.check(missing.length === 0, `every API of a broker is in a role ${missing.join(', ')}`)

  const count = Number(flags.seeds ?? (small ? 40 : 200))
  const tally: Tally = new Map()
  for (let seed = Number(flags.seed); seed < Number(flags.seed) + count; seed++) {
    const directory = join(report.directory, `${seed}`)
    mkdirSync(directory)
    const faults = await playHistory(seed, directory, tally)
    report.check(faults.length === 0, [`seed ${seed}`, ...faults].join('\n         '))
    if (faults.length === 0 && !flags.keep) await removeDirectory(directory)
  }

  const total = (member: 'sent' | 'succeeded') => [...tally.values()].reduce((sum, each) => sum + each[member], 0)
  report.say(`${total('succeeded')} of ${total('sent')} requests have succeeded`)
  if (count < SEEDS_FOR_COVERAGE) return
  const shallow = [...tally].filter(([api, { succeeded }]) => succeeded === 0 && !ALWAYS_REFUSED.includes(api))
  report.check(shallow.length === 0, `every other API has succeeded ${shallow.map(([api]) => api).join(', ')}`)
})
