// Is our quorum Apache Kafka's? We follow its controller, and have the same log byte for byte, also after its snapshot. We vote beside
// two of its controllers, lead when theirs are killed, and they follow. Then its tool has our log name the voters.
//
//   node scripts/verify/quorum.mjs [--only follow|vote] [--keep]     needs a JDK, and Maven once
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../bench/compare/server.mjs'
import { Client } from '../../dist/client/index.js'
import { realEnv } from '../../dist/lib/real-env.js'
import { randomUuid } from '../../dist/model/uuid.js'
import { loadNative } from '../../dist/native/load.js'
import { QuorumDriver } from '../../dist/raft/quorum-driver.js'
import { describeQuorumApi } from '../../dist/wire/generated/55-describe-quorum.js'
import { batchBaseOffset, batchBytes } from '../../dist/wire/record-batch.js'
import { startBroker } from './lib/broker.mjs'
import { kafkaCommand } from './lib/kafka.mjs'
import { CLUSTER_ID, KafkaControllers, LISTENER } from './lib/kafka-controllers.mjs'
import { runToEnd } from './lib/process.mjs'
import { verify } from './lib/verify.mjs'

const WAIT_MS_MAX = 60_000
const METADATA = '__cluster_metadata-0'
const FEATURE_TOOL = 'org.apache.kafka.tools.FeatureCommand'
const CLI = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const endpoint = (port) => ({ name: LISTENER, host: '127.0.0.1', port })

async function until(isSo) {
  const deadlineMs = performance.now() + WAIT_MS_MAX
  while (!(await isSo())) {
    if (performance.now() > deadlineMs) throw new Error(`not so after ${WAIT_MS_MAX} ms: ${isSo}`)
    await sleep(20)
  }
}

/** The quorum alone, which votes for nobody. */
async function startObserver(id, directory, voters) {
  const node = { directory, endOffset: 0, snapshots: 0, leader: null, problems: new Set() }
  const env = realEnv()
  node.driver = await QuorumDriver.start({
    env,
    logDirectory: directory,
    self: { id, directoryId: randomUuid((count) => env.random.bytes(count)) },
    clusterId: CLUSTER_ID,
    crc32c: loadNative().crc32c,
    cluster: { staticVoters: null, bootstrap: voters.map(({ port }) => endpoint(port)), endpoints: [], isVoter: false },
    onCommitted({ offset }) {
      node.endOffset = offset + 1
    },
    onSnapshot({ offset }) {
      node.endOffset = offset + 1
      node.snapshots++
    },
    onLeader(leader) {
      node.leader = leader
    },
    onProblem: (what) => node.problems.add(what),
  })
  return node
}

/** A controller of ours, in a process of its own. */
async function startController(id, directory, voters) {
  const { port } = voters.find((voter) => voter.id === id)
  const settings = {
    'node.id': id,
    'process.roles': 'controller',
    'controller.quorum.voters': voters.map((voter) => `${voter.id}@127.0.0.1:${voter.port}`).join(','),
    'controller.listener.names': LISTENER,
    listeners: `${LISTENER}://127.0.0.1:${port}`,
    'log.dirs': directory,
  }
  const file = `${directory}.properties`
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync(file, lines.join(''))
  await runToEnd([process.execPath, CLI, 'format', '-t', CLUSTER_ID, '-c', file])
  return startBroker({ directory, shards: null, settings })
}

/** The quorum as the node sees it. */
async function quorumOf(client) {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  return (await client.request(describeQuorumApi, { topics })).topics[0].partitions[0]
}

/** A dry run of the upgrade tells whether all voters support the new version. A refusal for another reason throws. */
async function doAllVotersSupport(upgrade) {
  try {
    await runToEnd(kafkaCommand(FEATURE_TOOL, [...upgrade, '--dry-run']))
    return true
  } catch (error) {
    if (error.message.includes('not all of the voters support it')) return false
    throw error
  }
}

/** All segments one after the other, and the offset that they begin with. */
function logOf(directory) {
  const folder = join(directory, METADATA)
  const names = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => name.endsWith('.log')).sort()
  return {
    startOffset: Number.parseInt(names[0], 10),
    bytes: Buffer.concat(names.map((name) => readFileSync(join(folder, name)))),
  }
}

/** Ours is a part of theirs: from where ours begins to where it ends. */
function isSameLog(ours, theirs) {
  const view = new DataView(theirs.bytes.buffer, theirs.bytes.byteOffset, theirs.bytes.length)
  let at = 0
  while (at < theirs.bytes.length && batchBaseOffset(view, at) < ours.startOffset) at += batchBytes(view, at)
  return ours.bytes.length > 0 && ours.bytes.equals(theirs.bytes.subarray(at, at + ours.bytes.length))
}

await verify('quorum', { only: { type: 'string' } }, async ({ only }, report) => {
  const { directory } = report
  if (only !== 'vote') await follow(join(directory, 'follow'), report)
  if (only !== 'follow') await vote(join(directory, 'vote'), report)
})

