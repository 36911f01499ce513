// Are a table's reads and puts linearizable, and would this check notice if they were not? Porcupine judges what client
// processes were told by three nodes, and the same histories are compared with the topic. It needs root and Go.
//
//   npm run verify -- linearizability [--only PART,…] [--seed N] [--seeds 10] [--small] [--keep]
//
//   SEED      four tables and a plain producer contend for eight keys, and the tables for four leases that expire,
//             while nodes are killed, frozen and cut off
//   directed  short histories, in each of which one check of the leader decides
//   CANARY    a copy of the package has that bug of histories/canaries.ts, and Porcupine must find it
//
// Most clients have a wall clock that is an hour ahead or behind.
//
// `--small` runs one seed, and one canary of each check. A seed chooses the faults and the calls, but not how they
// interleave. So a failure keeps its history, with a page that shows it.
import { runParts } from '../../../verify/lib/parts.ts'
import { currentNetwork, inNetwork } from '../../../verify/lib/test-network.ts'
import { type Report, requirePrograms, requireRoot, SEED_OPTION, verify } from '../../../verify/lib/verify.ts'
import { CANARIES, chosenCanaries, plantedBundles } from './histories/canaries.ts'
import { playCanary, playDirected, playFaults } from './histories/plays.ts'
import { installPorcupine } from './histories/porcupine.ts'
import { HOST_COUNT } from './histories/stage.ts'

const options = { only: { type: 'string' }, seeds: { type: 'string' }, seed: SEED_OPTION } as const

await verify('linearizability', options, async ({ small, only, seed, seeds = small ? 1 : 10 }, report) => {
  const network = currentNetwork()
  if (network === null) {
    requireRoot('it creates network namespaces')
    requirePrograms('go')
    // A stale canary fails the script before any history, and the namespaces have no way to Go's modules.
    for (const name of Object.keys(CANARIES)) plantedBundles(name)
    installPorcupine()
    const code = await inNetwork(HOST_COUNT, [...process.argv.slice(1), '--seed', seed])
    return report.check(code === 0, 'tables are linearizable, and every canary is found')
  }

  const parts: Record<string, (report: Report) => Promise<void>> = {}
  for (let each = Number(seed); each < Number(seed) + Number(seeds); each++)
    parts[each] = (own) => playFaults(own, network, each, small ? 150 : 1000)
  const canaries = chosenCanaries(small)
  parts.directed = (own) => playDirected(own, network, [...canaries.values()].flat())
  for (const [name, histories] of canaries)
    parts[name] = (own) => playCanary(own, network, name, histories, Number(seed))
  await runParts(parts, only, report)
})
