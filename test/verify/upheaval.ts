// Does a cluster that is moving replicas by itself keep every record through faults and changes? The nodes are real
// processes in three racks, with default settings except for the balancer's waits and rate. A seed draws the history.
//
//   npm run verify -- upheaval [--seed N] [--seeds COUNT] [--small] [--keep]
import { runParts } from './lib/parts.ts'
import { type Report, SEED_OPTION, verify } from './lib/verify.ts'
import { Upheaval } from './upheaval/history.ts'

const options = {
  seed: SEED_OPTION,
  seeds: { type: 'string' },
} as const

await verify('upheaval', options, (flags, report) => {
  const count = Number(flags.seeds ?? (flags.small ? 1 : 10))
  const seeds = Array.from({ length: count }, (_, i) => Number(flags.seed) + i)
  const parts = seeds.map((seed) => [`seed-${seed}`, (each: Report) => new Upheaval(seed, each).run()])
  return runParts(Object.fromEntries(parts), undefined, report)
})
