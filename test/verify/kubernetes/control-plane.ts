// Stands in for Kubernetes: it applies rendered manifests, and creates and updates the pods of their StatefulSet. Every
// new pod has a new address. The script itself runs on the bridge, as the name servers, the services and the probes do.
import assert from 'node:assert/strict'
import type { Socket } from 'node:dgram'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { bearer, send } from '../../kit/http.ts'
import { until } from '../../kit/until.ts'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Manifest } from './helm.ts'
import { serveNames } from './name-server.ts'
import { Pod } from './pod.ts'
import { Sandbox } from './sandbox.ts'
import { addAddress, Services, selects } from './services.ts'
import { claim, type Entries, project } from './volumes.ts'

export const HOST_COUNT = 7
export const TIMEOUT_MS = 120_000

/** These are hosts of the test network, and the last bytes of addresses. Pod N is on host N + 1. */
const CLIENT_HOSTS = { inside: 6, outside: 7 }
const POD_ADDRESSES = Array.from({ length: 60 }, (_, i) => 20 + i)
const FIRST_MACHINE = 240
const NAME_SERVERS = { inside: 254, outside: 253 }

export type Side = keyof typeof CLIENT_HOSTS

/** The plays share the network, and no address is used twice in it. */
const freeAddresses = [...POD_ADDRESSES]

export class Kubernetes {
  readonly directory: string
  readonly pods = new Map<number, Pod>()
  /** Without zones, pods lack the label, as before Kubernetes 1.35. */
  zones: readonly string[] = ['zone-a', 'zone-b', 'zone-c']
  readonly #network: TestNetwork
  readonly #services: Services
  readonly #nameServers: readonly Socket[]
  readonly #secrets = new Map<string, Entries>()
  #manifests: Manifest[] = []

  constructor(network: TestNetwork, directory: string) {
    this.#network = network
    this.directory = directory
    mkdirSync(directory)
    this.#services = new Services(network, () => [...this.pods.values()])
    this.#nameServers = [
      serveNames(network.hostOf(NAME_SERVERS.inside), this.#services.addressesInside),
      serveNames(addAddress(network.hostOf(NAME_SERVERS.outside)), this.#services.addressesOutside),
    ]
    network.cut(CLIENT_HOSTS.outside, POD_ADDRESSES, 'both')
  }

  get #set(): Manifest {
    return this.#ofKind('StatefulSet')[0]
  }

