// Do the manual's first programs, with no option set, lose no job and invoice each order once? The worker and the
// invoicing service of docs/node-client.md run through outages, kills, deployments, an unclean election and months of
// a moved clock, in the order that the seed gives.
//
//   --upgrade        the cluster and the programs begin with the last release, and so does an engine's directory
//   --last-release   everything runs on the last release, which shows that the checks can fail
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DAY_MS } from '../../src/base/lib/units.ts'
import { connect } from '../apps/node-api/package.ts'
import { createTopics } from '../kit/admin.ts'
import { startCluster } from '../kit/cluster.ts'
import { seededIntegers } from '../kit/random.ts'
import { SettableClock } from '../kit/settable-clock.ts'
import { retry, until } from '../kit/until.ts'
import { checkEngineUpgrade } from './first-programs/engine.ts'
import { Service } from './first-programs/service.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { ROOT, SEED_OPTION, verify } from './lib/verify.ts'

const OPTIONS = {
  seed: SEED_OPTION,
  upgrade: { type: 'boolean', default: false },
  'last-release': { type: 'boolean', default: false },
} as const

/** These only make the brokers look sooner, and lose a dead node sooner. */
const SETTINGS = {
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 1000,
  'offsets.retention.check.interval.ms': 1000,
  'unclean.leader.election.interval.ms': 1000,
  'broker.session.timeout.ms': 6000,
}
/** A killed member's session takes 45 s, and a job's five attempts take 85 s. */
const PATIENCE_MS = 150_000

