// A broker does its main work under the restrictions of the shipped systemd unit and Helm chart, which are read from
// those files. In production a refused system call only returns an error. Here it fails the test, unless it is listed.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { TestAuthority } from '../kit/certificates.ts'
import { Client } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes, NodeProcess } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { hasProgram, runToEnd } from '../kit/run.ts'
import { propertiesOf } from '../kit/settings.ts'
import { ROOT } from '../verify/lib/verify.ts'
import { type Confinement, refusalsIn } from './confined/confinement.ts'
import { confineAsPod, RUNTIME_PROFILE } from './confined/pod.ts'
import { callsOf, confineAsService } from './confined/service.ts'
import * as work from './confined/work.ts'

const readExample = (path: string) => readFileSync(join(ROOT, 'examples', path), 'utf8')
const UNIT = readExample('systemd/millrace.service')
const STATEFUL_SET = readExample('helm/millrace/templates/statefulset.yaml')
const CAN_CONFINE =
  process.getuid?.() === 0 &&
  hasProgram('systemd-analyze') &&
  existsSync('/usr/include/seccomp.h') &&
  existsSync(RUNTIME_PROFILE)

/** A warning counts only if it names a denial, because a busy machine causes others. */
const COMPLAINTS = /^.*"level":"(error|fatal|warn".*\bE(ACCES|PERM|ROFS|NOSYS|AFNOSUPPORT)\b).*$/gm

/** Every kind of work begins without delay, and requests cross between two shards. */
const SETTINGS = {
  'millrace.shards': 2,
  'millrace.shards.gather.ms': -1,
  'millrace.journal.bytes': 16 << 20,
  'group.initial.rebalance.delay.ms': 0,
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 100,
  'log.cleaner.backoff.ms': 100,
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'share.coordinator.state.topic.num.partitions': 2,
}

describe.skipIf(!CAN_CONFINE)('a confined broker', () => {
  let directory: string
  let authority: TestAuthority

  beforeEach(() => {
    directory = temporaryDirectory('confined')
    authority = new TestAuthority()
  })

  afterEach(async () => {
    await killNodes()
    await removeDirectory(directory)
    await authority.remove()
  })

  test('works under the systemd unit', async () => {
    const service = confineAsService(directory, UNIT)
    expect(await writablePaths(service)).toEqual(['/var/lib/millrace', '/tmp'])
    // With RestrictNamespaces, systemd makes the C library fall back to clone, whose flags a filter can read.
    await expectToWork(service, ['clone3'])
  })

  test('works under the unit when every optional call is refused', async () => {
    // An older systemd lacks some of these names, and `systemd-analyze security` advises against @resources.
    const optional = ['cachestat', '@pkey', '@aio', '@resources'].flatMap(callsOf)
    const service = confineAsService(directory, UNIT)
    service.refuse(optional)
    const refused = await expectToWork(service, ['clone3', ...optional])
    expect(refused).toEqual(expect.arrayContaining(['cachestat', 'io_uring_setup', 'sched_setattr', 'setpriority']))
  })

  test("works under the chart's security context", async () => {
    const pod = confineAsPod(directory, STATEFUL_SET)
    expect(await writablePaths(pod)).toEqual(['/var/lib/millrace'])
    const refused = await expectToWork(pod, ['cachestat', 'io_uring_setup'])
    expect(refused).toContain('io_uring_setup')
  })

  test('is not tested under less than the files impose', () => {
    expect(() => confineAsService(directory, `${UNIT}PrivateUsers=yes\n`)).toThrow('cannot impose PrivateUsers=yes')
    const changed = STATEFUL_SET.replace('RuntimeDefault', 'Localhost')
    expect(() => confineAsPod(directory, changed)).toThrow('cannot impose seccompProfile')
  })

  /** Resolves to the names of the refused calls, which must be among the expected ones. */
  async function expectToWork(confinement: Confinement, expected: readonly string[]): Promise<string[]> {
    const brokers: NodeProcess[] = []
    const ports = await configure(confinement)
    const start = async () => {
      const stderrPath = join(directory, `log-${brokers.length}`)
      const broker = new NodeProcess(confinement.command(confinement.start), { stderrPath })
      brokers.push(broker)
      await broker.waitForOutput(/listening on/)
      return broker
    }
    const logs = () => brokers.map(({ log }) => log).join('')

    try {
      await live(start, ports, confinement.data)
    } finally {
      // A refusal may be the reason why the work has failed, so it is reported in either case.
      const unexpected = refusalsIn(logs()).filter((call) => !expected.includes(call))
      expect.soft(unexpected, `the filter has refused ${unexpected.join(', ')}`).toEqual([])
      expect.soft(logs().match(COMPLAINTS) ?? []).toEqual([])
    }
    return refusalsIn(logs())
  }

  /** Takes a broker through its first start, a kill, a clean stop, and a start with nothing in memory. */
  async function live(start: () => Promise<NodeProcess>, ports: Ports, data: string): Promise<void> {
    const first = await start()
    const client = await Client.connect(ports.plain)
    await work.produceAndFetch(client)
    await work.produceCompressed(client)
    await work.consumeInGroup(client)
    await work.commitTransaction(client)
    await work.workOffQueue(ports.plain)
    await work.compact(client)
    await work.expire(client)
    await work.removeTopic(client, data)
    await work.useTls(ports.tls, authority.issuer.cert)
    await work.useHttp(ports.http)
    await first.kill()

    const recovered = await start()
    await work.fetchOrders(await Client.connect(ports.plain))
    expect(await recovered.stop()).toBe(0)

    const cold = await start()
    await work.evictOrders(data)
    await work.fetchOrders(await Client.connect(ports.plain))
    expect(await cold.stop()).toBe(0)
  }

  /** Installs the sample of the settings, with the test's own at its end. */
  async function configure({ sandbox, settingsPath }: Confinement): Promise<Ports> {
    const [plain, tls, http] = (await freePorts(3)) as [number, number, number]
    const keystore = join(dirname(settingsPath), 'node.pem')
    const { key, cert } = authority.issue('node')
    sandbox.write(keystore, key + cert)
    const settings = propertiesOf({
      ...SETTINGS,
      // The broker must resolve the first name, and find the machine's own for the listener that advertises none.
      listeners: `PLAINTEXT://localhost:${plain},SSL://127.0.0.1:${tls}`,
      'advertised.listeners': `PLAINTEXT://127.0.0.1:${plain},SSL://:${tls}`,
      'millrace.http.listener': `127.0.0.1:${http}`,
      'millrace.http.metrics.public': true,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': keystore,
    })
    sandbox.write(settingsPath, [readExample('server.properties'), ...settings].join('\n'))
    return { plain, tls, http }
  }
})

interface Ports {
  readonly plain: number
  readonly tls: number
  readonly http: number
}

async function writablePaths(confinement: Confinement): Promise<string[]> {
  const script =
    'for path in /var/lib/millrace /tmp /etc /root /usr; do if env test -w $path; then echo $path; fi; done'
  return (await runToEnd(confinement.command(['sh', '-c', script]))).trim().split('\n')
}