  /** Returns the address of the Kubernetes node of a pod. */
  machineOf(ordinal: number): string {
    return addAddress(this.#network.hostOf(FIRST_MACHINE + ordinal))
  }

  /** A client outside can neither resolve the pods' names nor reach their addresses. */
  client(side: Side): Sandbox {
    const { tracer } = this.#network.launch(CLIENT_HOSTS[side])
    const sandbox = new Sandbox(join(this.directory, side), tracer, side)
    sandbox.write('/etc/resolv.conf', this.#resolvConf(side))
    return sandbox
  }

  /** Running pods see the change. */
  setSecret(name: string, entries: Entries): void {
    this.#secrets.set(name, entries)
    const volumes: Manifest[] = this.#set?.spec.template.spec.volumes ?? []
    for (const volume of volumes) if (volume.secret?.secretName === name) this.#project(volume)
  }

  /** Creates the missing pods. It neither waits for them, nor updates the others. */
  apply(manifests: Manifest[]): void {
    this.#manifests = manifests
    const { podManagementPolicy, updateStrategy, selector, template, replicas } = this.#set.spec
    assert.deepEqual([podManagementPolicy, updateStrategy], ['Parallel', { type: 'RollingUpdate' }])
    for (const { spec } of [this.#set, ...this.#ofKind('PodDisruptionBudget')])
      assert.deepEqual(spec.selector, selector)
    assert(selects(selector.matchLabels, template.metadata.labels))
    for (const service of this.#ofKind('Service')) this.#services.apply(service)
    for (const volume of template.spec.volumes) this.#project(volume)
    for (let ordinal = 0; ordinal < replicas; ordinal++) if (!this.pods.has(ordinal)) this.create(ordinal)
  }

  /**
   * Replaces the outdated pods from the highest ordinal down, each when the last is available. Resolves to their
   * ordinals.
   */
  async rollOut(beforeEach: () => Promise<void>): Promise<number[]> {
    const replaced: number[] = []
    for (let ordinal = this.#set.spec.replicas - 1; ordinal >= 0; ordinal--) {
      const pod = this.pods.get(ordinal)!
      if (!isDeepStrictEqual(pod.options.template, this.#set.spec.template)) {
        await beforeEach()
        assert(await pod.delete(), `${pod.options.name} did not shut down cleanly`)
        // A pod that is alone is always needed, and is stopped without a wait all the same.
        const verdict = `${pod.preStop!.stdout}${pod.preStop!.stderr}`
        assert.match(verdict, this.pods.size === 1 ? /no replica to spare/ : /^node \d can be stopped now\n$/)
        this.create(ordinal)
        replaced.push(ordinal)
      }
      await this.untilAvailable([ordinal])
    }
    return replaced
  }

  create(ordinal: number, { mayExit = false } = {}): Pod {
    const { metadata, spec } = this.#set
    const name = `${metadata.name}-${ordinal}`
    const host = freeAddresses.shift()!
    const zone = this.zones[ordinal % this.zones.length]
    const pod = new Pod({
      name,
      template: spec.template,
      labels: {
        ...spec.template.metadata.labels,
        'statefulset.kubernetes.io/pod-name': name,
        'apps.kubernetes.io/pod-index': `${ordinal}`,
        ...(zone !== undefined && { 'topology.kubernetes.io/zone': zone }),
      },
      directory: join(this.directory, `${name}.${host}`),
      prefix: this.#network.launch(ordinal + 1).tracer,
      address: this.#network.hostOf(host),
      hostAddress: this.machineOf(ordinal),
      domain: `${spec.serviceName}.${metadata.namespace}.svc.cluster.local`,
      resolvConf: this.#resolvConf('inside'),
      folderOf: (volume) =>
        spec.volumeClaimTemplates.some((each: Manifest) => each.metadata.name === volume.name)
          ? claim(this.claimOf(ordinal), spec.template.spec.securityContext.fsGroup)
          : join(this.directory, volume.name),
      secretOf: (secret, key) => this.#secrets.get(secret)![key]!,
    })
    if (!mayExit) pod.process.expectAlive(name)
    this.pods.set(ordinal, pod)
    return pod
  }

  claimOf(ordinal: number): string {
    return join(this.directory, `claim-${ordinal}`)
  }

  /** The pod's machine fails, with or without its volume. The pod stays away until `create`. */
  async lose(ordinal: number, volume: 'kept' | 'lost' = 'kept'): Promise<void> {
    const pod = this.pods.get(ordinal)!
    this.pods.delete(ordinal)
    await pod.vanish()
    if (volume === 'lost') rmSync(this.claimOf(ordinal), { recursive: true })
  }

  untilAvailable(ordinals: readonly number[] = [...this.pods.keys()]): Promise<void> {
    const isAvailable = (ordinal: number) => {
      const { isReady, process, options } = this.pods.get(ordinal)!
      if (!process.isRunning) throw new Error(`${options.name} has exited: ${process.log.slice(-2000)}`)
      return isReady
    }
    return until(() => ordinals.every(isAvailable), TIMEOUT_MS, `the pods ${ordinals.join(', ')} to be available`)
  }

  /** Resolves to the values of a gauge on all targets of the ServiceMonitor. */
  async scrape(gauge: string): Promise<number[]> {
    const [{ spec }] = this.#ofKind('ServiceMonitor')
    const [{ port, path, scheme, tlsConfig, authorization }] = spec.endpoints
    const entryOf = ({ name, key }: Manifest) => this.#secrets.get(name)![key]!
    const request = {
      headers: authorization ? bearer(entryOf(authorization.credentials)) : {},
      ...(scheme === 'https' && { ca: entryOf(tlsConfig.ca.secret), servername: tlsConfig.serverName }),
    }
    const readAll = (service: Manifest) => {
      const { targetPort } = service.spec.ports.find(({ name }: Manifest) => name === port)
      return this.#services.endpointsOf(service).map(async (pod) => {
        const { text } = await send(pod.portOf(targetPort), path, { ...request, host: pod.options.address })
        return Number(new RegExp(`^${gauge}\\b\\S* (\\S+)$`, 'm').exec(text)?.[1])
      })
    }
    const services = this.#ofKind('Service').filter(({ metadata }) =>
      selects(spec.selector.matchLabels, metadata.labels),
    )
    return Promise.all(services.flatMap(readAll))
  }

  async close(): Promise<void> {
    await Promise.all([...this.pods.keys()].map((ordinal) => this.lose(ordinal)))
    this.#services.close()
    await Promise.all(this.#nameServers.map((socket) => socket[Symbol.asyncDispose]()))
  }

  #ofKind(kind: string): Manifest[] {
    return this.#manifests.filter((manifest) => manifest.kind === kind)
  }

  #project({ name, secret, configMap }: Manifest): void {
    const entries = secret
      ? this.#secrets.get(secret.secretName)
      : this.#ofKind('ConfigMap').find(({ metadata }) => metadata.name === configMap.name).data
    project(
      join(this.directory, name),
      entries,
      this.#set.spec.template.spec.securityContext.fsGroup,
      secret?.defaultMode,
    )
  }

  #resolvConf(side: Side): string {
    const server = `nameserver ${this.#network.hostOf(NAME_SERVERS[side])}\n`
    if (side === 'outside') return server
    return `${server}search ${this.#set.metadata.namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n`
  }
}
