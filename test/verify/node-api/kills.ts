// Three nodes with two shards each, a producer, and four kinds of readers. Leaders, coordinators and clients are killed
// and paused.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, QUICK_GROUPS, SESSION_MS, upTo, valuesIn } from '../../apps/node-api/package.ts'
import { startCluster } from '../../kit/cluster.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { Random } from '../../kit/random.ts'
import { retry, until } from '../../kit/until.ts'
import { coordinatorOf, leadersBy, recordsOf, untilInSync } from '../lib/cluster-admin.ts'
import { type Report, ROOT } from '../lib/verify.ts'
import { startPostgres } from './postgres.ts'

const PARTITIONS = 6
/** A broker that keeps freezing is marked as slow, and then stays out of the ISRs for up to ten minutes. */
const IN_SYNC_TIMEOUT_MS = 660_000
const ROLES = ['producer', 'consumer', 'worker', 'copier', 'postgres', 'postgres', 'consumer']

export async function kills({ directory, say, check }: Report, isSmall: boolean, seed: number): Promise<void> {
  const random = new Random(seed)
  const database = await startPostgres(directory, 'examples/postgres/tables.sql')
  const settings = {
    ...QUICK_GROUPS,
    'millrace.shards': 2,
    'min.insync.replicas': 2,
    'broker.heartbeat.interval.ms': 500,
    'broker.session.timeout.ms': 2500,
  }
  const cluster = await startCluster(directory, { settings, hostOf: (id) => `127.0.0.${id}` })
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const log = await connect({ bootstrap, onNotice() {} })
  const [, copies] = await Promise.all(
    ['orders', 'copies'].map((name) => log.topic(name, { partitions: PARTITIONS, replicas: 3 })),
  )
  const launch = (role: string) => {
    const program = role === 'postgres' ? 'examples/postgres/sink.mjs' : 'test/verify/node-api/service.mjs'
    const environment = { ...database.env, MILLRACE_BOOTSTRAP: bootstrap }
    return new NodeProcess([process.execPath, join(ROOT, program), role, directory], {
      stderrPath: join(directory, `${role}.stderr`),
      environment,
    })
  }
  const notes = (role: string) => linesOf(readFileSync(join(directory, role), 'utf8'))
  for (const role of ROLES) writeFileSync(join(directory, role), '')
  const clients = ROLES.map(launch)
  await until(() => notes('worker').length > 0, 60_000)

  const rounds = isSmall ? 4 : 20
  say(`seed ${seed}: ${rounds} faults of nodes, ${rounds / 2} of clients`)
  for (const round of upTo(rounds)) {
    await untilInSync(cluster, 1, ['orders', 'copies', '__consumer_offsets'], IN_SYNC_TIMEOUT_MS)
    const group = random.oneOf(ROLES.slice(1))
    const id = random.chance(2)
      ? await retry(() => coordinatorOf(cluster, 1, group))
      : random.oneOf(await leadersBy(cluster, 1, 'orders'))
    const ofNode = random.chance(2) ? freeze(cluster.processOf(id)) : cluster.kill(id).then(() => cluster.start(id))
    const at = (round / 2) % 5
    if (round % 2 === 0 && round >= 10) await freeze(clients[at]!)
    else if (round % 2 === 0) clients[at] = await clients[at]!.kill().then(() => launch(ROLES[at]!))
    await ofNode
    await sleep(500)
  }
  check(
    (await clients[0]!.stop()) === 0 && clients.slice(1).every(({ isRunning }) => isRunning),
    'no client has ended, and no send has failed',
  )

  await untilInSync(cluster, 1, ['orders'], IN_SYNC_TIMEOUT_MS)
  const partitions = [...(await recordsOf(cluster, 1, 'orders'))]
    .sort()
    .map(([, records]) => records.map(([, value]) => value))
  const stored = partitions.flat().sort()
  const acknowledged = notes('producer').map((line) => line.split(' '))
  const isAtItsOffset = acknowledged.every(
    ([partition, offset, value]) => partitions[Number(partition)]![Number(offset)] === value,
  )
  check(
    isAtItsOffset && new Set(stored).size === stored.length && partitions.every(isInOrder),
    `${acknowledged.length} acknowledged sends are stored once and in order`,
  )
  const outcomes = {
    'each record is handled': async () => [...new Set(notes('consumer'))],
    'no job is lost': async () => [...new Set(notes('worker'))],
    'the transactions have copied each record once': async () =>
      (await Promise.all(upTo(PARTITIONS).map((each) => valuesIn(copies!, each)))).flat(),
    'the database has each row once': async () =>
      linesOf(await database.psql('-c', "SELECT encode(value, 'escape') FROM orders")),
  }
  for (const [claim, values] of Object.entries(outcomes)) {
    await until(async () => (await values()).length >= stored.length, 45_000).catch(() => undefined)
    const found = (await values()).sort()
    check(found.join() === stored.join(), `${claim}: ${found.length} of ${stored.length}`)
  }
  await Promise.all([log.close(), ...clients.map((each) => each.kill())])
  await Promise.all([cluster.close(), database.stop()])
}

const linesOf = (text: string) => text.split('\n').slice(0, -1)

async function freeze(each: NodeProcess): Promise<void> {
  await each.suspend()
  await sleep(SESSION_MS + 1000)
  each.signal('SIGCONT')
}

function isInOrder(values: readonly string[]): boolean {
  const last = new Map<number, number>()
  return values.every((value) => {
    const [run, count] = value.split('-').map(Number) as [number, number]
    return count > (last.get(run) ?? -1) && last.set(run, count)
  })
}
