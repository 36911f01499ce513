// Does a cluster route around a slow broker, and balance and heal itself? Its hosts are network namespaces. Only its
// waits are shortened.
//
//   npm run verify -- balance [--only PART,…] [--small] [--keep]     needs root, iproute2, nft and Java
import { busy } from './balance/busy.ts'
import { dead, filling, hot, join, scale } from './balance/moves.ts'
import { behind, frozen, slowDisk } from './balance/slow.ts'
import { runParts } from './lib/parts.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { type Report, requireRoot, verify } from './lib/verify.ts'

if (currentNetwork() === null) {
  requireRoot('it creates network namespaces')
  process.exit(await inNetwork(4, process.argv.slice(1)))
}

await verify('balance', { only: { type: 'string' } }, ({ only, small }, report) => {
  const parts = {
    frozen: (each: Report) => frozen(each, small),
    'slow-disk': slowDisk,
    join: (each: Report) => join(each, false),
    'join-failover': (each: Report) => join(each, true),
    behind,
    busy,
    dead,
    filling,
    hot,
    scale,
  }
  return runParts(parts, only ?? (small ? 'frozen,dead' : undefined), report)
})
