// Short histories, most of which random faults would rarely bring about. In each, only one of the leader's checks
// stands between a table and a wrong result. They assert nothing of that result, which Porcupine judges.
//
// Node 1 leads at first. The keys `contested` and `other` lie in different partitions if there are two.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { LATEST } from '../../../../../src/base/model/offset-marks.ts'
import { setConfigs } from '../../../../../src/client/admin/configs.ts'
import { addPartitions } from '../../../../../src/client/admin/topics.ts'
import { listOffsets } from '../../../../../src/client/apis.ts'
import { produceRecords, type RecordToProduce } from '../../../../../src/client/records.ts'
import { deleteTopic } from '../../../../kit/admin.ts'
import { retry } from '../../../../kit/until.ts'
import { makeLeader, partitionsBy, waitFor } from '../../../../verify/lib/cluster-admin.ts'
import type { HistoryClient } from './client.ts'
import { LEASE_KEYS, leaseValue } from './lease-holder.ts'
import type { Wish } from './operations.ts'
import { NODES, type Stage } from './stage.ts'

const KEY = 'contested'
const OTHER_KEY = 'other'
const LEASE_KEY = LEASE_KEYS[0]!
/** A lease of this length outlasts a history, and has long expired by a clock that is an hour ahead. */
const LONG_TTL_MS = 600_000
/** A leader that is frozen for this long stays the leader. */
const SHORT_TTL_MS = 1000
/** A watch keeps 32,768 hashes at most. */
const FLOOD_KEY_COUNT = 40_000
/** A leader does not decompress a batch of more than 1 MiB. */
const UNREADABLE_BYTES = 2 << 20
/** A leader that responds to a refresh at all does so within this time. */
const STALE_RESPONSE_MS = 1500
/** A restart of all nodes raises a partition's leader epoch by less than this. */
const EPOCHS_OF_RESTART = 6
/** A put that no leader takes is given up after this time. */
const IMPATIENT_MS = 3000
/** A ListOffsets with this replica id gets the log's end, and not its high watermark. */
const DEBUGGING_REPLICA_ID = -2

