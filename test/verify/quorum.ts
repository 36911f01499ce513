// Does millrace's quorum interoperate with Apache Kafka's (KIP-595)?
//
//   npm run verify -- quorum [--only follow,vote] [--keep]     needs a JDK, and Maven once
//
//   follow   an observer of Kafka's controller has the same log byte for byte, also after it has fetched a snapshot
//   vote     a voter beside two of Kafka's leads when they are killed, and Kafka's tool upgrades that quorum to
//            kraft.version=1
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { realEnv } from '../../src/base/lib/real-env.ts'
import { randomUuid } from '../../src/base/model/uuid.ts'
import { batchBaseOffset, batchBytes } from '../../src/base/wire/record-batch.ts'
import { QuorumDriver } from '../../src/cluster/raft/quorum-driver.ts'
import { connect, describeQuorum } from '../kit/admin.ts'
import { Cluster } from '../kit/cluster.ts'
import { runKafka } from '../kit/kafka.ts'
import { KafkaProcess } from '../kit/kafka-process.ts'
import { CLUSTER_ID, type NodeSettings } from '../kit/settings.ts'
import { waitFor } from './lib/cluster-admin.ts'
import { runParts } from './lib/parts.ts'
import { crc32c } from './lib/records.ts'
import { type Report, verify } from './lib/verify.ts'

const METADATA = '__cluster_metadata-0'
const FEATURE_TOOL = 'org.apache.kafka.tools.FeatureCommand'
const QUORUM_TOOL = 'org.apache.kafka.tools.MetadataQuorumCommand'
const MILLRACE = 3

await verify('quorum', { only: { type: 'string' } }, ({ only }, report) =>
  runParts({ follow, vote }, only, report, true),
)

async function follow({ directory, check, say }: Report) {
  const plan = await planControllers(directory, [1])
  const theirs = plan.dataOf(1)
  // Frequent no-op records soon bring a snapshot.
  const busy = { 'metadata.max.idle.interval.ms': 10 }
  let kafka = await startKafka(plan, 1, busy)
  const first = await startObserver(2)
  await waitFor('200 records', () => first.endOffset > 200)
  await first.close()
  check(first.leaderId === 1, `it has fetched ${first.endOffset} records from Kafka's controller`)
  check(isPartOf(plan.dataOf(2), theirs), 'it has the same log, byte for byte')

  await kafka.stop()
  kafka = await startKafka(plan, 1, { ...busy, 'metadata.log.max.record.bytes.between.snapshots': 5000 })
  const isSnapshot = (name: string) => name.endsWith('.checkpoint') && !name.startsWith('0'.repeat(20))
  await waitFor("a snapshot of Kafka's", () => readdirSync(join(theirs, METADATA)).some(isSnapshot))
  const second = await startObserver(3)
  await waitFor('the fetch of the snapshot', () => second.snapshots === 1)
  const { endOffset } = second
  await waitFor('100 records after the snapshot', () => second.endOffset > endOffset + 100)
  await second.close()
  const { startOffset } = logOf(plan.dataOf(3))
  check(
    startOffset > 0 && isPartOf(plan.dataOf(3), theirs),
    `it loads Kafka's snapshot, and continues at ${startOffset}`,
  )
  const restarted = await startObserver(3)
  await waitFor('more records', () => restarted.endOffset > second.endOffset)
  check(restarted.snapshots === 1, 'it restarts from that snapshot')
  await restarted.close()
  await kafka.kill()

  /** Starts the quorum's driver alone, in this process. */
  async function startObserver(id: number) {
    const env = realEnv()
    const bootstrap = [{ name: 'CONTROLLER', host: '127.0.0.1', port: plan.controllerPortOf(1) }]
    const problems = new Set<string>()
    const close = async () => {
      await driver.close()
      for (const problem of [...problems].slice(0, 5)) say(problem)
    }
    const observer = { endOffset: 0, snapshots: 0, leaderId: -1, close }
    const driver = await QuorumDriver.start({
      env,
      logDirectory: plan.dataOf(id),
      self: { id, directoryId: randomUuid((count) => env.random.bytes(count)) },
      clusterId: CLUSTER_ID,
      crc32c,
      cluster: { staticVoters: null, bootstrap, endpoints: [], isVoter: false },
      onCommitted: ({ offset }) => (observer.endOffset = offset + 1),
      onSnapshot: ({ offset }) => Object.assign(observer, { endOffset: offset + 1, snapshots: observer.snapshots + 1 }),
      onLeader: ({ leaderId }) => (observer.leaderId = leaderId),
      onProblem: (problem) => problems.add(problem),
    })
    return observer
  }
}

