// A whole shard leads a partition, and brokers 2 and 3 pretend to follow. The test is the controller and the clock.
import { afterEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import { batchOf } from '../../kit/batches.ts'
import { configRecord, partitionChange } from '../metadata/records.ts'
import { epochOf, LAG_MS, Play } from './play.ts'

/** The value of `inControlledShutdown` in a registration change that begins a controlled shutdown. */
const SHUTS_DOWN = 1

let play: Play

async function start(...options: Parameters<typeof Play.start>): Promise<Play> {
  play = await Play.start(...options)
  return play
}

const membersOf = (changes: readonly IsrChange[]) =>
  changes.map(({ members }) => members.map(({ brokerId, brokerEpoch }) => [brokerId, brokerEpoch]))

test('a caught-up replica is proposed, counts from then on, and joins once although response and metadata both say so', async () => {
  const { log } = await start({ isr: [1] })
  await play.write()
  expect(log.highWatermark).toBe(1)
  expect(await play.fetch(2, 0)).toEqual([])
  const [change] = await play.fetch(2, 1)
  expect(change).toMatchObject({ partition: 0, leaderEpoch: 0, partitionEpoch: 0 })
  expect(membersOf([change!])).toEqual([
    [
      [1, epochOf(1)],
      [2, epochOf(2)],
    ],
  ])
  const produced = await play.write(-1)
  expect([produced.error(), log.highWatermark]).toEqual([null, 1])
  play.respond(change!, ErrorCode.None, [1, 2])
  // The same state comes by metadata.
  play.apply(partitionChange(1, 0, { isr: [1, 2] }))
  expect(log.partition.isr!.others).toMatchObject({ inSync: [2], partitionEpoch: 1 })
  expect(log.highWatermark).toBe(1)
  expect(await play.fetch(2, 2)).toEqual([])
  expect([produced.error(), log.highWatermark]).toEqual([ErrorCode.None, 2])
})

test('metadata that is older than the response does not shrink the ISR again', async () => {
  const { log } = await start({ isr: [1], partitionEpoch: 4 })
  const [change] = await play.fetch(2, 0)
  play.respond(change!, ErrorCode.None, [1, 2])
  // Metadata has the old state still when a setting changes.
  play.apply(configRecord('t', 'retention.ms', '1000000'))
  await play.write()
  expect([log.partition.isr!.others.inSync, log.highWatermark]).toEqual([[2], 0])
})

test('only INELIGIBLE_REPLICA stops the high watermark from waiting for a rejected replica', async () => {
  const { log } = await start({ isr: [1] })
  const [rejected] = await play.fetch(2, 0)
  await play.write()
  expect(log.highWatermark).toBe(0)
  // Its broker is shutting down, which the controller knew first.
  play.respond(rejected!, ErrorCode.IneligibleReplica)
  play.apply(shutdownOf(2))
  expect(log.highWatermark).toBe(1)

  const [unknown] = await play.fetch(3, 1)
  await play.write()
  for (const error of [ErrorCode.InvalidUpdateVersion, ErrorCode.FencedLeaderEpoch, ErrorCode.UnknownTopicId]) {
    play.respond(unknown!, error)
    expect([await play.fetch(3, 1), log.highWatermark]).toEqual([[], 1])
  }
  // The proposal failed, because another change came first.
  play.apply(partitionChange(1, 0, { leaderRecoveryState: 0 }))
  expect(log.highWatermark).toBe(2)
})

test('a response from an earlier leader epoch is ignored', async () => {
  const { log } = await start({ isr: [1] })
  const [change] = await play.fetch(2, 0)
  play.apply(partitionChange(1, 0, { leader: 2 }))
  expect(log.partition.isr).toBe(null)
  play.respond(change!, ErrorCode.None, [1, 2])
  play.apply(partitionChange(1, 0, { leader: 1, isr: [1] }))
  play.respond(change!, ErrorCode.None, [1, 2])
  expect(log.partition.isr!.others).toMatchObject({ inSync: [], partitionEpoch: 2 })
})

test('the offset of a follower whose log has diverged commits nothing (KAFKA-13141)', async () => {
  await start({ isr: [1, 2] })
  await play.write()
  play.apply(partitionChange(1, 0, { leader: 1 }))
  await play.write()

  // Its second record is of the earlier epoch.
  expect(play.read(2, 2, { lastFetchedEpoch: 0 })).toMatchObject({ divergingEpoch: 0, divergingEndOffset: 1 })
  await play.node.tick()
  expect(play.log.highWatermark).toBe(0)
  play.read(2, 2, { lastFetchedEpoch: 1 })
  expect(play.log.highWatermark).toBe(2)
})

test('a broker that restarted, or stops, is not proposed, and no producer waits for it', async () => {
  const { log } = await start({ isr: [1] })
  // Metadata still has its previous incarnation.
  expect(await play.fetch(2, 0, epochOf(2) + 5)).toEqual([])
  play.apply(shutdownOf(3))
  expect(await play.fetch(3, 0)).toEqual([])
  await play.write()
  expect(log.highWatermark).toBe(1)
})

test('a silent replica leaves after 30 to 45 seconds, and counts until the controller has confirmed it', async () => {
  const { log, node } = await start()
  for (const replica of [2, 3]) await play.fetch(replica, 0)
  const sinceMs = node.clock.nowMs()
  const produced = await play.write(-1)
  let changes: IsrChange[] = []
  while (changes.length === 0) {
    await node.pass(500)
    changes = await play.fetch(2, 1)
  }
  const lagMs = node.clock.nowMs() - sinceMs
  expect([lagMs >= LAG_MS - 100, lagMs <= 1.5 * LAG_MS + 1000]).toEqual([true, true])
  expect(
    membersOf(changes)
      .flat()
      .map(([id]) => id),
  ).toEqual([1, 2])
  expect([produced.error(), log.highWatermark]).toEqual([null, 0])
  play.respond(changes[0]!, ErrorCode.None, [1, 2])
  await node.tick()
  expect([produced.error(), log.highWatermark]).toEqual([ErrorCode.None, 1])
})

test('partitions whose ISR is caught up are not checked until they grow', async () => {
  const { node } = await start()
  await play.write()
  for (const replica of [2, 3]) await play.fetch(replica, 1)
  const { isrChanges } = node.shards[0]!.replication!
  expect(isrChanges.nextDeadlineMs()).toBeLessThan(Number.POSITIVE_INFINITY)
  await node.pass(LAG_MS / 2)
  expect(isrChanges.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  await node.pass(100 * LAG_MS)
  expect(await play.proposals()).toEqual([])
  await play.write()
  expect(isrChanges.nextDeadlineMs()).toBeLessThanOrEqual(node.clock.nowMs() + LAG_MS / 2)
  await node.pass(LAG_MS / 2)
  expect(await play.proposals()).toEqual([])
})

test('producers get NOT_ENOUGH_REPLICAS before the append, and NOT_ENOUGH_REPLICAS_AFTER_APPEND after it', async () => {
  const { log, node } = await start({ isr: [1, 2] }, 2)
  const append = (timeoutMs: number) => node.append(0, 't', 0, batchOf(['x']), -1, timeoutMs)
  const appended = append(200)
  while (log.durableOffset < 1) await node.tick()
  play.apply(partitionChange(1, 0, { isr: [1] }))
  // Another replica may be in sync again before the request times out.
  expect([(await node.settle(appended)).error, log.endOffset]).toEqual([ErrorCode.NotEnoughReplicasAfterAppend, 1])
  expect([(await node.settle(append(200))).error, log.endOffset]).toEqual([ErrorCode.NotEnoughReplicas, 1])
  // Records of acks=1 are not committed either.
  await play.write()
  expect([log.endOffset, log.highWatermark]).toEqual([2, 0])
})

test('a retry of a batch that other replicas lack waits like the first', async () => {
  const { log, node } = await start({ isr: [1, 2] })
  const batch = batchOf(['x'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  const errors: number[] = []
  const send = () => node.append(0, 't', 0, batch).then(({ error }) => errors.push(error))
  const first = send()
  while (log.durableOffset < 1) await node.tick()
  const second = send()
  for (let i = 0; i < 5; i++) await node.tick()
  expect([errors, log.endOffset]).toEqual([[], 1])
  await play.fetch(2, 1)
  await node.settle(Promise.all([first, second]))
  expect(errors).toEqual([ErrorCode.None, ErrorCode.None])
})

test('a partition with fewer replicas than min.insync.replicas needs all that it has', async () => {
  const { log } = await start({ replicas: [1], isr: [1] }, 2)
  expect((await play.write(-1)).error()).toBe(ErrorCode.None)
  play.apply(configRecord('t', 'min.insync.replicas', '3'))
  expect([(await play.write(-1)).error(), log.highWatermark]).toEqual([ErrorCode.None, 2])
})

test('replicas that a reassignment adds count for min.insync.replicas once they have been in the ISR', async () => {
  const { log } = await start({ replicas: [1], isr: [1] }, 2)
  play.apply(partitionChange(1, 0, { replicas: [1, 2, 3], addingReplicas: [2, 3] }))
  expect((await play.write(-1)).error()).toBe(ErrorCode.None)

  // Both are caught up, so the controller completes the reassignment. Its response comes before the metadata.
  for (const id of [2, 3]) {
    const [change] = await play.fetch(id, 1)
    play.respond(change!, ErrorCode.None, id === 2 ? [1, 2] : [1, 2, 3])
  }
  play.apply(partitionChange(1, 0, { isr: [1, 2] }))
  play.apply(partitionChange(1, 0, { isr: [1, 2, 3], addingReplicas: [] }))
  expect([log.partition.isr!.others.partitionEpoch, log.partition.isr!.others.copying]).toEqual([3, undefined])
  play.apply(partitionChange(1, 0, { isr: [1] }))
  expect(log.partition.hasEnoughInSync, 'now two must be in sync').toBe(false)
})

test('a new replica that leaves the ISR again may be eligible to lead, so nothing is committed without it', async () => {
  const { log } = await start({ replicas: [1], isr: [1] }, 2)
  play.apply(partitionChange(1, 0, { replicas: [1, 2, 3], addingReplicas: [2, 3] }))
  const [joining] = await play.fetch(2, 0)
  play.respond(joining!, ErrorCode.None, [1, 2])
  // No metadata has come since the reassignment began.
  play.respond({ ...joining!, partitionEpoch: 2 }, ErrorCode.None, [1])
  expect(log.partition.hasEnoughInSync).toBe(false)
  play.apply(partitionChange(1, 0, { isr: [1, 2] }))
  play.apply(partitionChange(1, 0, { isr: [1], eligibleLeaderReplicas: [2] }))
  expect(log.partition.hasEnoughInSync).toBe(false)
  // It has registered after a stop that may have lost records.
  play.apply(partitionChange(1, 0, { eligibleLeaderReplicas: [] }))
  expect((await play.write(-1)).error()).toBe(ErrorCode.None)
})

function shutdownOf(brokerId: number): MetadataRecord {
  const brokerEpoch = epochOf(brokerId)
  const unchanged = { fenced: 0, logDirs: [], cordonedLogDirs: null }
  return {
    type: 'BrokerRegistrationChangeRecord',
    brokerId,
    brokerEpoch,
    ...unchanged,
    inControlledShutdown: SHUTS_DOWN,
  }
}

describe('a record with acks=1', () => {
  const leaseOf = () => play.node.shards[0]!.core.lease
  const FOR_EVER = Number.POSITIVE_INFINITY
  // The next node gets the same shared memory.
  afterEach(() => {
    leaseOf().publish(FOR_EVER, true)
    leaseOf().setStopping(false)
  })

  test('waits for the in-sync followers while the broker has no lease, however small the ISR is', async () => {
    await start({ isr: [1, 2] }, 3)
    const early = await play.write()
    expect([early.error(), play.node.shards[0]!.reports.isAllReplicated()]).toEqual([ErrorCode.None, false])

    leaseOf().publish(FOR_EVER, false)
    const held = await play.write()
    expect(held.error()).toBe(null)
    await play.fetch(2, 2)
    expect([held.error(), play.node.shards[0]!.reports.isAllReplicated()]).toEqual([ErrorCode.None, true])
  })

  test('is not acknowledged below min.insync.replicas once a shutdown has begun', async () => {
    await start({ isr: [1] }, 2)
    leaseOf().publish(FOR_EVER, false)
    expect((await play.write()).error()).toBe(ErrorCode.None)

    leaseOf().setStopping(true)
    const held = await play.write()
    await play.proposals()
    expect(held.error()).toBe(null)
  })

  test.each([1, -1])('waits after a pause if no follower can confirm the leadership, as does acks=%i', async (acks) => {
    await start({ isr: [1] })
    leaseOf().publish(Number.NEGATIVE_INFINITY, false)
    const confirmed = await play.write(acks)
    expect(confirmed.error()).toBe(null)
    leaseOf().publish(FOR_EVER, false)
    await play.proposals()
    expect(confirmed.error()).toBe(ErrorCode.None)

    leaseOf().publish(Number.NEGATIVE_INFINITY, false)
    const refused = await play.write(acks)
    play.apply(partitionChange(1, 0, { leader: 2, isr: [2] }))
    await play.proposals()
    expect(refused.error()).toBe(ErrorCode.NotLeaderOrFollower)
  })

  test('is on the new replica before that joins the ISR and takes the place of the leader', async () => {
    await start({ replicas: [1, 2], isr: [1] }, 2)
    expect((await play.write()).error()).toBe(ErrorCode.None)
    play.apply(partitionChange(1, 0, { replicas: [3, 2, 1], addingReplicas: [3], removingReplicas: [1] }))

    // The high watermark stands still below min.insync.replicas, so it alone would let the empty replica join.
    expect([play.log.highWatermark, await play.fetch(3, 0)]).toEqual([0, []])
    expect(await play.fetch(3, 1)).toHaveLength(1)
    const held = await play.write()
    expect(held.error()).toBe(null)
    await play.fetch(3, 2)
    expect(held.error()).toBe(ErrorCode.None)
  })
})

test('shrinks and expansions of the ISR are counted', async () => {
  await start()
  const { counters } = play.node.shards[0]!
  await play.write()
  play.apply(partitionChange(1, 0, { isr: [1, 2] }))
  play.apply(partitionChange(1, 0, { isr: [1] }))
  play.apply(partitionChange(1, 0, { isr: [1, 2, 3] }))
  play.apply(partitionChange(1, 0, { leader: 1, replicas: [1, 2], isr: [1, 2] }))
  expect(counters.snapshot()).toMatchObject({ isrShrinks: 2, isrExpansions: 1 })
})

describe('a leader that its followers cannot reach', () => {
  const TO_LEADER = [2, 3].map((from) => ({ from, to: 1 }))
  const handovers = () => play.node.shards[0]!.replication!.handovers
  const summaryOf = (changes: readonly IsrChange[]) =>
    changes.map(({ successor, members }) => `${successor} of ${members.map(({ brokerId }) => brokerId)}`)

  async function afterBreaking(links: typeof TO_LEADER, waitMs = 5000): Promise<IsrChange[]> {
    handovers().onBrokenLinks(links)
    expect(await play.proposals()).toEqual([])
    await play.node.pass(waitMs)
    return play.proposals()
  }

  test('hands over, and acknowledges nothing by itself until the controller has decided', async () => {
    await start({}, 2)
    await play.write()
    for (const id of [2, 3]) await play.fetch(id, 1)
    const changes = await afterBreaking(TO_LEADER)
    expect(summaryOf(changes)).toEqual(['2 of 1,2,3'])

    const written = await play.write()
    expect(written.error()).toBe(null)
    play.respond(changes[0]!, ErrorCode.IneligibleReplica)
    handovers().onBrokenLinks([])
    await play.proposals()
    expect(written.error()).toBe(ErrorCode.None)
  })

  test('chooses the follower that has its acknowledged records, and leaves the ISR if it cannot reach that', async () => {
    await start({}, 2)
    await play.write()
    await play.fetch(3, 1)
    expect(summaryOf(await afterBreaking([...TO_LEADER, { from: 1, to: 3 }]))).toEqual(['3 of 3'])
  })

  test('stays if each follower lacks an acknowledged record, and says how many', async () => {
    await start({}, 2)
    await play.write()
    await play.fetch(3, 1)
    await play.write()
    expect(await afterBreaking(TO_LEADER)).toEqual([])
    expect(handovers().stranded()).toEqual([{ topic: 't', partition: 0, successor: 3, lostCount: 1 }])
  })

  test('stays if no follower is reached better', async () => {
    await start({}, 2)
    const everyLink = [1, 2, 3].flatMap((from) => [1, 2, 3].flatMap((to) => (from === to ? [] : { from, to })))
    expect([await afterBreaking(everyLink), handovers().stranded()]).toEqual([[], []])
  })

  test('stays if the links recover one after the other', async () => {
    await start({}, 2)
    const everyLink = [1, 2, 3].flatMap((from) => [1, 2, 3].flatMap((to) => (from === to ? [] : { from, to })))
    await afterBreaking(everyLink)
    expect(await afterBreaking(TO_LEADER, 4000)).toEqual([])
    expect(await afterBreaking([])).toEqual([])
  })

  test('hands over to a follower that has left the ISR with all acknowledged records, after a longer wait', async () => {
    await start({}, 2)
    await play.write()
    await play.fetch(2, 1)
    play.apply(partitionChange(1, 0, { isr: [1] }))
    expect(await afterBreaking(TO_LEADER)).toEqual([])
    await play.node.pass(25_000)
    expect(summaryOf(await play.proposals())).toEqual(['2 of 1,2'])
  })
})
