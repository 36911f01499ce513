// Plays docs/kubernetes.md. Its values are used word for word, and its Helm commands run as `helm template`.
import { randomUUID, X509Certificate } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { Page } from '../../docs/manual.ts'
import { metadataOf, withClient } from '../../kit/admin.ts'
import { run } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'
import { Clients } from './clients.ts'
import { type Kubernetes, type Side, TIMEOUT_MS } from './control-plane.ts'
import { helm, validated } from './helm.ts'

const page = new Page('docs/kubernetes.md')
const IMAGE = page.lines('Install')
const [INSTALL] = page.lines('Install', 1) as [string]
const [UPGRADE] = page.lines('Update') as [string]
const [SPREAD] = page.lines('Scale', 1) as [string]
const MONITORED = page.lines('Monitoring')
const BOOTSTRAP = 'millrace.kafka.svc.cluster.local:9092'
/** Nothing caches names here. The wait is still longer than a restart, so that an update shows it. */
const READY_SECONDS = 8
const QUICK = [`minReadySeconds: ${READY_SECONDS}`]

type Values = readonly string[]

/** Each block of values is a file of its own, since several have the same keys. */
async function release(kubernetes: Kubernetes, line: string, ...blocks: readonly Values[]): Promise<void> {
  const files = [IMAGE, QUICK, ...blocks].map((lines, i) => {
    const path = join(kubernetes.directory, `values-${i}.yaml`)
    writeFileSync(path, lines.join('\n'))
    return path
  })
  const words = line.split(' ').map((word) => (word === 'values.yaml' ? files.join() : word))
  kubernetes.apply(await validated(await helm('template', ...words.slice(2))))
}

export async function single(kubernetes: Kubernetes, report: Report): Promise<void> {
  const values = ['replicas: 1', 'controllers: 1']
  await release(kubernetes, INSTALL, values)
  await kubernetes.untilAvailable()
  const clients = new Clients(kubernetes, { inside: BOOTSTRAP })
  await clients.startProducers()
  await release(kubernetes, UPGRADE, values, ['settings: { num.partitions: 2 }'])
  report.check((await kubernetes.rollOut(() => clients.progress())).length === 1, 'a single pod starts, and is updated')
  await clients.progress()
  await checkRecords(clients, 'inside', report)
}

export async function plain(kubernetes: Kubernetes, report: Report): Promise<void> {
  const { check } = report
  const values = [page.lines('Racks from zones'), page.lines('Access from outside', 1), MONITORED]
  kubernetes.setSecret('millrace-metrics', { token: randomUUID() })
  await release(kubernetes, INSTALL, ...values)
  await checkFirstStart(kubernetes, report)
  const firstIds = clusterIdsOf(kubernetes)
  const clients = new Clients(kubernetes, { inside: BOOTSTRAP, outside: `${kubernetes.machineOf(0)}:30092` })
  await clients.startProducers()
  const { brokers } = await withClient({ host: kubernetes.machineOf(0), port: 30_092 }, (client) =>
    metadataOf(client, []),
  )
  const listed = brokers.map(({ nodeId, host, port, rack }) => `${nodeId} ${host}:${port} ${rack}`).sort()
  const expected = kubernetes.zones.map((zone, id) => `${id} ${kubernetes.machineOf(id)}:${30_093 + id} ${zone}`)
  check(
    `${listed}` === `${expected}`,
    `each pod advertises its node port, and has its zone as its rack: ${listed.join(', ')}`,
  )

  values.push(['settings: { num.partitions: 2 }'])
  await release(kubernetes, UPGRADE, ...values)
  await checkUpdate(kubernetes, clients, report)

  await kubernetes.lose(1)
  await clients.progress()
  const isReady = [...kubernetes.pods.values()].every((pod) => pod.isReady)
  check(isReady, 'a machine fails: the other two pods stay ready, and accept records')
  kubernetes.create(1)
  await checkWhole(kubernetes, clients, report, 'its pod returns with a new address')

  await Promise.all([kubernetes.lose(0, 'lost'), kubernetes.lose(1), kubernetes.lose(2)])
  const { process: first } = kubernetes.create(0)
  await until(() => first.log.includes('the cluster may exist already'), TIMEOUT_MS)
  check(
    `${readdirSync(kubernetes.claimOf(0))}` === 'lost+found',
    'all fail, and pod 0 loses its volume: alone it formats nothing',
  )
  for (const ordinal of [1, 2]) kubernetes.create(ordinal)
  await checkWhole(kubernetes, clients, report, 'when the others return, it joins them')

  await checkScaling(kubernetes, clients, report, values)
  await checkRecords(clients, 'outside', report)
  check(`${clusterIdsOf(kubernetes)}` === `${firstIds}`, `all five volumes have the id of the first start: ${firstIds}`)

  await kubernetes.lose(4)
  kubernetes.zones = []
  const { process: zoneless } = kubernetes.create(4, { mayExit: true })
  check(
    (await zoneless.exited) === 1 && zoneless.log.includes('has no label'),
    'a pod without a zone exits, and says why',
  )
}

