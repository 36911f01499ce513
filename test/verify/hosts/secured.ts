// What the scripts for secured hosts share: their network, Java's clients, and the renewal of docs/security.md.
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { prepareKafka } from '../../kit/kafka.ts'
import { until } from '../../kit/until.ts'
import { Operator } from '../grow/operator.ts'
import { secondsSince } from '../lib/parts.ts'
import { currentNetwork, inNetwork, type TestNetwork } from '../lib/test-network.ts'
import { type Report, requirePrograms, requireRoot } from '../lib/verify.ts'
import type { Host } from './host.ts'
import { Hosts, TIMEOUT_MS } from './hosts.ts'

const HOST_COUNT = 5
/** Nothing listens there, so a name that /etc/hosts lacks fails at once. */
const NAME_SERVER = 254

/** Outside the test network, it runs the script again inside, and exits. */
export async function enterNetwork(): Promise<TestNetwork> {
  const network = currentNetwork()
  if (network !== null) return network
  requireRoot('it creates network namespaces')
  requirePrograms('ip', 'nft', 'java')
  await prepareKafka()
  process.exit(await inNetwork(HOST_COUNT, process.argv.slice(1)))
}

/** The script has its own mounts in the test network, so it and its Java clients can take the hosts' names. */
export function openHosts(network: TestNetwork, report: Report): Hosts {
  const directory = join(report.directory, 'hosts')
  const hosts = new Hosts(network, { ...report, directory }, NAME_SERVER, true)
  execFileSync('mount', ['--bind', join(directory, 'hosts'), '/etc/hosts'])
  return hosts
}

/**
 * Starts Java's producer and consumer group with alice.properties. Resolves to the function that ends and checks them.
 */
export function startAlice({ client, report }: Hosts, port: number): Promise<() => Promise<void>> {
  client.write('workload.properties', `${client.read('alice.properties')}group.id=readers\n`)
  const bootstrap = [1, 2, 3].map((id) => `node-${id}:${port}`).join()
  return new Operator(bootstrap, report).startWorkload('orders', join(client.directory, 'workload.properties'))
}

/** Types the lines, and checks that every listener on these ports comes to show its node's new certificate. */
export async function renew(
  { client, nodes, report }: Hosts,
  lines: readonly string[],
  ports: readonly number[],
): Promise<void> {
  const issued = ({ name }: Host) => new X509Certificate(client.read(`secure/${name}/node.pem`)).serialNumber
  const before = nodes.map(issued)
  await client.type(...lines)
  const startedMs = performance.now()
  for (const host of nodes) {
    for (const port of ports)
      await until(
        async () => (await shownSerial(client, host, port)) === issued(host),
        TIMEOUT_MS,
        `${host.name}:${port} is renewed`,
      )
  }
  const isNew = nodes.every((host) => !before.includes(issued(host)) && host.node.isRunning)
  report.check(isNew, `all listeners show new certificates after ${secondsSince(startedMs)}, without a restart`)
}

async function shownSerial(client: Host, { name: host }: Host, port: number): Promise<string> {
  const admin = client.read('secure/admin.pem')
  const socket = connect({ host, port, ca: client.read('secure/ca.pem'), key: admin, cert: admin })
  await once(socket, 'secureConnect')
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber
}