async function follow(directory, { check, say }) {
  const [port] = await freePorts(1)
  const voters = [{ id: 1, port }]
  const kafka = new KafkaControllers(directory, voters)
  // Many records that say nothing, so that there is a snapshot soon.
  const busy = { 'metadata.max.idle.interval.ms': 10 }
  try {
    await kafka.start(1, busy)
    const first = await startObserver(2, join(directory, 'first'), voters)
    await until(() => first.endOffset > 200)
    await first.driver.close()
    check(first.leader.leaderId === 1, `follows Kafka's controller: ${first.endOffset} records`)
    check(isSameLog(logOf(first.directory), logOf(kafka.dataOf(1))), 'has the same log, byte for byte')

    await kafka.stop(1, 'SIGTERM')
    await kafka.start(1, { ...busy, 'metadata.log.max.record.bytes.between.snapshots': 5000 })
    const isCheckpoint = (name) => name.endsWith('.checkpoint') && !name.startsWith('0'.repeat(20))
    await until(() => readdirSync(join(kafka.dataOf(1), METADATA)).some(isCheckpoint))
    const second = await startObserver(3, join(directory, 'second'), voters)
    await until(() => second.snapshots === 1)
    const { endOffset } = second
    await until(() => second.endOffset > endOffset + 100)
    await second.driver.close()
    const log = logOf(second.directory)
    check(
      log.startOffset > 0 && isSameLog(log, logOf(kafka.dataOf(1))),
      `takes its snapshot, and goes on at ${log.startOffset}`,
    )
    const again = await startObserver(3, second.directory, voters)
    await until(() => again.endOffset > second.endOffset)
    check(again.snapshots === 1, 'goes on from it after a restart')
    await again.driver.close()
    for (const problem of [...first.problems, ...second.problems].slice(0, 5)) say(problem)
  } finally {
    await kafka.stopAll()
  }
}

async function vote(directory, { check, say }) {
  const ports = await freePorts(3)
  const voters = ports.map((port, i) => ({ id: i + 1, port }))
  const id = 3
  const kafka = new KafkaControllers(directory, voters)
  const data = join(directory, 'ours')
  try {
    await Promise.all([1, 2].map((id) => kafka.start(id)))
    // The first leader gives the cluster its first records: that shall be Kafka's.
    await until(() => [1, 2].every((id) => logOf(kafka.dataOf(id)).bytes.length > 500))
    const node = await startController(id, data, voters)
    const client = await Client.connect({ host: '127.0.0.1', port: ports[id - 1] })
    await until(async () => (await quorumOf(client)).leaderId > 0)
    let { leaderId } = await quorumOf(client)
    // Theirs may have a record that ours has not. Then it is their turn once more.
    for (let round = 0; round < 5 && leaderId !== id; round++) {
      const [killed, other] = leaderId === 1 ? [1, 2] : [2, 1]
      await until(() => logOf(data).bytes.length >= logOf(kafka.dataOf(killed)).bytes.length)
      await kafka.stop(killed)
      await kafka.stop(other)
      await kafka.start(other)
      await until(async () => {
        leaderId = (await quorumOf(client)).leaderId
        return leaderId > 0 && leaderId !== killed
      })
      say(`both controllers were killed, and ${other} came back: ${leaderId} leads`)
      if (leaderId !== id) await kafka.start(killed)
    }
    check(leaderId === id, 'leads when theirs are killed')

    const { highWatermark } = await quorumOf(client)
    // A controller that starts registers: that is a record.
    for (const id of [1, 2]) if (!kafka.isRunning(id)) await kafka.start(id)
    await until(async () => {
      const { currentVoters } = await quorumOf(client)
      const [{ logEndOffset: end }] = currentVoters
      return end > highWatermark && currentVoters.every(({ logEndOffset }) => logEndOffset === end)
    })
    const { leaderEpoch, highWatermark: later } = await quorumOf(client)
    check(later > highWatermark, `commits with them: ${highWatermark} to ${later}`)

    const tool = ['--bootstrap-controller', `127.0.0.1:${ports[0]}`, 'describe', '--status']
    const status = await runToEnd(kafkaCommand('org.apache.kafka.tools.MetadataQuorumCommand', tool))
    const shown = (name) => new RegExp(`^${name}: +(.*)$`, 'm').exec(status)?.[1]
    const found = ['LeaderId', 'LeaderEpoch'].map(shown)
    check(found.join() === [id, leaderEpoch].join(), `kafka-metadata-quorum agrees: ${found.join(' leads in epoch ')}`)

    const upgrade = ['--bootstrap-controller', `127.0.0.1:${ports[0]}`, 'upgrade', '--feature', 'kraft.version=1']
    // Kafka's controller tells the leader which versions it supports only after it has followed for a fetch timeout.
    await until(() => doAllVotersSupport(upgrade))
    await runToEnd(kafkaCommand(FEATURE_TOOL, upgrade))
    const named = await runToEnd(kafkaCommand('org.apache.kafka.tools.MetadataQuorumCommand', tool))
    const directories = named.match(/"directoryId": "[\w-]{22}"/g) ?? []
    check(new Set(directories).size === 3, `names the voters from then on: ${directories.join()}`)

    client.close()
    await node.stop()
    const ours = logOf(data)
    check(
      [1, 2].every((id) => isSameLog(ours, logOf(kafka.dataOf(id)))),
      'all three logs are the same, byte for byte',
    )
    // Who has just been elected says so to whoever registers a moment too early.
    const complaint = /ERROR.*\n(?!.*NotControllerException)/.exec([1, 2].map(kafka.outputOf).join('\n'))
    check(complaint === null, `Kafka's controllers complain of nothing${complaint === null ? '' : `: ${complaint[0]}`}`)
  } finally {
    await kafka.stopAll()
  }
}
