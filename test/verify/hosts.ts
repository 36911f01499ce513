// Runs the pages of the manual that need several hosts, word for word. Each host is a network namespace with its own
// name and address, and all use the same ports. The name server never responds, so a name that /etc/hosts lacks takes
// ten seconds to fail.
//
//   npm run verify -- hosts [--small] [--keep] [--part NAME]     needs root, iproute2, nft, kcat, a JDK and a clone
//     with its history
import { createSocket } from 'node:dgram'
import { prepareKafka } from '../kit/kafka.ts'
import { killNodes } from '../kit/node-process.ts'
import { backup, earlierRelease, failures, growth, ranApart, tiering, tryOut } from './hosts/cluster.ts'
import { Hosts } from './hosts/hosts.ts'
import { docker, nat } from './hosts/listeners.ts'
import { migration } from './hosts/migration.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { requirePrograms, requireRoot, verify } from './lib/verify.ts'

const PARTS = { tryOut, ranApart, growth, backup, tiering, migration, docker, nat, failures }
const SMALL_PARTS = ['tryOut', 'backup', 'nat']
const HOST_COUNT = 5
const NAME_SERVER = 254

const network = currentNetwork()
if (network === null) {
  requireRoot('it creates network namespaces')
  requirePrograms('ip', 'nft', 'kcat', 'java')
  // The namespaces reach no registry.
  earlierRelease()
  await prepareKafka()
  process.exit(await inNetwork(HOST_COUNT, process.argv.slice(1)))
}

await verify('hosts', { part: { type: 'string' } }, async ({ small, part }, report) => {
  if (part !== undefined && !(part in PARTS)) throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`)
  createSocket('udp4').bind(53, network.hostOf(NAME_SERVER))
  for (const name of part === undefined ? (small ? SMALL_PARTS : Object.keys(PARTS)) : [part]) {
    const play = PARTS[name as keyof typeof PARTS]
    await play(new Hosts(network, { ...report, directory: `${report.directory}/${name}` }, NAME_SERVER, small))
    await killNodes()
  }
})
