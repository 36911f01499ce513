// Do more simulated histories find what those of the tests do not? It runs each kind of simulation from seed 1 on.
//
//   npm run verify -- simulations [--small]
import { runToEnd } from '../kit/run.ts'
import { ROOT, typescriptCommand, verify } from './lib/verify.ts'

const KINDS = [
  { name: 'a quorum', seeds: 20_000, smallSeeds: 40, flags: [] },
  { name: 'replicated partitions', seeds: 20_000, smallSeeds: 40, flags: ['--replication'] },
  { name: 'transactions', seeds: 10_000, smallSeeds: 20, flags: ['--transactions'] },
  { name: 'share groups', seeds: 20_000, smallSeeds: 40, flags: ['--share'] },
  { name: 'mirrors', seeds: 5000, smallSeeds: 40, flags: ['--mirror'] },
  { name: 'whole nodes', seeds: 400, smallSeeds: 1, flags: ['--nodes'] },
  { name: 'whole brokers', seeds: 100, smallSeeds: 1, flags: ['--cluster'] },
]

await verify('simulations', {}, async ({ small }, { check }) => {
  for (const { name, seeds, smallSeeds, flags } of KINDS) {
    const count = small ? smallSeeds : seeds
    const command = typescriptCommand('test/simulation/main.ts', ...flags, '--seeds', `${count}`)
    await runToEnd(command, { cwd: ROOT, timeoutSeconds: 3600 })
    check(true, `${name}: ${count} histories without a violation`)
  }
})
