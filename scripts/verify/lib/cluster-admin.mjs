// Our own client asks a cluster's nodes for their state, and changes it.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis } from '../../../dist/client/index.js'
import { EARLIEST } from '../../../dist/model/offset-marks.js'
import { electLeadersApi } from '../../../dist/wire/generated/43-elect-leaders.js'
import { alterPartitionReassignmentsApi } from '../../../dist/wire/generated/45-alter-partition-reassignments.js'

const WAIT_MS_MAX = 60_000
const TIMEOUT_MS = 30_000
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA'
const PREFERRED = 0
const ELECTION_NOT_NEEDED = 84

export async function until(what, isSo) {
  const deadlineMs = performance.now() + WAIT_MS_MAX
  while (!(await isSo())) {
    if (performance.now() > deadlineMs) throw new Error(`after ${WAIT_MS_MAX / 1000} s not yet: ${what}`)
    await sleep(20)
  }
}

/** Asks a node once. */
export async function ask(cluster, id, api, request) {
  const client = await cluster.connect(id, TIMEOUT_MS)
  try {
    return await client.request(api, request)
  } finally {
    client.close()
  }
}

/** `assignments`: the node of each partition, or a list of its nodes. */
export async function createTopic(cluster, id, name, assignments, configs = {}) {
  const topic = {
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: assignments.map((nodes, partitionIndex) => ({ partitionIndex, brokerIds: [nodes].flat() })),
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` })),
  }
  const request = { topics: [topic], timeoutMs: TIMEOUT_MS, validateOnly: false }
  throwIfError((await ask(cluster, id, apis.createTopics, request)).topics[0])
}

export async function deleteTopic(cluster, id, name) {
  const request = { topics: [{ name, topicId: NO_ID }], topicNames: [], timeoutMs: TIMEOUT_MS }
  throwIfError((await ask(cluster, id, apis.deleteTopics, request)).responses[0])
}

/** Leader, replicas and replicas in sync of each partition, as a node knows them; none if it does not know the topic. */
export async function partitionsBy(cluster, id, name) {
  const { topics } = await ask(cluster, id, apis.metadata, {
    topics: [{ name, topicId: NO_ID }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
  return topics[0].partitions
    .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
    .map(({ leaderId: leader, replicaNodes: replicas, isrNodes: inSync }) => ({ leader, replicas, inSync }))
}

export async function leadersBy(cluster, id, name) {
  return (await partitionsBy(cluster, id, name)).map(({ leader }) => leader)
}

/** Resolves when every replica of the topics is in sync. */
export async function untilInSync(cluster, id, names) {
  const isWhole = ({ replicas, inSync }) => inSync.length === replicas.length
  for (const name of names) {
    await until(`all replicas of ${name} are in sync`, async () => {
      const partitions = await partitionsBy(cluster, id, name)
      return partitions.length > 0 && partitions.every(isWhole)
    })
  }
}

/** Has `leader`, which is in sync, lead the partition: it becomes the first replica, and so the preferred one. */
export async function haveLead(cluster, id, leader, name, partition) {
  const { replicas } = (await partitionsBy(cluster, id, name))[partition]
  const order = [leader, ...replicas.filter((each) => each !== leader)]
  if (order.join() !== replicas.join()) {
    const partitions = [{ partitionIndex: partition, replicas: order }]
    const request = { timeoutMs: TIMEOUT_MS, allowReplicationFactorChange: true, topics: [{ name, partitions }] }
    throwIfError((await ask(cluster, id, alterPartitionReassignmentsApi, request)).responses[0].partitions[0])
  }
  await until(`node ${leader} leads ${name}-${partition}`, async () => {
    const topicPartitions = [{ topic: name, partitions: [partition] }]
    const request = { electionType: PREFERRED, topicPartitions, timeoutMs: TIMEOUT_MS }
    const { replicaElectionResults } = await ask(cluster, id, electLeadersApi, request)
    const code = replicaElectionResults[0]?.partitionResult[0]?.errorCode ?? 0
    if (code !== 0 && code !== ELECTION_NOT_NEEDED) return false
    return (
      (await leadersBy(cluster, leader, name))[partition] === leader && (await serves(cluster, leader, name, partition))
    )
  })
}

/** Asks the partition's leader whether it answers as such: Apache Kafka's brokers tell that they lead a moment before they do. */
async function serves(cluster, leader, name, partition) {
  const partitions = [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp: EARLIEST }]
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: TIMEOUT_MS }
  const { topics } = await ask(cluster, leader, apis.listOffsets, request)
  return topics[0].partitions[0].errorCode === 0
}

export async function coordinatorOf(cluster, id, group) {
  const request = { key: group, keyType: 0, coordinatorKeys: [group] }
  const { coordinators } = await ask(cluster, id, apis.findCoordinator, request)
  return coordinators[0].nodeId
}

export async function activeController(cluster) {
  for (;;) {
    for (const id of cluster.running) {
      const client = await cluster.connect(id, TIMEOUT_MS)
      const found = await cluster.quorumBy(client).catch(() => null)
      client.close()
      if (found !== null) return found.leaderId
    }
    await sleep(20)
  }
}

function throwIfError({ errorCode, errorMessage }) {
  if (errorCode !== 0) throw new Error(`error ${errorCode}: ${errorMessage}`)
}