await verify('first-programs', OPTIONS, async (flags, report) => {
  const { directory, say, check } = report
  const below = seededIntegers(Number(flags.seed))
  let release = flags.upgrade || flags['last-release'] ? installRelease(LAST_RELEASE.commit) : ROOT
  if (flags.upgrade) await checkEngineUpgrade(release, report)

  const clock = new SettableClock(join(directory, 'clock'))
  let aheadMs = 0
  const cluster = await startCluster(directory, { settings: SETTINGS, launch: () => ({ ...clock.launch, release }) })
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  await cluster.withClient(1, (client) =>
    createTopics(client, [
      {
        name: 'orders',
        assignments: [
          [1, 2],
          [2, 1],
        ],
      },
      { name: 'invoices', assignments: [[3, 1, 2]] },
      { name: 'canary', assignments: [[3]] },
    ]),
  )
  const log = await connect({ bootstrap, onNotice() {} })
  const orders = await log.topic('orders')
  const canary = await log.topic('canary')

  const effects = join(directory, 'effects')
  const outage = join(directory, 'outage')
  writeFileSync(effects, '')
  const environment = { ...clock.launch.environment, EFFECTS: effects, OUTAGE: outage }
  const launch = {
    directory,
    bootstrap,
    release: () => release,
    nodeArguments: clock.launch.nodeArguments,
    environment,
  }
  const services = [
    new Service('worker', 'Work off a queue', launch),
    new Service('invoice', 'Use a transaction', launch),
  ]
  const startServices = () => services.map((each) => each.start())
  const stopServices = (signal?: 'SIGKILL') => Promise.all(services.map((each) => each.stop(signal)))

  const sent: string[] = []
  const recordOf = (value: string) => ({ key: `customer-${below(20)}`, value, timestamp: Date.now() + aheadMs })
  async function order(kind = 'cups', count = 5 + below(20)): Promise<void> {
    for (let i = 0; i < count; i++) {
      const value = `${kind}-${sent.length}`
      await orders.send(recordOf(value))
      sent.push(value)
    }
  }

  const linesOf = (pattern: RegExp) =>
    Array.from(readFileSync(effects, 'utf8').matchAll(pattern), ([, value]) => value!)
  const packed = () => linesOf(/^packed (\S+)/gm)
  /** By topic, the values by their places. Invoices expire after a week, so they are collected all along. */
  const stored = new Map<string, Map<string, string>>()
  async function valuesOf(name: string): Promise<string[]> {
    const values = stored.getOrInsert(name, new Map())
    const topic = (await log.admin.listTopics()).includes(name) ? await log.topic(name) : null
    for (let partition = 0; partition < (topic?.partitions ?? 0); partition++) {
      for await (const batch of topic!.read(partition))
        for (const { offset, value } of batch) values.set(`${partition} ${offset}`, `${value}`)
    }
    return [...values.values()]
  }
  const invoiced = async () => (await valuesOf('invoices')).map((value) => value.replace('please pay for ', ''))
  const unfinished = async () => {
    const ended = new Set([...packed(), ...(await valuesOf('dlq.packers'))])
    return sent.filter((value) => !ended.has(value))
  }
  const uninvoiced = async () => [...new Set(sent).difference(new Set(await invoiced()))]
  /** Faulty orders take their time, which the other events fill. */
  async function settle(what: string, isFinal = false): Promise<void> {
    const open = async () => [
      ...(await unfinished()).filter((each) => isFinal || !each.startsWith('faulty')),
      ...(await uninvoiced()),
    ]
    await until(async () => (await retry(open)).length === 0, PATIENCE_MS).catch(async () => {
      throw new Error(
        `after ${what}, these orders are neither done nor dead letters, or lack an invoice: ${await open()}`,
      )
    })
    say(`${what}: ${sent.length} orders so far`)
  }

  const events: Record<string, () => Promise<unknown>> = {
    async 'an outage of the database'() {
      const failedCount = () => linesOf(/^failed packed (cups\S+)/gm).length
      const before = failedCount()
      writeFileSync(outage, '')
      await order()
      await until(() => failedCount() > before + 3, PATIENCE_MS)
      rmSync(outage)
    },
    async 'an aborted transaction'() {
      const abort = log.transaction('shop', async (tx) => {
        await tx.send(orders, recordOf('aborted'))
        throw new Error('the card is declined')
      })
      await abort.catch((error) => error.message === 'the card is declined' || Promise.reject(error))
    },
    'an order that kills its worker': () => order('fatal', 1),
    async 'a kill of both programs'() {
      await order()
      await order('kettle', 2)
      await stopServices('SIGKILL')
      startServices()
    },
    async 'a deployment'() {
      await stopServices()
      await order()
      startServices()
    },
    async 'a kill of a node'() {
      const id = 1 + below(3)
      await cluster.kill(id)
      await cluster.start(id)
    },
    async 'an unclean election'() {
      await cluster.stop(2)
      await order('only-on-node-1', 30)
      // The election destroys these orders, so they must be done before it.
      const lone = sent.slice(-30)
      const hasAll = (values: string[]) => lone.every((value) => values.includes(value))
      await until(async () => hasAll(packed()) && hasAll(await retry(invoiced)), PATIENCE_MS)
      await cluster.kill(1)
      await cluster.start(2)
      await retry(() => log.admin.setConfig({ topic: 'orders' }, { 'unclean.leader.election.enable': true }))
      await order('after-the-election', 40)
      await log.admin.deleteConfig({ topic: 'orders' }, ['unclean.leader.election.enable'])
      await cluster.start(1)
    },
    async 'a pause of months'() {
      await stopServices()
      await order('waiting')
      const { offset } = await canary.send(recordOf('expires'))
      await invoiced()
      await Promise.all(cluster.ids.map((id) => cluster.stop(id)))
      aheadMs += (40 + below(60)) * DAY_MS
      clock.set(aheadMs)
      await Promise.all(cluster.ids.map((id) => cluster.start(id)))
      await until(async () => (await retry(() => canary.offsets(0))).start > offset, PATIENCE_MS)
      // A group of Kafka's clients would have lost its offsets by the second check after its coordinator's load.
      await retry(() => log.admin.describeGroup('invoicing').catch(() => undefined))
      const second = await canary.send({ ...recordOf('expires'), timestamp: 1 })
      await until(async () => (await canary.offsets(0)).start > second.offset, PATIENCE_MS)
      startServices()
    },
  }

  if (flags.upgrade) {
    startServices()
    // The last release's worker begins at the end.
    await until(async () => {
      const { offsets } = await log.admin.describeGroup('packers').catch(() => ({ offsets: [] }))
      return offsets.filter(({ offset }) => offset === 0).length === 2
    }, PATIENCE_MS)
    await order()
    await settle('the last release')
    await stopServices()
    release = ROOT
    for (const id of cluster.ids) await cluster.stop(id).then(() => cluster.start(id))
  }

  const doneBefore = packed()
  await order('early')
  startServices()
  await order('faulty', 1)
  await settle('the start')
  const repeated = packed()
    .slice(doneBefore.length)
    .filter((value) => doneBefore.includes(value))
  if (flags.upgrade) check(doneBefore.length > 0 && repeated.length === 0, 'no job of the last release runs again')

  const names = [...Object.keys(events), 'a pause of months']
  while (names.length > 0) {
    const [name] = names.splice(below(names.length), 1)
    await events[name!]!()
    await order()
    await settle(name!)
  }
  await settle('the end', true)
  await stopServices()

  const invoices = await invoiced()
  const letters = await valuesOf('dlq.packers')
  check(
    (await unfinished()).length === 0,
    `each of ${sent.length} jobs is done, or is one of ${letters.length} dead letters`,
  )
  check(
    ['faulty', 'fatal'].every((kind) => letters.some((each) => each.startsWith(kind))),
    'the letters have their values',
  )
  check(
    invoices.toSorted().join() === sent.toSorted().join(),
    `each order has one invoice: there are ${invoices.length}`,
  )
  check(!packed().includes('aborted'), 'the aborted order is not packed')
  await log.close()
})
