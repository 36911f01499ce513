// The log has segments of 10 records and 100 bytes from offset 0 to 50. The tier has the first three, dated 1, 2 and 3
// s.

import { expect, test } from 'vitest'
import type { Manifest, Run } from '../../../src/features/tier/service/format/manifest.ts'
import type { Span } from '../../../src/features/tier/service/partition/tier-writer.ts'
import { Evictions, type EvictionsOptions } from '../../../src/features/tier/shard/evictions.ts'
import type { ReplicaGuard } from '../../../src/features/tier/shard/guard.ts'
import {
  dueCompaction,
  evictableBytesOf,
  evictionEndOffset,
  replaceableRuns,
  sealedRangesWithin,
  uploadableRanges,
  uploadDueOffset,
} from '../../../src/features/tier/shard/plans.ts'
import type { TierView } from '../../../src/features/tier/shard/tier-view.ts'
import { Damage } from '../../../src/storage/log/damage.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { bytesFrom } from '../../../src/storage/log/retention.ts'

const runs = [1, 2, 3].map((n) => ({
  baseOffset: n * 10 - 10,
  endOffset: n * 10,
  bytes: 100,
  largestTimestamp: n * 1000,
  writtenMs: 5000,
}))
const manifest = { runs, startOffset: 0, cleanOffset: 0 } as unknown as Manifest
const segmentsOf = (length: number, appendedBytes = 100) =>
  Array.from({ length }, (_, i) => ({ baseOffset: i * 10, appendedBytes }))
const spans = (all: Span[]) => all.map(({ baseOffset, endOffset }) => `${baseOffset}-${endOffset}`).join(' ')

function logOf({
  config = {},
  tiering = {},
  ...state
}: {
  config?: object
  tiering?: object
  [key: string]: unknown
} = {}) {
  return {
    segments: segmentsOf(5),
    localStartOffset: 0,
    lastStableOffset: 50,
    endOffset: 50,
    tier: { runs, endOffset: 30 },
    policies: [],
    damage: null,
    readableUpTo: PartitionLog.prototype.readableUpTo,
    config: {
      cleanupPolicy: { compact: true },
      minCleanableDirtyRatio: 0.5,
      minCompactionLagMs: 0,
      maxCompactionLagMs: 1e9,
      ...config,
      tiering: { copies: true, localRetentionMs: 1e9, localRetentionBytes: 1e9, ...tiering },
    },
    ...state,
  } as unknown as PartitionLog
}

test('an upload begins where the tier ends, and takes neither the active segment nor unstable records', () => {
  expect(spans(uploadableRanges(logOf(), 20))).toBe('20-30 30-40')
  expect(spans(uploadableRanges(logOf({ lastStableOffset: 40 }), 25))).toBe('25-30 30-40')
  expect(spans(uploadableRanges(logOf({ lastStableOffset: 39 }), 25))).toBe('25-30')
  expect(spans(sealedRangesWithin(logOf(), 10, 25))).toBe('10-20 20-25')
  expect([19, 20, 50].map((offset) => bytesFrom(logOf(), offset))).toEqual([400, 300, 0])
})

test('an upload ends before a damaged segment, and before one with a hole that the tier lacks', () => {
  const damage = new Damage()
  damage.apply({ type: 'records-missing', offsets: { from: 12, to: 14 } })
  expect([0, 20].map((from) => spans(uploadableRanges(logOf({ damage }), from)))).toEqual(['0-10', '20-30 30-40'])
  damage.apply({ type: 'segment-corrupt', baseOffset: 30, fault: '' })
  expect(spans(uploadableRanges(logOf({ damage }), 20))).toBe('20-30')
})

test('one upload is limited in runs and in bytes', () => {
  expect(uploadableRanges(logOf({ segments: segmentsOf(99), lastStableOffset: 990 }), 0)).toHaveLength(16)
  expect(uploadableRanges(logOf({ segments: segmentsOf(5, 2 ** 29) }), 0)).toHaveLength(2)
})

test.each([
  [{}, 0],
  [{ localRetentionBytes: 300 }, 20],
  [{ localRetentionBytes: 301 }, 10],
  [{ localRetentionMs: 8000 }, 10],
  [{ localRetentionMs: 7999 }, 20],
  [{ localRetentionBytes: 0 }, 30],
  [{ localRetentionBytes: 0, copies: false }, 0],
])('local retention %j evicts up to offset %d', (tiering, end) => {
  expect(evictionEndOffset(logOf({ tiering }), 50, 10_000, false)).toBe(end)
})