export const DIRECTED = {
  'same-offset': (stage) => race(stage, (putByRival) => putByRival()),

  async 'same-id'(stage) {
    const [late, rival] = await twoTables(stage)
    const wish = { call: 'put', key: KEY, id: 'once' } as const
    await store(late, { call: 'put', key: KEY, value: 'first', lastOffset: null })
    const release = await late.stallBefore({ ...wish, value: 'late' }, stage.pathOf('late'))
    await store(rival, { ...wish, value: 'rival' })
    await release()
  },

  'plain-producer': (stage) =>
    race(stage, async () => store(await stage.openProducer(), { call: 'send', key: KEY, value: 'plain' })),

  /** The key is written before the partition's first condition, and so before it has a watch. */
  async 'before-watch'(stage) {
    const [late, rival] = await twoTables(stage)
    const lastOffset = await store(late, { call: 'put', key: KEY, value: 'first' })
    const release = await stallBeforePut(stage, late, lastOffset)
    await store(rival, { call: 'put', key: KEY, value: 'rival' })
    await release()
  },

  /** So many other keys follow the rival's put that the watch drops it. */
  'many-keys': (stage) =>
    race(stage, async (putByRival) => {
      await putByRival()
      await produceAt(
        stage,
        1,
        Array.from({ length: FLOOD_KEY_COUNT }, (_, i) => ({ key: `${i}`, value: '' })),
      )
    }),

  /** A plain producer writes the key in a batch that the leader does not look into. */
  'unreadable-batch': (stage) =>
    race(stage, async () => {
      await store(await stage.openProducer(), { call: 'send', key: KEY, value: 'large', bytes: UNREADABLE_BYTES })
    }),

  /** A change of the topic's configs takes the watch off the log, and the key is written meanwhile. */
  'changed-config': (stage) =>
    race(stage, async (_, rival) => {
      const configs = [{ name: 'max.message.bytes', value: '2000000' }]
      await stage.cluster.withClient(1, (client) => setConfigs(client, { topic: stage.topic }, configs))
      await untilConfigApplies(stage)
      await store(rival, { call: 'put', key: KEY, value: 'rival' })
    }),

  /** The key is written under another leader, and then the first one leads again. */
  'leader-returns': (stage) =>
    race(stage, async (putByRival) => {
      await makeLeader(stage.cluster, 2, stage.topic, 0)
      await putByRival()
      await makeLeader(stage.cluster, 1, stage.topic, 0)
    }),

  /** The same, but the rival's record replaces one that was never committed. So the log ends where the watch does. */
  'replaced-record': (stage) =>
    race(stage, async (putByRival) => {
      const endOffset = await logEndAt(stage, 1)
      stage.network.cut(1, [2, 3], 'both')
      produceAt(stage, 1, [{ key: OTHER_KEY, value: 'uncommitted' }]).catch(() => undefined)
      await waitFor('node 1 has appended a record', async () => (await logEndAt(stage, 1)) > endOffset)
      await stage.untilDeposed(1, 2)
      await putByRival()
      stage.healLinks()
      await waitFor('node 1 knows that it was deposed', async () => (await partitionAt(stage, 1)).leaderId !== 1)
      await stage.untilInSync()
      await makeLeader(stage.cluster, 1, stage.topic, 0)
    }),

  /**
   * An unclean election loses a record that the table has read, and another key gets its offset. That record is no part
   * of the history, because no promise covers it.
   */
  async 'unclean-election'(stage) {
    const { cluster } = stage
    await stage.createTopic([[1, 2]], { 'min.insync.replicas': 1, 'unclean.leader.election.enable': true })
    const [late, rival] = await Promise.all([stage.openTable(), stage.openTable()])
    await store(late, { call: 'put', key: KEY, value: 'first', lastOffset: null })
    await cluster.stop(2)
    const lostOffset = await produceAt(stage, 1, [{ key: KEY, value: 'lost' }])
    await untilRefreshed(late)
    const release = await stallBeforePut(stage, late, lostOffset)

    await cluster.kill(1)
    await cluster.start(2)
    await stage.untilDeposed(1, 2)
    await store(rival, { call: 'put', key: OTHER_KEY, value: 'in-its-place' })
    await release()
    await cluster.start(1)
  },

  /**
   * The topic is created again. Its partition ends where the old one did, but the key has a row. The history begins
   * with the new topic.
   */
  async 'new-topic'(stage) {
    const [late, rival] = await twoTables(stage, [NODES, NODES])
    // The table connects by a put to the other partition. In the key's own, a later sequence would give it away.
    await store(late, { call: 'put', key: OTHER_KEY, value: 'first', lastOffset: null })
    for (const value of ['first', null]) await store(rival, { call: 'put', key: KEY, value })
    await untilRefreshed(late)
    const release = await stallBeforePut(stage, late, null)

    await stage.cluster.withClient(1, (client) => deleteTopic(client, stage.topic))
    await stage.createTopic([NODES, NODES])
    stage.history.length = 0
    const newer = await stage.openTable()
    for (const value of ['second', 'third']) await store(newer, { call: 'put', key: KEY, value })
    await release()
  },

  /** The topic gets a second partition, where a newer table puts the key. */
  async 'more-partitions'(stage) {
    const [late] = await twoTables(stage)
    await store(late, { call: 'put', key: OTHER_KEY, value: 'first', lastOffset: null })
    const release = await stallBeforePut(stage, late, null)
    await stage.cluster.withClient(1, (client) => addPartitions(client, stage.topic, 2, false))
    for (const id of NODES)
      await waitFor(
        `node ${id} knows both`,
        async () => (await partitionsBy(stage.cluster, id, stage.topic)).length === 2,
      )
    await store(await stage.openTable(), { call: 'put', key: KEY, value: 'rival', lastOffset: null })
    await release()
  },

  /** A table refreshes at a leader that is cut off, after the successor has acknowledged a put. */
  async 'deposed-leader'(stage) {
    const [near, far] = await twoTables(stage)
    const lastOffset = await store(near, { call: 'put', key: KEY, value: 'first', lastOffset: null })
    await untilRefreshed(near)
    for (const host of [1, near.host]) stage.network.cut(host, [2, 3], 'both')
    await stage.untilDeposed(1, 2)
    await store(far, { call: 'put', key: KEY, value: 'rival', lastOffset })

    const reading = near.do({ call: 'read', key: KEY })
    await Promise.race([reading, sleep(STALE_RESPONSE_MS)])
    stage.healLinks()
    await reading
  },

  /** All nodes return to a backup. That loses a record as above, and the leader epoch is below the table's. */
  async 'restored-backup'(stage) {
    const { cluster, topic } = stage
    await stage.createTopic([NODES])
    const late = await stage.openTable(IMPATIENT_MS)
    await store(late, { call: 'put', key: KEY, value: 'first', lastOffset: null })
    const restore = await backUp(stage)
    while ((await partitionAt(stage, 1)).leaderEpoch < EPOCHS_OF_RESTART)
      for (const node of [2, 1]) await makeLeader(cluster, node, topic, 0)
    const lostOffset = await produceAt(stage, 1, [{ key: KEY, value: 'lost' }])
    await untilRefreshed(late)
    const release = await stallBeforePut(stage, late, lostOffset)

    await restore()
    await stage.untilInSync()
    await makeLeader(cluster, 1, topic, 0)
    const { leaderEpoch } = await partitionAt(stage, 1)
    if (leaderEpoch >= EPOCHS_OF_RESTART) throw new Error(`the restart has reached the leader epoch ${leaderEpoch}`)
    await store(await stage.openProducer(), { call: 'send', key: OTHER_KEY, value: 'in-its-place' })
    await release()
  },

  /** A table whose clock is ahead tries to take a lease that another holds. */
  async 'early-take'(stage) {
    const [ahead, holder] = await twoTables(stage)
    await store(holder, takeOf('holder', LONG_TTL_MS))
    await ahead.do(takeOf('ahead', LONG_TTL_MS))
  },

  /** A table whose clock is ahead reads a lease that another holds. */
  async 'early-read'(stage) {
    const [ahead, holder] = await twoTables(stage)
    await store(holder, takeOf('holder', LONG_TTL_MS))
    await ahead.do({ call: 'read', key: LEASE_KEY })
  },

  /** A renewal is sent in time, and arrives after the expiry. A second table would write a tombstone before it. */
  async 'late-renewal'(stage) {
    await stage.createTopic([NODES])
    const holder = await stage.openTable()
    const leader = stage.cluster.processOf(1)
    const lastOffset = await store(holder, takeOf('holder', SHORT_TTL_MS))
    const expiredMs = Date.now() + SHORT_TTL_MS
    await leader.suspend()
    const renewing = holder.do({ ...takeOf('holder', LONG_TTL_MS), value: leaseValue('holder', 1), lastOffset })
    await waitFor('the lease has expired', () => Date.now() > expiredMs)
    leader.signal('SIGCONT')
    await renewing
  },
} satisfies Record<string, (stage: Stage) => Promise<void>>

