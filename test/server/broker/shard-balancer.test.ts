// The balancer's work around the moves: the connections, and the note for the next start.
import { afterEach, expect, test, vi } from 'vitest'
import { createLog } from '../../../src/base/observe/log.ts'
import { ShardBalancer } from '../../../src/server/broker/threads/shard-balancer.ts'

afterEach(() => vi.useRealTimers())

test('a node that started on one shard distributes its connections when it spreads, and stores each change', async () => {
  vi.useFakeTimers()
  const done: string[] = []
  const shares = [0.9, 0, 0]
  const shards = shares.map((_, shard) => {
    let ranMs = 0
    let atMs = Date.now()
    return {
      threadTime: () => {
        ranMs += (Date.now() - atMs) * shares[shard]!
        atMs = Date.now()
        return { ranMs, waitedMs: 0 }
      },
      shareConnections: (among: readonly number[]) => done.push(`${shard} shares among ${among}`),
      partitionLoads: async () => [0, 1].map((partition) => ({ topicId: 't', partition, records: 10 })),
    }
  })
  const balancer = new ShardBalancer({
    clock: { nowMs: Date.now, wallMs: Date.now, sleep: async () => undefined },
    shards,
    lightMsMin: 5000,
    beginsTogether: true,
    move: async ({ partition }, from, to, checkpointMsMax) =>
      done.push(`${partition}: ${from} to ${to}, ${checkpointMsMax} ms`) > 0,
    storeSpread: async (isSpread) => void done.push(`spread ${isSpread}`),
    directTo: (among) => done.push(`welcome at ${among}`),
    log: createLog({ level: 'fatal', thread: 'main' }),
  })
  await vi.advanceTimersByTimeAsync(2000)
  expect(done.splice(0)).toEqual([
    'welcome at 0',
    'welcome at 0,1',
    'spread true',
    '0 shares among 0,1',
    '1: 0 to 1, 500 ms',
  ])
  shares.splice(0, 2, 0.1, 0.05)
  await vi.advanceTimersByTimeAsync(6000)
  expect(done).toEqual(['welcome at 0', 'spread false', '0: 1 to 0, 30 ms', '1: 1 to 0, 30 ms'])
  balancer.close()
})
