// The balancer's work around its plans: the room for new shards, the connections, and what it does after a failure.
import { expect, test } from 'vitest'
import { createLog } from '../../../src/base/observe/log.ts'
import { ShardBalancer } from '../../../src/server/broker/scaling/shard-balancer.ts'
import { firstShards } from '../../../src/storage/shard-storage/placement.ts'

/** A node whose two partitions have the same load. `shares` has the time of each shard's own thread and its helper. */
function node({ room = 8, failures = 0, countMax = 2, checkpointMs = 0 } = {}) {
  const timers: { atMs: number; run: () => void }[] = []
  const time = { nowMs: 0 }
  const sleep = (ms: number) => new Promise<void>((run) => timers.push({ atMs: time.nowMs + ms, run }))
  const done: string[] = []
  const shares = [
    [0, 0],
    [0, 0],
  ]
  const owners = [0, 0]
  let running = 1
  let staying = 1
  let launched = 1
  let failuresLeft = failures
  const shards = shares.map((_, index) => {
    const ranMs = [0, 0]
    let atMs = time.nowMs
    const weigh = async () =>
      owners.flatMap((owner, partition) =>
        owner === index ? { topicId: 't', partition, isInternal: false, isFixed: false, weight: 1, bulk: 0.1 } : [],
      )
    return {
      threadTimes: () => {
        for (const [thread, share] of shares[index]!.entries()) ranMs[thread]! += (time.nowMs - atMs) * share
        atMs = time.nowMs
        return new Map(ranMs.map((ms, thread) => [thread, { ranMs: ms, waitedMs: 0 }]))
      },
      fill: () => 0,
      shareConnections: (among: readonly number[]) => done.push(`${index} shares among ${among}`),
      changes: { weighByUse: weigh, weighByFill: weigh },
    }
  })
  new ShardBalancer({
    clock: { nowMs: () => time.nowMs, wallMs: Date.now, sleep },
    directory: 0,
    countMax,
    lightMsMin: 5000,
    roomFor: async (count) => Math.min(count, room),
    shard: (index) => shards[index]!,
    log: Object.assign(createLog({ level: 'fatal', thread: 'main' }), {
      info: ({ reason }: { reason?: string }) => reason && done.push(`stays: ${reason}`),
    }),
    scaler: {
      runningIn: () => [...firstShards(running).running],
      launch(_, count) {
        launched = count
        if (count > 2) done.push(`launch ${count}`)
      },
      async endSpares() {
        if (launched > 2) done.push('end spares')
      },
      async grow(_, count) {
        done.push(`grow to ${count}`)
        if (failuresLeft-- > 0) throw new Error('EAGAIN')
        running = count
        staying = count
      },
      async keep(_, count) {
        if (count !== staying) done.push(`keep ${count}`)
        staying = count
      },
      async endEmpty() {
        done.push('end')
        running = staying
        return [1]
      },
      async move(moves, patience = 1) {
        if (checkpointMs > 500 * patience) return moves.map(() => ({ reason: 'a slow disk', isFinal: false }))
        for (const { partition, from, to } of moves) {
          done.push(`${partition}: ${from} to ${to}`)
          owners[partition] = to
        }
        return moves.map(() => null)
      },
    },
  })
  /** Resolves to what was done in that time. */
  async function pass(ms: number) {
    const endMs = time.nowMs + ms
    while (timers[0]!.atMs <= endMs) {
      const { atMs, run } = timers.shift()!
      time.nowMs = atMs
      run()
      await new Promise(setImmediate)
    }
    time.nowMs = endMs
    return done.splice(0)
  }
  return { shares, pass }
}

const SPREAD = ['grow to 2', '0 shares among 0,1', '1: 0 to 1']

test.each([
  ['its own thread', [0.9, 0]],
  ['its helper', [0.1, 0.9]],
])('a shard shares its load with a new one when %s is full, and takes it back when it is light', async (_, full) => {
  const { shares, pass } = node()
  shares[0] = full
  expect(await pass(1500)).toEqual(SPREAD)
  shares.splice(0, 2, [0.1, 0], [0.05, 0])
  expect(await pass(5000)).toEqual([])
  expect(await pass(1000)).toEqual(['keep 1', '1: 1 to 0', '1 shares among 0', 'end'])
})

test('a shard that could not begin is tried again after a minute', async () => {
  const { shares, pass } = node({ failures: 1 })
  shares[0] = [0.9, 0]
  expect(await pass(60_500)).toEqual(['grow to 2'])
  expect(await pass(1000)).toEqual(SPREAD)
})

test('no shard begins that the machine has no room for', async () => {
  const { shares, pass } = node({ room: 1 })
  shares[0] = [0.9, 0]
  expect(await pass(200_000)).toEqual([])
})

test('shards that were launched ahead of a surge end if it does not come', async () => {
  const { shares, pass } = node({ countMax: 8 })
  shares[0] = [1, 0]
  expect(await pass(1500)).toEqual(SPREAD.toSpliced(1, 0, 'launch 4'))
  shares.splice(0, 2, [0.55, 0], [0.55, 0])
  expect(await pass(60_000)).toEqual(['end spares'])
})

test('a starved shard is not taken for a slow disk, and a slow disk is logged once', async () => {
  const starved = node({ checkpointMs: 2000 })
  starved.shares[0] = [0.95, 0]
  expect(await starved.pass(1500)).toEqual(SPREAD)

  const slow = node({ checkpointMs: 2000 })
  slow.shares[0] = [0.7, 0]
  expect((await slow.pass(60_000)).filter((each) => each.startsWith('stays'))).toEqual(['stays: a slow disk'])
})