/** A table stalls before its conditional put, and the key is written meanwhile. The partition has a watch by then. */
async function race(
  stage: Stage,
  meanwhile: (putByRival: () => Promise<unknown>, rival: HistoryClient) => Promise<unknown>,
): Promise<void> {
  const [late, rival] = await twoTables(stage)
  const lastOffset = await store(late, { call: 'put', key: KEY, value: 'first', lastOffset: null })
  const release = await stallBeforePut(stage, late, lastOffset)
  await meanwhile(() => store(rival, { call: 'put', key: KEY, value: 'rival', lastOffset }), rival)
  await release()
}

async function twoTables(stage: Stage, replicas = [NODES]): Promise<[HistoryClient, HistoryClient]> {
  await stage.createTopic(replicas)
  return Promise.all([stage.openTable(), stage.openTable()])
}

function takeOf(holder: string, ttlMs: number): Wish {
  return { call: 'put', key: LEASE_KEY, value: leaseValue(holder, 0), lastOffset: null, ttlMs }
}

function stallBeforePut(stage: Stage, table: HistoryClient, lastOffset: number | null) {
  return table.stallBefore({ call: 'put', key: KEY, value: 'late', lastOffset }, stage.pathOf('late'))
}

/** Resolves to the offset. Rejects if the write is not stored, since the history would then prove nothing. */
async function store(client: HistoryClient, wish: Wish): Promise<number> {
  const operation = await client.do(wish)
  if (operation.outcome !== 'stored') throw new Error(`this was to be stored: ${JSON.stringify(operation)}`)
  return operation.offset
}

/** It reads the other key, so that the history has no read of a record that is to be lost. */
async function untilRefreshed(table: HistoryClient): Promise<void> {
  const operation = await table.do({ call: 'read', key: OTHER_KEY })
  if (operation.outcome !== 'read') throw new Error(`this was to be read: ${JSON.stringify(operation)}`)
}

/** Copies the data of all nodes while they are frozen, and resolves to a function that restarts them from that. */
async function backUp({ cluster }: Stage): Promise<() => Promise<void>> {
  const backupOf = (id: number) => `${cluster.dataOf(id)}.backup`
  for (const id of NODES) await cluster.processOf(id).suspend()
  for (const id of NODES) cpSync(cluster.dataOf(id), backupOf(id), { recursive: true })
  for (const id of NODES) cluster.processOf(id).signal('SIGCONT')
  return async () => {
    await Promise.all(NODES.map((id) => cluster.kill(id)))
    for (const id of NODES) {
      rmSync(cluster.dataOf(id), { recursive: true })
      renameSync(backupOf(id), cluster.dataOf(id))
    }
    await Promise.all(NODES.map((id) => cluster.start(id)))
  }
}

/** Only the new max.message.bytes lets this record in. */
async function untilConfigApplies(stage: Stage): Promise<void> {
  await retry(() => produceAt(stage, 1, [{ key: OTHER_KEY, value: ' '.repeat(1_500_000) }]))
}

/** Makes one attempt, outside of the history. */
function produceAt({ cluster, topic }: Stage, node: number, records: readonly RecordToProduce[]): Promise<number> {
  return cluster.withClient(node, (client) => produceRecords(client, topic, 0, records))
}

async function partitionAt({ cluster, topic }: Stage, node: number) {
  return (await partitionsBy(cluster, node, topic))[0]!
}

async function logEndAt({ cluster, topic }: Stage, node: number): Promise<number> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: LATEST }] }]
  const request = { replicaId: DEBUGGING_REPLICA_ID, isolationLevel: 0, topics, timeoutMs: 0 }
  const response = await cluster.withClient(node, (client) => client.request(listOffsets, request))
  return response.topics[0]!.partitions[0]!.offset
}
