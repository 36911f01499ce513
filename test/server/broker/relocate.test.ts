// A leader is relocated while it takes records. The test plays its shards, and followers of some speed.
import { expect, test } from 'vitest'
import { type RelocateOptions, relocate } from '../../../src/server/broker/relocation/relocate.ts'
import { UNCOMMITTED } from '../../../src/storage/shard-storage/obstacles.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

/** A record is appended each millisecond, and committed `commitMs` later, but none before `stalledUntilMs`. */
async function relocated({ commitMs = 0, stalledUntilMs = 0, isFull = false, onWaiting = (_: string | null) => {} }) {
  let nowMs = 0
  const pausesMs: number[] = []
  const nothing = async () => null
  const shard = {
    shardsFor: async () => ({ source: 0, target: 1 }),
    beginCopy: nothing,
    copySome: async () => ({ lagBytes: 0, isCaughtUp: true }),
    commitProgress: async () => ({ endOffset: nowMs, committedOffset: nowMs < stalledUntilMs ? -1 : nowMs - commitMs }),
    prepareSwitch: isFull ? () => new Promise(() => {}) : nothing,
    prepareMoves: nothing,
    holdPartitions: async () => [null],
    freezePartitions: async () => [{}],
    finishCopy: nothing,
    adoptCopy: nothing,
    takePartitions: nothing,
    switchPartitions: nothing,
    endMoves: nothing,
    thawPartitions: nothing,
    endCopy: async () => true,
  }
  const holdPartitions = async (_moves: unknown, _files: string, waitMsMax: number) => {
    const neededMs = Math.max(commitMs, stalledUntilMs - nowMs)
    pausesMs.push(Math.min(neededMs, waitMsMax))
    return [neededMs <= waitMsMax ? null : UNCOMMITTED]
  }
  const options = {
    clock: { nowMs: () => nowMs, sleep: async (ms: number) => (nowMs += ms) },
    disk: new FakeDisk(),
    roots: [...'ab'].map((path) => ({ path, id: path })),
    isOnline: () => true,
    shards: () =>
      new Map([{ ...shard, holdPartitions }, shard].map((changes) => ({ changes, relocation: shard })).entries()),
    notes: { replace: nothing },
    homes: { place: nothing },
    spareBytes: 0,
    withoutMetadata: (task: () => Promise<unknown>) => task(),
  }
  await options.disk.makeDirectory('b')
  if (isFull) options.disk.bytesFree = 0
  const reason = await relocate(options as unknown as RelocateOptions, {
    topic: 't',
    topicId: uuid(1),
    partition: 0,
    to: 1,
    bytesPerSecond: () => Number.POSITIVE_INFINITY,
    isCancelled: () => isFull && nowMs > 60_000,
    onProgress: nothing,
    onWaiting,
  })
  return { reason, pausesMs }
}

test.each([5, 600, 8000])('with commits of %i ms, producers pause once, for one commit', async (commitMs) => {
  expect(await relocated({ commitMs })).toEqual({ reason: null, pausesMs: [commitMs] })
})

test('nothing is paused until a dead follower has left the ISR', async () => {
  expect(await relocated({ commitMs: 5, stalledUntilMs: 30_000 })).toEqual({ reason: null, pausesMs: [5] })
})

test('a move whose records are never committed ends, and says why', async () => {
  expect(await relocated({ stalledUntilMs: Number.POSITIVE_INFINITY })).toEqual({
    reason: 'its newest records have to reach all in-sync replicas',
    pausesMs: [],
  })
})

test.each([
  ['committed', Number.POSITIVE_INFINITY],
  ['drained', 0],
])(
  'a move whose records cannot be %s on a full disk names the disk, and can be cancelled',
  async (_, stalledUntilMs) => {
    const reasons = new Set<string | null>()
    const result = await relocated({ stalledUntilMs, isFull: true, onWaiting: (reason) => void reasons.add(reason) })
    expect(result).toEqual({ reason: 'it was cancelled', pausesMs: [] })
    expect([...reasons]).toEqual(['a is full, and its newest records need room there'])
  },
)
