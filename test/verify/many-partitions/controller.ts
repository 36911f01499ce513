// Measures the controller and its metadata alone: one voter on a real disk, and three brokers that exist only as
// commands.
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { randomUuid } from '../../../src/base/model/uuid.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { CLUSTER_ID } from '../../kit/settings.ts'
import { crc32c } from '../lib/records.ts'
import { heapBytes, ThreadWatch } from '../lib/thread-probe.mjs'
import { megabytes } from '../lib/verify.ts'
import type { Table } from './table.ts'

// The measured code is the built one, and so is the program of the snapshot thread.
const fromDist = (path: string) => import(new URL(`../../../dist/${path}.js`, import.meta.url).href)
const { ControlPlane }: typeof import('../../../src/server/broker/control/control-plane.ts') = await fromDist(
  'server/broker/control/control-plane',
)
const { SnapshotThread }: typeof import('../../../src/server/broker/control/snapshot-thread.ts') = await fromDist(
  'server/broker/control/snapshot-thread',
)
const { createLog }: typeof import('../../../src/base/observe/log.ts') = await fromDist('base/observe/log')

setFlagsFromString('--expose-gc')
globalThis.gc ??= runInNewContext('gc')

const BROKERS = [1, 2, 3]
const HOUR_MS = 3_600_000
/** The work that follows a result is over after this time. */
const SETTLE_MS = 50

const env = realEnv()
const newUuid = () => randomUuid((count) => env.random.bytes(count))

const settings = {
  partitionCountDefault: 1,
  replicationFactorDefault: 1,
  deleteTopicEnable: true,
  partitionsPerCommandMax: 200_000,
  cluster: {
    clusterId: CLUSTER_ID,
    nodeId: 1,
    kraftVersion: 1,
    sessionTimeoutMs: HOUR_MS,
    balanceIntervalMs: HOUR_MS,
    uncleanElectionIntervalMs: HOUR_MS,
    inSyncMinDefault: 1,
    isUncleanElectionDefault: false,
  },
}
const features = featureRanges()

export async function measureController(table: Table): Promise<void> {
  const { topics, partitions, restarts } = table.size
  const logDirectory = table.report.directory
  const metadataDirectory = join(logDirectory, '__cluster_metadata-0')
  const watch = new ThreadWatch()
  const logDirs = new Map(BROKERS.map((id) => [id, newUuid()]))
  const thread = new SnapshotThread(createLog({ level: 'error', thread: 'control' }))
  const options = { env, logDirectory, nodeId: 1, directoryId: newUuid(), clusterId: CLUSTER_ID, crc32c, settings }
  const start = (more: { snapshotLogBytes?: number }) =>
    ControlPlane.start({ ...options, ...more, makeSnapshot: thread.make })
  const withoutSnapshots = { snapshotLogBytes: Number.POSITIVE_INFINITY }
  let plane = await start(withoutSnapshots)
  for (const id of BROKERS) await register(id)

  const emptyBytes = heapBytes()
  const bytesPerPartition = () => (heapBytes() - emptyBytes) / (topics * partitions)
  await measure('create, 10,000 partitions a request', async () => {
    for (const names of table.names('many-')) await create(names)
  })
  const fresh = bytesPerPartition()
  const once = table.names('once-').flat()
  await measure('create as many in one request', () => create(once))
  await measure('delete them in one request', () =>
    plane.submit('delete-topics', { topics: once.map((name) => ({ name, topicId: null })) }),
  )

  await measureStart('start from the log')
  await measure('write a snapshot on its thread', () => {
    const id = { endOffset: plane.image.offset + 1, epoch: plane.image.epoch }
    return thread.make({ directory: metadataDirectory, id, wallMs: Date.now() })
  })
  const snapshots = readdirSync(metadataDirectory).filter((name) => name.endsWith('.checkpoint'))
  table.report.say(`it has ${megabytes(statSync(join(metadataDirectory, snapshots.sort().at(-1)!)).size)}`)
  await measureStart('start from the snapshot')

  await plane.close()
  plane = await start({})
  await measure('fence the broker of a third', () => plane.submit('broker-died', identity(1)).then(succeeded))
  await measure('unfence it', () => register(1))
  await measure('controlled shutdown', () => shutDown(2))
  await register(2)
  await measure('rolling restarts', async () => {
    for (let i = 0; i < restarts; i++) for (const id of BROKERS) await shutDown(id).then(() => register(id))
  })
  table.growth('the control thread', fresh, bytesPerPartition())
  await plane.close()
  await thread.close()

  async function measure(step: string, work: () => Promise<unknown>) {
    heapBytes()
    await sleep(SETTLE_MS)
    watch.takeStallMs()
    const startedMs = performance.now()
    await work()
    const ms = performance.now() - startedMs
    await sleep(SETTLE_MS)
    table.row(step, ms, watch.takeStallMs())
  }

  /** A stall before the node takes part delays nobody. */
  async function measureStart(step: string) {
    const startedMs = performance.now()
    await plane.close()
    plane = await start(withoutSnapshots)
    table.row(step, performance.now() - startedMs)
  }

  async function create(names: readonly string[]) {
    const shape = { partitionCount: partitions, replicationFactor: 1, assignments: [], configs: [] }
    const topics = names.map((name) => ({ name, topicId: newUuid(), ...shape }))
    for (const result of await plane.submit('create-topics', { topics, validateOnly: false })) succeeded(result)
  }

  async function register(brokerId: number) {
    const previousBrokerEpoch = plane.image.brokers.get(brokerId)?.epoch ?? -1
    // Otherwise its last session would have to expire first.
    if (previousBrokerEpoch >= 0) succeeded(await plane.submit('broker-died', identity(brokerId)))
    const broker = { brokerId, incarnationId: newUuid(), endPoints: [], rack: null, logDirs: [logDirs.get(brokerId)!] }
    succeeded(
      await plane.submit('register-broker', { ...broker, clusterId: CLUSTER_ID, features, previousBrokerEpoch }),
    )
    while ((await heartbeat(brokerId)).isFenced) await heartbeatOthers(brokerId)
  }

  async function shutDown(brokerId: number) {
    while (!(await heartbeat(brokerId, true)).shouldShutDown) await heartbeatOthers(brokerId)
  }

  /** The other brokers report that they have the latest metadata. */
  async function heartbeatOthers(except: number) {
    for (const { id, fenced } of plane.image.brokers.all()) if (id !== except && !fenced) await heartbeat(id)
  }

  function heartbeat(brokerId: number, wantShutDown = false) {
    const state = { currentMetadataOffset: plane.image.offset, offlineLogDirs: [], cordonedLogDirs: [] }
    return plane
      .submit('heartbeat', { ...identity(brokerId), ...state, wantFence: false, wantShutDown })
      .then(succeeded)
  }

  function identity(brokerId: number) {
    return { brokerId, brokerEpoch: plane.image.brokers.get(brokerId)!.epoch }
  }
}

function succeeded<Result extends { error: { message: string | null } | null }>(result: Result) {
  if (result.error !== null) throw new Error(`${result.error.message}`)
  return result as Extract<Result, { error: null }>
}
