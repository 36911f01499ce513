// Plays the rendered services: their names in the cluster's DNS, and TCP relays in place of kube-proxy and load
// balancers.
import { execFileSync } from 'node:child_process'
import { connect, createServer, type Server } from 'node:net'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Manifest } from './helm.ts'
import type { Pod } from './pod.ts'

const FIRST_ADDRESS = 200
const HOST_NAME_ANNOTATION = 'external-dns.alpha.kubernetes.io/hostname'

export function selects(selector: Readonly<Record<string, string>>, labels: Readonly<Record<string, string>>): boolean {
  return Object.entries(selector).every(([name, value]) => labels[name] === value)
}

/** Gives the bridge another address, or leaves it. */
export function addAddress(address: string): string {
  execFileSync('ip', ['address', 'replace', `${address}/24`, 'dev', 'hub'])
  return address
}

export class Services {
  readonly #network: TestNetwork
  readonly #pods: () => readonly Pod[]
  readonly #all = new Map<string, { manifest: Manifest; address: string }>()
  readonly #relays: Server[] = []
  #turn = 0

  constructor(network: TestNetwork, pods: () => readonly Pod[]) {
    this.#network = network
    this.#pods = pods
  }

  /** The plays add services, and change none. */
  apply(manifest: Manifest): void {
    const name = `${manifest.metadata.name}.${manifest.metadata.namespace}.svc.cluster.local`
    if (this.#all.has(name)) return
    const address = addAddress(this.#network.hostOf(FIRST_ADDRESS + this.#all.size))
    this.#all.set(name, { manifest, address })
    if (manifest.spec.clusterIP === 'None') return
    for (const { port, targetPort, nodePort } of manifest.spec.ports) {
      this.#relay(manifest, targetPort).listen(port, address)
      if (nodePort !== undefined) this.#relay(manifest, targetPort).listen(nodePort, '0.0.0.0')
    }
  }

  endpointsOf({ spec }: Manifest): Pod[] {
    const isPublished = (pod: Pod) => spec.publishNotReadyAddresses || pod.isReady
    return this.#pods().filter((pod) => selects(spec.selector, pod.options.labels) && isPublished(pod))
  }

  readonly addressesInside = (name: string): string[] => {
    for (const [domain, { manifest, address }] of this.#all) {
      if (manifest.spec.clusterIP !== 'None') {
        if (name === domain) return [address]
        continue
      }
      const named = this.endpointsOf(manifest)
        .map(({ options }) => options)
        .filter((pod) => name === domain || (pod.domain === domain && name === `${pod.name}.${domain}`))
      if (named.length > 0) return named.map((pod) => pod.address)
    }
    return []
  }

  /** These are the records that ExternalDNS would publish for the load balancers. */
  readonly addressesOutside = (name: string): string[] =>
    [...this.#all.values()]
      .filter(({ manifest }) => manifest.spec.type === 'LoadBalancer')
      .filter(({ manifest }) => manifest.metadata.annotations?.[HOST_NAME_ANNOTATION] === name)
      .map(({ address }) => address)

  close(): void {
    for (const relay of this.#relays) relay.close()
  }

  #relay(service: Manifest, targetPort: string): Server {
    const relay = createServer({ noDelay: true }, (client) => {
      const pods = this.endpointsOf(service)
      const pod = pods[this.#turn++ % pods.length]
      if (pod === undefined) return void client.destroy()
      const server = connect({ port: pod.portOf(targetPort), host: pod.options.address, noDelay: true })
      client.on('error', () => server.destroy()).pipe(server)
      server.on('error', () => client.destroy()).pipe(client)
    })
    this.#relays.push(relay)
    return relay
  }
}
