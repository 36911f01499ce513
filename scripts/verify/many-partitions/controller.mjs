// The controller and its metadata alone: one voter on a real disk, and three brokers that are only spoken of.

import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { ControlPlane } from '../../../dist/broker/control/control-plane.js'
import { SnapshotThread } from '../../../dist/broker/control/snapshot-thread.js'
import { registeredFeatures } from '../../../dist/controller/features.js'
import { realEnv } from '../../../dist/lib/real-env.js'
import { randomUuid } from '../../../dist/model/uuid.js'
import { loadNative } from '../../../dist/native/load.js'
import { heapBytes, ThreadWatch } from '../lib/thread-watch.mjs'

setFlagsFromString('--expose-gc')
globalThis.gc ??= runInNewContext('gc')

const CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'
const BROKERS = [1, 2, 3]
const HOUR_MS = 3_600_000
/** Kafka takes no more in one request. */
const PARTITIONS_A_REQUEST = 10_000
/** Whatever comes after an answer is over by then. */
const SETTLED_MS = 50
const METADATA = '__cluster_metadata-0'

const env = realEnv()
const { crc32c } = loadNative()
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

export async function measureController(directory, { topics, partitions, restarts }, { row, growth }) {
  const count = topics * partitions
  const watch = new ThreadWatch()
  const logDirs = new Map(BROKERS.map((id) => [id, newUuid()]))
  const thread = new SnapshotThread({ error: (_, message) => console.error(message) })
  /** At first none is made but the one that is measured. */
  let snapshotLogBytes = Number.POSITIVE_INFINITY
  let plane = await start()
  for (const id of BROKERS) await comeBack(id)

  const emptyBytes = heapBytes()
  await measure('create, 10,000 partitions a request', () =>
    create('many-', Math.max(1, PARTITIONS_A_REQUEST / partitions)),
  )
  const freshBytes = heapBytes() - emptyBytes
  await measure('create as much in one request', () => create('once-', topics))
  await measure('delete it in one request', () => {
    return plane.submit('delete-topics', { topics: names('once-').map((name) => ({ name, topicId: null })) })
  })

  await measureStart('start from the log')
  await measure('make a snapshot on its thread', snapshot, () => `${(snapshotBytes() / 1e6).toFixed(1)} MB`)
  await measureStart('start from the snapshot')

  snapshotLogBytes = undefined
  await restart()
  await measure('fence the broker of a third', () => submitted('broker-died', identity(1)))
  await measure('unfence it', () => comeBack(1))
  await measure('controlled shutdown', () => shutDown(2))
  await comeBack(2)
  await measure('restart all in turn', async () => {
    for (let i = 0; i < restarts; i++) {
      for (const id of BROKERS) {
        await shutDown(id)
        await comeBack(id)
      }
    }
  })
  const oldBytes = heapBytes() - emptyBytes
  growth(`${(freshBytes / count).toFixed(0)} bytes a partition on the control thread`, freshBytes, oldBytes, restarts)
  await plane.close()
  await thread.close()

  async function start() {
    return ControlPlane.start({
      env,
      logDirectory: directory,
      nodeId: 1,
      directoryId: newUuid(),
      clusterId: CLUSTER_ID,
      crc32c,
      settings,
      snapshotLogBytes,
      makeSnapshot: thread.make,
    })
  }

  async function restart() {
    await plane.close()
    plane = await start()
  }

  async function measure(what, work, more = () => '') {
    heapBytes()
    await sleep(SETTLED_MS)
    watch.takeStandStillMs()
    const startedAt = performance.now()
    await work()
    const ms = performance.now() - startedAt
    await sleep(SETTLED_MS)
    row(what, ms, watch.takeStandStillMs(), more())
  }

  /** What a node does before it takes part holds nobody up. */
  async function measureStart(what) {
    const startedAt = performance.now()
    await restart()
    row(what, performance.now() - startedAt, null)
  }

  async function submitted(type, command) {
    const answer = await plane.submit(type, command)
    if (answer.refusal) throw new Error(`${type}: ${answer.refusal.message}`)
    return answer
  }

  async function create(prefix, atOnce) {
    const all = names(prefix)
    while (all.length > 0) {
      const some = all.splice(0, atOnce).map((name) => ({
        name,
        topicId: newUuid(),
        partitionCount: partitions,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      }))
      const created = await plane.submit('create-topics', { topics: some, validateOnly: false })
      const refused = created.find(({ refusal }) => refusal !== null)
      if (refused !== undefined) throw new Error(refused.refusal.message)
    }
  }

  function names(prefix) {
    return Array.from({ length: topics }, (_, i) => `${prefix}${i}`)
  }

  async function comeBack(brokerId) {
    // Else its last session would have to end first.
    if (plane.image.brokers.get(brokerId) !== undefined) await submitted('broker-died', identity(brokerId))
    await submitted('register-broker', {
      clusterId: CLUSTER_ID,
      brokerId,
      incarnationId: newUuid(),
      endPoints: [],
      features: registeredFeatures.map(({ name, minVersion, maxVersion }) => {
        return { name, minSupportedVersion: minVersion, maxSupportedVersion: maxVersion }
      }),
      rack: null,
      logDirs: [logDirs.get(brokerId)],
      previousBrokerEpoch: plane.image.brokers.get(brokerId)?.epoch ?? -1,
    })
    while ((await beat(brokerId)).isFenced) await beatAll()
  }

  async function shutDown(brokerId) {
    while (!(await beat(brokerId, { wantShutDown: true })).shouldShutDown) await beatAll(brokerId)
  }

  /** All but one tell that they know the newest metadata. */
  async function beatAll(except) {
    for (const { id, fenced } of plane.image.brokers.all()) if (id !== except && !fenced) await beat(id)
  }

  function beat(brokerId, change = {}) {
    return submitted('heartbeat', {
      ...identity(brokerId),
      currentMetadataOffset: plane.image.offset,
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: [],
      cordonedLogDirs: [],
      ...change,
    })
  }

  function identity(brokerId) {
    return { brokerId, brokerEpoch: plane.image.brokers.get(brokerId).epoch }
  }

  async function snapshot() {
    const endOffset = plane.image.offset + 1
    const id = { endOffset, epoch: plane.image.epoch }
    await thread.make({ directory: join(directory, METADATA), id, wallMs: Date.now() })
  }

  function snapshotBytes() {
    const sizes = readdirSync(join(directory, METADATA))
      .filter((name) => name.endsWith('.checkpoint'))
      .map((name) => statSync(join(directory, METADATA, name)).size)
    return Math.max(...sizes)
  }
}
