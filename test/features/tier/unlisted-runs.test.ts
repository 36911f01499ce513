// What becomes of runs that no manifest lists: in a leader's sweep, and in a repair.
import { expect, test } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { realRandom } from '../../../src/base/lib/real-env.ts'
import { emptyBatchAt } from '../../../src/base/wire/record-batch-builder.ts'
import { emptyManifest, extended } from '../../../src/features/tier/service/format/manifest.ts'
import { compactRuns } from '../../../src/features/tier/service/partition/compaction.ts'
import { IndexCache } from '../../../src/features/tier/service/partition/index-cache.ts'
import { PartitionFolder } from '../../../src/features/tier/service/partition/partition-folder.ts'
import { RunChecker } from '../../../src/features/tier/service/partition/run-checker.ts'
import { RunReader } from '../../../src/features/tier/service/partition/run-reader.ts'
import { RunWriter, UNPACED } from '../../../src/features/tier/service/partition/run-writer.ts'
import { TierWriter } from '../../../src/features/tier/service/partition/tier-writer.ts'
import { planned } from '../../../src/features/tier/service/repair/rebuild.ts'
import { surveyPartition } from '../../../src/features/tier/service/repair/survey.ts'
import { MemoryStore } from '../../../src/features/tier/service/stores/memory-store.ts'
import { KeyHash } from '../../../src/storage/cleaner/key-hash.ts'
import { numbers } from '../../kit/tiered-topic.ts'

const topic = { name: 't', partitions: 1, replicationFactor: 1, configs: {} }
const empty = emptyManifest('id', topic)
const leader = (endOffset: number) => ({
  topicId: 'id',
  topic,
  leaderEpoch: 5,
  startOffset: 0,
  localStartOffset: 0,
  endOffset,
  epochs: [[0, 0] as const],
})

function partition() {
  const folder = new PartitionFolder(new MemoryStore(), 't', 0, realRandom)
  const writer = new TierWriter(folder, new RunChecker(folder, crc32c))
  async function upload(
    baseOffset: number,
    endOffset: number,
    uploader = 0,
    epoch = 0,
    name = folder.newName(baseOffset, uploader),
  ) {
    const run = new RunWriter(folder, name, { crc32c, pace: UNPACED }, 200)
    for (const offset of numbers(baseOffset, endOffset)) await run.add(emptyBatchAt(offset, epoch, crc32c))
    return run.finish({ baseOffset, endOffset, writtenMs: 1 }, { aborted: [], producers: [] })
  }
  return {
    folder,
    writer,
    upload,
    list: async (...runs: Awaited<ReturnType<typeof upload>>[]) =>
      folder.writeManifest(null, extended(empty, runs, [[0, 0]])),
    append: (baseOffset: number, endOffset: number) =>
      writer.append(leader(100), [{ baseOffset, endOffset }], (_, name) => upload(baseOffset, endOffset, 5, 0, name)),
    has: async ({ name }: { name: string }) => (await folder.listGroups()).some((each) => each.name === name),
    survey: (isInUse = false) =>
      surveyPartition({
        folder,
        crc32c,
        fallbackManifest: empty,
        isInUse,
        hasGaps: false,
        depth: 'full',
        savedRange: null,
      }),
  }
}

test("a predecessor's upload goes once the manifest has all its offsets", async () => {
  const { upload, list, append, has } = partition()
  await list(await upload(0, 10))
  const left = await upload(10, 30)
  await append(10, 20)
  expect(await has(left)).toBe(true)
  await append(20, 30)
  expect(await has(left)).toBe(false)
})

test.each(['claim', 'shorter log'])('it stays after a %s, although new records get its offsets', async (how) => {
  const { writer, upload, list, append, has } = partition()
  await list(await upload(0, 10))
  const left = await upload(10, 30)
  await (how === 'claim' ? writer.claim(leader(100), false) : writer.align(leader(15), null))
  await append(10, 40)
  await writer.align({ ...leader(100), startOffset: 40, localStartOffset: 40 }, null)
  expect(await has(left)).toBe(true)
})

