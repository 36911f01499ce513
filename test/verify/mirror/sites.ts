// Two secured clusters of three nodes, 50 ms apart. Each host is a network namespace with its own name and the same
// ports. The name that applications use leads to one site at a time.
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { NodeProcess } from '../../kit/node-process.ts'
import { retry, until } from '../../kit/until.ts'
import { Host } from '../hosts/host.ts'
import { currentNetwork } from '../lib/test-network.ts'

export const IDS = { east: [1, 2, 3], west: [4, 5, 6] }
/** Each site has a host for its operator. The application's host is beside `west`. */
const DESKS = { east: 7, west: 8 }
export const APPLICATION = 9
export const SERVICE_NAME = 'kafka.example.com'
export const TIMEOUT_MS = 180_000
const CLUSTER_IDS = { east: '5L6g3nShT-eMCtK--X86sw', west: 'MkU3OEVBNTcwNTJENDM2Qg' }
/** Few partitions for the coordinators save time, and so does Kafka's small buffer. */
const SMALL = ['offsets.topic', 'share.coordinator.state.topic'].map((topic) => `${topic}.num.partitions=3`)
const OF_KAFKA = ['log.cleaner.dedupe.buffer.size=4194304', ...['512', '256'].map(scramListener)]
const OF_MILLRACE = ['millrace.schema.registry.listener=0.0.0.0:8081', 'millrace.http.ssl=true']

export type SiteName = keyof typeof IDS

/** The blocks of the manual that connect `west` to `east`. */
export interface Connecting {
  readonly grants: readonly string[]
  readonly settings: readonly string[]
}

export class Sites {
  readonly hosts: Record<number, Host>
  readonly east: Host
  readonly west: Host
  readonly #shared: string

  private constructor(directory: string) {
    this.#shared = mkdirSync(join(directory, 'hosts'), { recursive: true })!
    writeFileSync(join(this.#shared, 'resolv.conf'), 'nameserver 127.0.0.1\n')
    const ids = [...IDS.east, ...IDS.west, DESKS.east, DESKS.west, APPLICATION]
    this.hosts = Object.fromEntries(
      ids.map((id) => [id, new Host(id, this.#shared, currentNetwork()!.launch(id).tracer)]),
    )
    this.east = this.hosts[DESKS.east]!
    this.west = this.hosts[DESKS.west]!
    this.pointClientsAt('east')
  }

  /** Resolves when both clusters run. With `isKafka`, `east` is Apache Kafka. */
  static async open(directory: string, connecting: Connecting, isKafka: boolean): Promise<Sites> {
    const stderrPath = join(directory, 'distance.stderr')
    const distance = new NodeProcess(['python3', join(import.meta.dirname, 'distance.py'), '0.025'], { stderrPath })
    await distance.waitForOutput(/ready/)
    for (const line of ['add west up type bridge', 'set near master hub up', 'set far master west up']) link(line)
    for (const id of [...IDS.west, DESKS.west, APPLICATION]) link(`set port${id} master west`)

    const sites = new Sites(directory)
    for (const name of ['east', 'west'] as const)
      await sites[name].type(
        `millrace tls init ${IDS[name].map((id) => `node-${id},${SERVICE_NAME}`).join(' ')}`,
        ...IDS[name].map((id, i) => `rsync -a secure/node-${i + 1}/ node-${id}:/etc/millrace/`),
      )
    await Promise.all([
      sites.#start('east', 'west', connecting, isKafka),
      sites.#start('west', 'east', connecting, false),
    ])
    return sites
  }

  /** Runs each line at the desk of its profile, and resolves to the output of the last. */
  async type(lines: readonly string[]): Promise<string> {
    let output = ''
    for (const line of lines) output = await (line.endsWith('--profile east') ? this.east : this.west).type(line)
    return output.trim()
  }

  /** The file keeps its inode, so running programs see the change as they would one in DNS. */
  pointClientsAt(site: SiteName): void {
    const { hostOf } = currentNetwork()!
    const lines = [
      '127.0.0.1 localhost',
      ...Object.keys(this.hosts).map((id) => `${hostOf(Number(id))} node-${id}`),
      ...IDS[site].map((id) => `${hostOf(id)} ${SERVICE_NAME}`),
    ]
    writeFileSync(join(this.#shared, 'hosts'), `${lines.join('\n')}\n`)
  }

  /** A firewall rejects the application's connections to this site, and lets those to the other pass. */
  closeToClients(site: SiteName): void {
    currentNetwork()!.heal(APPLICATION)
    currentNetwork()!.reject(APPLICATION, IDS[site])
  }

  setLink(state: 'up' | 'down'): void {
    link(`set far ${state}`)
  }

  async #start(name: SiteName, other: SiteName, { grants, settings }: Connecting, isKafka: boolean): Promise<void> {
    const towards = (site: SiteName, lines: readonly string[]) =>
      lines.map((line) => line.replaceAll('east', site).replace(/(?<=node-)\d/g, (n) => `${IDS[site][Number(n) - 1]}`))

    const file = '/etc/millrace/server.properties'
    const started = IDS[name].map((id, i) => {
      const host = this.hosts[id]!
      const more = isKafka ? OF_KAFKA : [...OF_MILLRACE, ...towards(other, settings)]
      host.write(`config/${other}-ca.pem`, this[other].read('secure/ca.pem'))
      host.write('config/server.properties', [host.read('config/server.properties'), ...SMALL, ...more].join('\n'))
      const format = `format --cluster-id ${CLUSTER_IDS[name]} --config ${file} ${i === 0 ? '--standalone' : '--no-initial-controllers'}`
      return isKafka
        ? host.type(`kafka-storage.sh ${format}`, `kafka-server-start.sh ${file}`)
        : host.type(`millrace ${format}`, `millrace start ${file}`)
    })
    await Promise.all(started)

    const desk = this[name]
    await desk.type(
      `millrace profile add ${name} --from secure/admin.properties`,
      'echo change-me > mirror.password',
      'cp secure/client.properties alice.properties',
    )
    const voters = async () =>
      JSON.parse((await desk.attempt(`millrace status --json --profile ${name}`)).stdout).quorum?.voters
    await until(async () => (await retry(voters, TIMEOUT_MS))?.length === 3, TIMEOUT_MS)
    await desk.type(...towards(name, grants), `millrace user add alice --save-to alice.properties --profile ${name}`)
  }
}

function link(line: string): void {
  execFileSync('ip', ['link', ...line.split(' ')])
}

function scramListener(bits: string): string {
  return `listener.name.clients.scram-sha-${bits}.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;`
}
