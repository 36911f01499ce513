// The balancer's work around its plans: the room for new shards, the connections, and what it does after a failure.
import { expect, test } from 'vitest'
import { createLog } from '../../../src/base/observe/log.ts'
import { ShardBalancer } from '../../../src/server/broker/scaling/shard-balancer.ts'
import { firstShards } from '../../../src/storage/shard-storage/placement.ts'

/** A node whose two partitions have the same load. `shares` has the time of each shard's own thread and its helper. */
function node({ room = 8, failures = 0 } = {}) {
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
  let failuresLeft = failures
  const shards = shares.map((_, index) => {
    const ranMs = [0, 0]
    let atMs = time.nowMs
    const weigh = async () =>
      owners.flatMap((owner, partition) =>
        owner === index ? { topicId: 't', partition, isInternal: false, weight: 1 } : [],
      )
    return {
      threadTimes: () => {
        for (const [thread, share] of shares[index]!.entries()) ranMs[thread]! += (time.nowMs - atMs) * share
        atMs = time.nowMs
        return new Map(ranMs.map((ms, thread) => [thread, { ranMs: ms, waitedMs: 0 }]))
      },
      fill: () => 0,
      shareConnections: (among: readonly number[]) => done.push(`${index} shares among ${among}`),
      changes: { weighByRecords: weigh, weighByFill: weigh },
    }
  })
  new ShardBalancer({
    clock: { nowMs: () => time.nowMs, wallMs: Date.now, sleep },
    directory: 0,
    countMax: 2,
    lightMsMin: 5000,
    roomFor: async (count) => Math.min(count, room),
    shard: (index) => shards[index]!,
    log: createLog({ level: 'fatal', thread: 'main' }),
    scaler: {
      runningIn: () => [...firstShards(running).running],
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
      async move(moves) {
        for (const { partition, from, to } of moves) {
          done.push(`${partition}: ${from} to ${to}`)
          owners[partition] = to
        }
        return [...moves]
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
  expect(await pass(2000)).toEqual(SPREAD)
  shares.splice(0, 2, [0.1, 0], [0.05, 0])
  expect(await pass(5000)).toEqual([])
  expect(await pass(1000)).toEqual(['keep 1', '1: 1 to 0', '1 shares among 0', 'end'])
})

test('a shard that could not begin is tried again after a minute', async () => {
  const { shares, pass } = node({ failures: 1 })
  shares[0] = [0.9, 0]
  expect(await pass(61_000)).toEqual(['grow to 2'])
  expect(await pass(1000)).toEqual(SPREAD)
})

test('no shard begins that the machine has no room for', async () => {
  const { shares, pass } = node({ room: 1 })
  shares[0] = [0.9, 0]
  expect(await pass(200_000)).toEqual([])
})
