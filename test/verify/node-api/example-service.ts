// The example service, bundled, while its database, the registry and all brokers are away in turn, and while it is
// stopped and killed.
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, upTo, valuesIn } from '../../apps/node-api/package.ts'
import { Cluster } from '../../kit/cluster.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { freePort } from '../../kit/ports.ts'
import { Relay } from '../../kit/relay.ts'
import { runToEnd } from '../../kit/run.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'
import { type Report, ROOT } from '../lib/verify.ts'
import { startPostgres } from './postgres.ts'
import { installTarball } from './tarball.ts'

const ORDER_MS = 50
/** A killed member keeps its partitions for a default session of 45 s, and a job's longest backoff is 64 s. */
const CATCH_UP_MS = 120_000

class ClusterWithRegistry extends Cluster {
  readonly #registryPort: number

  constructor(directory: string, registryPort: number) {
    super(directory, { settings: { 'min.insync.replicas': 2, 'default.replication.factor': 3 } })
    this.#registryPort = registryPort
  }

  override settingsOf(id: number): NodeSettings {
    const registry = { 'millrace.schema.registry.listener': `127.0.0.1:${this.#registryPort}` }
    return { ...super.settingsOf(id), ...(id === 1 && registry) }
  }
}

export async function exampleService({ directory, say, check }: Report, isSmall: boolean): Promise<void> {
  const outageMs = isSmall ? 3000 : 30_000
  cpSync(join(ROOT, 'examples/service'), directory, { recursive: true })
  await installTarball(directory)
  await runToEnd(['npm', 'run', 'build'], { cwd: directory })
  const database = await startPostgres(directory, 'examples/service/tables.sql')

  const registryPort = await freePort()
  const registry = `http://127.0.0.1:${registryPort}`
  const cluster = await new ClusterWithRegistry(directory, registryPort).startAll()
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const relay = await Relay.to(registryPort)
  const environment = {
    ...database.env,
    MILLRACE_BOOTSTRAP: bootstrap,
    MILLRACE_REGISTRY: `http://127.0.0.1:${relay.port}`,
  }
  const launch = async () => {
    const stderrPath = join(directory, 'service.stderr')
    const service = new NodeProcess([process.execPath, 'dist/service.cjs'], { cwd: directory, environment, stderrPath })
    await until(() => service.output.includes('ready') || !service.isRunning, CATCH_UP_MS)
    service.expectAlive('the service')
    return service
  }

  const log = await connect({ bootstrap, registry, onNotice() {} })
  /** The service has to ask the registry for each new version. */
  async function ordersOf(version: number) {
    const extras = upTo(version).map((i) => ({ name: `extra${i}`, type: 'int', default: 0 }))
    const fields = [{ name: 'id', type: 'long' }, { name: 'cents', type: 'int' }, ...extras]
    const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', name: 'Order', fields }) })
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    await until(() =>
      fetch(`${registry}/subjects/orders-value/versions`, request).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
    return log.topic<object>('orders', { partitions: 3, schema: { subject: 'orders-value', version: version + 1 } })
  }
  let orders = await ordersOf(0)
  const sends: Promise<unknown>[] = []
  const sending = setInterval(() => {
    const id = sends.length
    sends.push(orders.send({ key: `${id % 50}`, value: { id, cents: 100 } }))
  }, ORDER_MS)

  let service = await launch()
  const rowCount = async (table: string) => Number(await database.psql('-c', `SELECT count(*) FROM ${table}`))
  async function expectCaughtUp(after: string): Promise<void> {
    const count = sends.length
    const beganMs = performance.now()
    const hasAll = async (table: string) => (await rowCount(`${table} WHERE id < ${count}`)) === count
    const isDone = async () => (await hasAll('ledger')) && (await hasAll('shipments'))
    for (; performance.now() - beganMs < CATCH_UP_MS && !(await isDone());) await sleep(500)
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(0)
    check(
      service.isRunning && (await isDone()),
      `${seconds} s after ${after}, all ${count} orders are booked and shipped`,
    )
  }

  say(`each outage lasts ${outageMs / 1000} s`)
  await database.stop()
  await sleep(outageMs)
  await database.start()
  await expectCaughtUp('an outage of the database')

  relay.target = await freePort()
  relay.disconnect()
  orders = await ordersOf(1)
  await sleep(outageMs)
  relay.target = registryPort
  await expectCaughtUp('an outage of the registry')

  await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
  await sleep(outageMs)
  await Promise.all(cluster.ids.map((id) => cluster.start(id)))
  await expectCaughtUp('an outage of all brokers')

  check((await service.stop()) === 0, 'it ends by itself at SIGTERM')
  service = await launch()
  await expectCaughtUp('a restart')
  const shippedCount = sends.length
  const lines = await log.topic('service-log')
  const loggedIds = async () => new Set((await retry(() => valuesIn(lines))).map((line) => JSON.parse(line).id))
  const hasAllLines = async () => loggedIds().then((ids) => upTo(shippedCount).every((id) => ids.has(id)))
  await until(hasAllLines).catch(() => undefined)
  check(await hasAllLines(), `the cluster has the log line of each of ${shippedCount} shipments`)

  await service.kill()
  service = await launch()
  clearInterval(sending)
  await Promise.all(sends)
  await expectCaughtUp('it is ready again after kill -9')

  await service.stop()
  await log.close()
  relay.close()
  await Promise.all([cluster.close(), database.stop()])
}
