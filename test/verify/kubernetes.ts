// Checks the Helm chart without Kubernetes: `helm lint`, Kubernetes' schemas, the messages for invalid values, and then
// the rendered pods themselves, each in a network namespace with its command, variables, mounts and probes. It follows
// docs/kubernetes.md.
//
//   npm run verify -- kubernetes [--small] [--keep] [--part NAME]     needs root, iproute2, nft, micromamba, go and
//     python3
import { killNodes } from '../kit/node-process.ts'
import { chart } from './kubernetes/chart.ts'
import { HOST_COUNT, Kubernetes } from './kubernetes/control-plane.ts'
import { tools } from './kubernetes/helm.ts'
import { plain, secured, single } from './kubernetes/plays.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { requirePrograms, requireRoot, verify } from './lib/verify.ts'

const PLAYS = { single, plain, secured }
const PARTS = ['chart', ...Object.keys(PLAYS)]
const SMALL_PARTS = ['chart', 'single']

const network = currentNetwork()
if (network === null) {
  requireRoot('it creates network namespaces')
  requirePrograms('ip', 'setpriv', 'micromamba', 'go', 'python3')
  // The namespaces reach no registry.
  tools()
  process.exit(await inNetwork(HOST_COUNT, process.argv.slice(1)))
}

await verify('kubernetes', { part: { type: 'string' } }, async ({ small, part }, report) => {
  if (part !== undefined && !PARTS.includes(part)) throw new Error(`the parts are ${PARTS.join(', ')}`)
  for (const name of part === undefined ? (small ? SMALL_PARTS : PARTS) : [part]) {
    report.say(`${name}:`)
    if (name === 'chart') {
      await chart(report)
      continue
    }
    const kubernetes = new Kubernetes(network, `${report.directory}/${name}`)
    await PLAYS[name as keyof typeof PLAYS](kubernetes, report)
    await kubernetes.close()
    await killNodes()
  }
})