async function vote({ directory, check, say }: Report) {
  const plan = await planControllers(directory, [1, 2, MILLRACE])
  const bytesOf = (id: number) => logOf(plan.dataOf(id)).bytes.length
  const launched: { id: number; node: KafkaProcess }[] = []
  const start = async (id: number) => {
    if (launched.some((each) => each.id === id && each.node.isRunning)) return
    launched.push({ id, node: await startKafka(plan, id) })
  }
  const killKafka = () => Promise.all(launched.map(({ node }) => node.kill()))
  await Promise.all([1, 2].map(start))
  // The first leader writes the bootstrap records, and that is to be one of Kafka's.
  await waitFor('the bootstrap records', () => bytesOf(1) > 500 && bytesOf(2) > 500)
  await plan.start(MILLRACE)
  const client = await connect({ port: plan.controllerPortOf(MILLRACE) })
  let quorum = await describeQuorum(client)
  const untilQuorum = (description: string, holds: () => boolean) =>
    waitFor(description, async () => {
      quorum = await describeQuorum(client)
      return holds()
    })
  await untilQuorum('a leader', () => quorum.leaderId > 0)
  // Kafka's controller wins if it has a record that millrace's lacks, so this may take several rounds.
  for (let round = 0; round < 5 && quorum.leaderId !== MILLRACE; round++) {
    const [leader, other] = quorum.leaderId === 1 ? [1, 2] : [2, 1]
    await waitFor('millrace has caught up', () => bytesOf(MILLRACE) >= bytesOf(leader))
    await killKafka()
    await start(other)
    await untilQuorum('another leader', () => quorum.leaderId > 0 && quorum.leaderId !== leader)
    say(`both of Kafka's controllers were killed, and node ${other} is back: node ${quorum.leaderId} leads`)
  }
  check(quorum.leaderId === MILLRACE, "it leads when Kafka's controllers are killed")

  const { highWatermark } = quorum
  // The registration of a starting controller is a new record.
  await Promise.all([1, 2].map(start))
  await untilQuorum('all voters have a new record', () => {
    const ends = new Set(quorum.currentVoters.map(({ logEndOffset }) => logEndOffset))
    return ends.size === 1 && Math.min(...ends) > highWatermark
  })
  quorum = await describeQuorum(client)
  check(quorum.highWatermark > highWatermark, `it commits with them: from ${highWatermark} to ${quorum.highWatermark}`)

  const server = ['--bootstrap-controller', plan.controllerOf(1)]
  const describe = () => runKafka(QUORUM_TOOL, ...server, 'describe', '--status')
  const expected = new RegExp(`^LeaderId: +${MILLRACE}\nLeaderEpoch: +${quorum.leaderEpoch}$`, 'm')
  check(expected.test(await describe()), `kafka-metadata-quorum names it as the leader in epoch ${quorum.leaderEpoch}`)

  // Kafka's controller sends its supported versions to the leader only after it has followed for a fetch timeout.
  await waitFor('the upgrade to kraft.version=1', () =>
    runKafka(FEATURE_TOOL, ...server, 'upgrade', '--feature', 'kraft.version=1').then(
      () => true,
      (error) => (error.message.includes('not all of the voters support it') ? false : Promise.reject(error)),
    ),
  )
  const directories = new Set((await describe()).match(/(?<="directoryId": ")[\w-]{22}/g))
  check(directories.size === 3, `the log then names the voters by directory id: ${[...directories]}`)

  client.close()
  await plan.stop(MILLRACE)
  const areSame = [1, 2].every((id) => isPartOf(plan.dataOf(MILLRACE), plan.dataOf(id)))
  check(areSame, 'all three logs are the same, byte for byte')
  // A controller that registers just before the new leader is active gets NOT_CONTROLLER, and logs that.
  const errors = launched.flatMap(
    ({ node: { output, log } }) => `${output}${log}`.match(/ERROR.*\n(?!.*NotControllerException)/g) ?? [],
  )
  check(errors.length === 0, `Kafka's controllers log no error ${errors[0] ?? ''}`)
  await killKafka()
}

/** Formats the nodes, and starts none. */
async function planControllers(directory: string, ids: readonly number[]): Promise<Cluster> {
  const plan = new Cluster(directory, { ids, rolesOf: () => 'controller', isKafka: (id) => id !== MILLRACE })
  await plan.assignPorts()
  await Promise.all(ids.map((id) => plan.format(id)))
  return plan
}

function startKafka(plan: Cluster, id: number, settings: NodeSettings = {}): Promise<KafkaProcess> {
  return new KafkaProcess({ directory: plan.dataOf(id), settings: { ...plan.settingsOf(id), ...settings } }).ready()
}

/** Returns all segments of the metadata log, concatenated. */
function logOf(directory: string): { startOffset: number; bytes: Buffer } {
  const folder = join(directory, METADATA)
  const names = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => name.endsWith('.log')).sort()
  const bytes = Buffer.concat(names.map((name) => readFileSync(join(folder, name))))
  return { startOffset: Number.parseInt(names[0] ?? '0', 10), bytes }
}

/** Tells whether the log in one directory is a range of the log in the other. */
function isPartOf(partDirectory: string, wholeDirectory: string): boolean {
  const part = logOf(partDirectory)
  const { bytes } = logOf(wholeDirectory)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let at = 0
  while (at < bytes.length && batchBaseOffset(view, at) < part.startOffset) at += batchBytes(view, at)
  return part.bytes.length > 0 && part.bytes.equals(bytes.subarray(at, at + part.bytes.length))
}