export async function secured(kubernetes: Kubernetes, report: Report): Promise<void> {
  const { check } = report
  const authority = createAuthority('test authority', 30)
  const loginOf = (username: string) => ({ username, password: randomUUID(), ca: authority.cert })
  const admin = loginOf('admin')
  const alice = loginOf('alice')
  const issue = (days: number) => {
    const hosts = [
      '*.millrace-nodes.kafka.svc.cluster.local',
      'millrace.kafka.svc.cluster.local',
      '*.kafka.example.com',
    ]
    const { key, cert } = issueCertificate(authority, { subject: 'millrace-node', hosts, days })
    const entries = { 'tls.key': key, 'tls.crt': cert, 'ca.crt': authority.cert, 'tls-combined.pem': key + cert }
    kubernetes.setSecret('millrace-tls', entries)
    return Date.parse(new X509Certificate(cert).validTo) / 1000
  }
  issue(7)
  // `kubectl create secret --from-file` keeps the newline that an editor adds.
  kubernetes.setSecret('millrace-users', { admin: admin.password, alice: `${alice.password}\n` })
  kubernetes.setSecret('millrace-metrics', { token: randomUUID() })
  const values = [page.lines('TLS and users'), page.lines('Access from outside'), MONITORED]
  await release(kubernetes, INSTALL, ...values)
  await checkFirstStart(kubernetes, report)

  const clients = new Clients(kubernetes, { inside: BOOTSTRAP, outside: 'bootstrap.kafka.example.com:9092' }, admin)
  await clients.command('outside', page.lines('TLS and users', 1)[0]!)
  await clients.startProducers(alice)
  const refusalOf = (line: string, login: typeof alice) =>
    clients.command('outside', line, login).catch(({ message }: Error) => message)
  const wrong = await refusalOf('millrace topic list', { ...alice, password: admin.password })
  check(wrong.includes('check the user name and the password'), 'a wrong password is refused')
  check(
    /AUTHORIZATION_FAILED/i.test(await refusalOf('millrace topic delete orders', alice)),
    'a user has only its ACLs',
  )
  const anonymous = ['millrace', 'topic', 'list', '--bootstrap', 'millrace-0.millrace-nodes:9094']
  check((await run(kubernetes.client('inside').command(anonymous))).code !== 0, "the nodes' listener refuses plaintext")

  values.push(['tls: { combinedKey: tls-combined.pem }'])
  await release(kubernetes, UPGRADE, ...values)
  await checkUpdate(kubernetes, clients, report)
  const expiry = issue(20)
  const expiries = () => kubernetes.scrape('millrace_certificate_expiry_timestamp_seconds')
  await until(async () => (await expiries()).every((each) => each === expiry), TIMEOUT_MS)
  await checkWhole(kubernetes, clients, report, 'a renewed secret is in use without a restart')

  await kubernetes.lose(0, 'lost')
  kubernetes.create(0)
  await checkWhole(kubernetes, clients, report, 'pod 0 returns with an empty volume and a new address, and joins')
  await checkScaling(kubernetes, clients, report, values)
  await checkRecords(clients, 'outside', report)
}