test('a manifest from before a compaction costs no compacted run, and a repair lists that', async () => {
  const { folder, upload, list, append, has, survey } = partition()
  await list(await upload(0, 10), await upload(10, 20))
  await folder.removeGroups((await folder.listGroups()).slice(1))
  const compacted = await upload(0, 20)
  await append(20, 30)
  expect(await has(compacted)).toBe(true)
  expect(planned(await survey()).runs).toMatchObject([{ name: compacted.name }, { baseOffset: 20 }])
})

// A run is its first offset, its end, its uploader's epoch and the epoch of its records.
test.each<[string, [number, number, number, number][], string[], number[][]]>([
  [
    'replicas that rolled elsewhere',
    [
      [0, 20, 0, 0],
      [0, 15, 1, 0],
      [15, 30, 1, 0],
    ],
    ['0-15 by 1', '15-30 by 1'],
    [],
  ],
  [
    'a truncated tier',
    [
      [0, 20, 0, 0],
      [20, 30, 0, 0],
      [10, 30, 2, 2],
    ],
    ['0-10 by 0', '10-30 by 2'],
    [],
  ],
  [
    'a longer run of a lost log',
    [
      [0, 10, 0, 0],
      [10, 30, 0, 0],
      [10, 20, 9, 9],
    ],
    ['0-10 by 0', '10-20 by 9'],
    [],
  ],
  [
    'a gap',
    [
      [5, 10, 0, 0],
      [20, 30, 0, 0],
    ],
    ['5-10 by 0', '10-20 by undefined', '20-30 by 0'],
    [[10, 20]],
  ],
])('a manifest is rebuilt from %s', async (_, runs, expected, losses) => {
  const { upload, survey } = partition()
  for (const run of runs) await upload(...run)
  const { pieces, findings } = await survey()
  expect(pieces.map(({ baseOffset, endOffset, scan }) => `${baseOffset}-${endOffset} by ${scan?.leaderEpoch}`)).toEqual(
    expected,
  )
  expect(findings.filter(({ kind }) => kind === 'loss').map(({ offsets }) => offsets)).toEqual(losses)
})

test('uploads in flight are no gap while their leader runs', async () => {
  const { upload, list, survey } = partition()
  await list(await upload(0, 10))
  await upload(20, 30)
  expect((await survey(true)).findings).toEqual([])
  expect((await survey(false)).findings).toContainEqual(expect.objectContaining({ kind: 'loss', offsets: [10, 20] }))
})

test('a run of several objects loses only the one that is missing, also without its index', async () => {
  const { folder, upload, list, survey } = partition()
  const run = await upload(0, 12)
  await list(run)
  for (const extension of ['1.log', 'index']) {
    await folder.store.remove(folder.keyOf(run.name, extension))
    expect((await survey()).findings.flatMap(({ offsets = [] }) => offsets)).toEqual([3, 6])
  }
})

test('a compaction neither merges an incomplete run nor lets it pass for complete', async () => {
  const { folder, writer, upload, list } = partition()
  const incompleteRun = { ...(await upload(10, 20)), isPartial: true as const }
  await list(await upload(0, 10), incompleteRun, await upload(20, 30), await upload(30, 40))

  const transfers = { crc32c, pace: UNPACED }
  const reader = new RunReader(folder, new IndexCache(), transfers)
  const memory = { mapBytes: 2 ** 16, mapLoadFactor: 0.9 }
  const job = { endOffset: 40, keptOffset: 40, timeMs: 1, deleteRetentionMs: 0, groupBytes: 2 ** 20 }
  await compactRuns(leader(40), job, { writer, reader, transfers, hash: new KeyHash(realRandom), memory })

  const { runs } = (await folder.readManifest())!.manifest
  expect(runs.map(({ baseOffset, isPartial }) => [baseOffset, isPartial])).toEqual([
    [0, undefined],
    [10, true],
    [20, undefined],
  ])
  expect(runs[1]!.name).not.toBe(incompleteRun.name)
})