test('a full disk evicts all that is tiered, stable and allowed', () => {
  expect(evictionEndOffset(logOf(), 50, 0, true)).toBe(30)
  expect(evictionEndOffset(logOf({ lastStableOffset: 29 }), 50, 0, true)).toBe(20)
  expect(evictionEndOffset(logOf(), 19, 0, true)).toBe(10)
})

test('a damaged run is replaced only from a log that has all of it, with the compacted runs after it', () => {
  const replaced = (localStartOffset: number, cleanOffset: number) =>
    spans(replaceableRuns(logOf({ localStartOffset }), { ...manifest, cleanOffset }, (run) => run === runs[1]))
  expect([replaced(10, 0), replaced(10, 30), replaced(11, 0)]).toEqual(['10-20', '10-20 20-30', ''])
})

test.each([
  [{}, 10, 30],
  [{}, 20, undefined],
  [{ config: { maxCompactionLagMs: 6999 } }, 20, 30],
  [{ config: { minCompactionLagMs: 8000 } }, 0, 20],
  [{ config: { cleanupPolicy: { compact: false } } }, 0, undefined],
  [{ tiering: { isPaused: true } }, 0, undefined],
])('with %j, a tier that is clean up to %d is compacted up to %s', (state, cleanOffset, end) => {
  expect(dueCompaction(logOf(state), { ...manifest, cleanOffset }, 10_000, true)?.endOffset).toBe(end)
})

test('tombstones stay for the local log, for a slow group, and for a replica that is behind', () => {
  const kept = (retentionHold: object | null, areAllInSync: boolean) =>
    dueCompaction(logOf({ localStartOffset: 20, retentionHold }), manifest, 0, areAllInSync)!.keptOffset
  expect([kept(null, true), kept({ readOffset: 5 }, true), kept(null, false)]).toEqual([20, 5, 0])
})

test.each([
  [0, 1e9, 5000, 40],
  [9000, 1e9, 5000, 10],
  [3000, 1e9, 5000, 20],
  [9000, 200, 5000, 30],
  [9000, 0, 5000, 40],
  [9000, 1e9, 1500, 40],
])(
  'with a copy lag of %i ms or %i bytes, at %i ms the segments up to %i are due',
  (copyLagMs, copyLagBytes, wallMs, end) => {
    const segments = segmentsOf(5).map((each, i) => ({ ...each, largestTimestamp: 1000 * (i + 1) }))
    const log = logOf({ segments, active: segments[4], tier: { endOffset: 10 }, tiering: { copyLagMs, copyLagBytes } })
    expect([uploadDueOffset(log, wallMs, false), uploadDueOffset(log, wallMs, true)]).toEqual([end, 40])
  },
)

test('a follower with a full disk keeps an incomplete run, and watches the manifest until it is complete', async () => {
  const log = logOf({ partition: { isLeader: false }, logStartOffset: 0 })
  const mayComplete = ({ isPartial }: Run) => isPartial === true
  const view = { manifest, mayComplete, markedRuns: () => [], confirmAndAdopt: async () => undefined }
  const options = {
    call: async () => new Map(),
    storage: { isNearlyFull: true },
    starts: {
      advanceLocal: async (starts: { offset: number }[]) => Object.assign(log, { localStartOffset: starts[0]!.offset }),
    },
    tierFiles: { prepareEviction: async () => undefined },
    trustedMs: () => 0,
  }
  const evictions = new Evictions(log, view as unknown as TierView, options as unknown as EvictionsOptions)
  async function roundWith(adopted: Manifest) {
    view.manifest = adopted
    await evictions.adoptAndEvict(adopted, { throwIfOutdated: () => undefined } as unknown as ReplicaGuard)
    return [log.localStartOffset, evictions.isDue(), evictions.problem]
  }

  const repairedRuns = manifest.runs.with(1, { ...manifest.runs[1]!, isPartial: true })
  const repaired = { ...manifest, runs: repairedRuns }
  expect(await roundWith(repaired)).toEqual([10, true, expect.stringContaining('offsets 10 to 19')])
  expect(await roundWith(manifest)).toEqual([30, false, null])
})

test('the bytes from an incomplete run on do not count as room that an eviction could make', () => {
  const evictableWith = (tierRuns: object[]) =>
    evictableBytesOf(logOf({ logStartOffset: 0, tier: { runs: tierRuns, endOffset: 30 } }))
  expect(evictableWith(runs)).toBe(300)
  expect(evictableWith([runs[0]!, { ...runs[1]!, isPartial: true }, runs[2]!])).toBe(100)
})