function clusterIdsOf(kubernetes: Kubernetes): string[] {
  const idOf = (ordinal: number) =>
    /^cluster\.id=(.+)$/m.exec(readFileSync(join(kubernetes.claimOf(ordinal), 'data/meta.properties'), 'utf8'))![1]!
  return [...new Set(kubernetes.pods.keys().map(idOf))]
}

async function checkFirstStart(kubernetes: Kubernetes, report: Report): Promise<void> {
  await kubernetes.untilAvailable()
  checkFaults(await faultsOf(kubernetes), 'first start: three pods are ready, as the voters of one quorum', report)
}

/**
 * A pod without contact to the active controller reports NaN, and is asked again. A fault that it knows counts at once.
 */
async function faultsOf(kubernetes: Kubernetes): Promise<string[]> {
  const sumOf = async (gauge: string) => (await kubernetes.scrape(gauge)).reduce((sum, each) => sum + (each || 0), 0)
  let counts: number[] = []
  const isKnown = async () => {
    counts = await kubernetes.scrape('millrace_under_replicated_partitions')
    return counts.some((count) => count > 0) || counts.every((count) => count === 0)
  }
  await until(isKnown, TIMEOUT_MS, 'every pod to hear the active controller')
  const voters = await sumOf('millrace_quorum_voter')
  await until(async () => (await sumOf('millrace_controller_active')) === 1, TIMEOUT_MS, 'one active controller')
  const isReplicated = counts.length === kubernetes.pods.size && counts.every((count) => count === 0)
  return [
    ...(isReplicated ? [] : [`under-replicated partitions: ${counts}`]),
    ...(voters === 3 ? [] : [`${voters} voters`]),
  ]
}

function checkFaults(faults: readonly string[], claim: string, { check }: Report): void {
  check(faults.length === 0, [claim, ...faults].join('; '))
}

/** Only the readiness probe decides when the next pod stops. */
async function checkUpdate(kubernetes: Kubernetes, clients: Clients, report: Report): Promise<void> {
  const faults: string[] = []
  const order = await kubernetes.rollOut(async () => {
    const youngestMs = performance.now() - Math.max(...kubernetes.pods.values().map(({ startedMs }) => startedMs))
    if (youngestMs < READY_SECONDS * 1000) faults.push(`a pod stops ${youngestMs} ms after another has started`)
    faults.push(...(await faultsOf(kubernetes)))
  })
  if (`${order}` !== '2,1,0') faults.push(`replaced: ${order}`)
  checkFaults(faults, 'rolling update under load: before each stop, all ISRs and the quorum are full', report)
  await clients.progress()
}

async function checkWhole(kubernetes: Kubernetes, clients: Clients, report: Report, claim: string): Promise<void> {
  await kubernetes.untilAvailable()
  checkFaults(await faultsOf(kubernetes), claim, report)
  await clients.progress()
}

async function checkScaling(kubernetes: Kubernetes, clients: Clients, report: Report, values: readonly Values[]) {
  await release(kubernetes, UPGRADE, ...values, page.lines('Scale'))
  const restarted = await kubernetes.rollOut(async () => undefined)
  report.check(kubernetes.pods.size === 5 && restarted.length === 0, 'three pods become five, and none restarts')
  await clients.command('inside', SPREAD)
  await checkWhole(kubernetes, clients, report, 'the partitions are spread under load')
  const hasPartitions = (ordinal: number) =>
    readdirSync(join(kubernetes.claimOf(ordinal), 'data')).some((name) => name.startsWith('orders-'))
  report.check([3, 4].every(hasPartitions), 'both new pods have replicas')
}

async function checkRecords(clients: Clients, side: Side, { check }: Report): Promise<void> {
  const { acknowledged, anomalies } = await clients.end(side)
  const claim = `a client ${side} reads all ${acknowledged} acknowledged records at their offsets`
  check(acknowledged > 0 && anomalies.length === 0, [claim, ...anomalies].join('\n'))
}
