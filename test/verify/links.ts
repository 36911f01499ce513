// Does a broken link, a wrong clock or a full disk lose nothing, and is it named? Each node has a network namespace,
// and all timeouts are the defaults. It needs root.
//
//   npm run verify -- links [--only PART,…] [--seed N] [--seeds 20] [--small] [--keep]
//
//   clients      a leader is cut off from the other nodes: the producers of five clients move on to its successor
//   SEED         a seed cuts and heals links under load: an even one among three nodes, and an odd one among five
//   faults-SEED  one node of three has a fault after another, under groups, a queue and transactions
//
// `--small` runs two seeds.

import { PROGRAMS } from './key-order/programs.ts'
import { runParts } from './lib/parts.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { type Report, requireRoot, SEED_OPTION, verify } from './lib/verify.ts'
import { moveClientsOn } from './links/clients.ts'
import { playFaults } from './links/fault-history.ts'
import { playHistory } from './links/history.ts'

const HOSTS = 5
const options = { only: { type: 'string' }, seeds: { type: 'string' }, seed: SEED_OPTION } as const

await verify('links', options, async ({ small, only, seed, seeds = small ? 2 : 20 }, report) => {
  const network = currentNetwork()
  if (network === null) {
    requireRoot('it creates network namespaces')
    // The namespaces reach no registry.
    for (const install of Object.values(PROGRAMS)) await install()
    const code = await inNetwork(HOSTS, [...process.argv.slice(1), '--seed', seed])
    return report.check(code === 0, 'the cluster survives broken links')
  }

  const parts: Record<string, (report: Report) => Promise<void>> = {}
  const healed = (part: (report: Report) => Promise<void>) => (report: Report) => {
    for (let id = 1; id <= HOSTS; id++) network.heal(id)
    return part(report)
  }
  for (let each = Number(seed); each < Number(seed) + Number(seeds); each++) {
    parts[each] = healed((report) => playHistory(report, network, each % 2 === 0 ? 3 : HOSTS, each))
    parts[`faults-${each}`] = healed((report) => playFaults(report, network, each))
  }
  parts.clients = healed((report) => moveClientsOn(report, network))
  await runParts(parts, only, report)
})
