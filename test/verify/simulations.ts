// Do more simulated histories find what those of the tests do not? It runs each kind of simulation on every core.
//
//   npm run verify -- simulations [--seed N] [--small]
import { run } from '../kit/run.ts'
import { ROOT, SEED_OPTION, typescriptCommand, verify } from './lib/verify.ts'

const KINDS = [
  { flag: '--quorum', seeds: 20_000, smallSeeds: 50 },
  { flag: '--replication', seeds: 20_000, smallSeeds: 50 },
  { flag: '--transactions', seeds: 10_000, smallSeeds: 50 },
  { flag: '--share', seeds: 20_000, smallSeeds: 50 },
  { flag: '--balance', seeds: 5000, smallSeeds: 50 },
  { flag: '--mirror', seeds: 5000, smallSeeds: 50 },
  { flag: '--nodes', seeds: 400, smallSeeds: 2 },
  { flag: '--cluster', seeds: 100, smallSeeds: 2 },
  { flag: '--damage', seeds: 100, smallSeeds: 2 },
  { flag: '--growth', seeds: 100, smallSeeds: 2 },
]

await verify('simulations', { seed: SEED_OPTION }, async ({ small, seed }, { check }) => {
  for (const { flag, seeds, smallSeeds } of KINDS) {
    const flags = [flag, '--seed', seed, '--seeds', `${small ? smallSeeds : seeds}`]
    const command = typescriptCommand('test/simulation/main.ts', ...flags)
    const { code, stdout, stderr } = await run(command, { cwd: ROOT, timeoutSeconds: 3600 })
    check(code === 0, `npm run sim -- ${flags.join(' ')}${code === 0 ? '' : `\n${stdout}${stderr}`}`)
  }
})
