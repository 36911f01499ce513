// One partition's leaders write to a store that delays, fails and loses calls. Deposed leaders go on, with records that
// were never committed. The manifest's code is the broker's. The logs are a model, in which a record is its leader
// epoch.
//
// After every step the store must have each record from the start up to what any replica may have evicted.
import assert from 'node:assert/strict'
import { setImmediate as settled } from 'node:timers/promises'
import { Damaged } from '../../../../src/features/tier/service/format/documents.ts'
import { confirmedEnd, epochAt, type Manifest } from '../../../../src/features/tier/service/format/manifest.ts'
import { PartitionFolder } from '../../../../src/features/tier/service/partition/partition-folder.ts'
import { type Leader, type Span, TierWriter } from '../../../../src/features/tier/service/partition/tier-writer.ts'
import { MemoryStore } from '../../../../src/features/tier/service/stores/memory-store.ts'
import type { Store } from '../../../../src/features/tier/service/stores/store.ts'
import type { EpochStarts } from '../../../../src/storage/log/tier-state.ts'
import { Random } from '../../../kit/random.ts'

const STEPS = 250
const PAGE_RUNS = 3
const TOPIC = { name: 't', partitions: 1, replicationFactor: 3, configs: {} }

export type Bug = (writer: TierWriter) => void

/** Resolves to the number of evicted records. */
export async function runHistory(seed: number, bug?: Bug): Promise<number> {
  const random = new Random(seed)
  const names = {
    uint32: () => random.below(2 ** 31),
    bytes: (count: number) => Uint8Array.from({ length: count }, () => random.below(256)),
  }
  const memory = new MemoryStore()
  const inFlight = [] as (() => void)[]
  const folderIn = (store: Store) => new PartitionFolder(store, 't', 0, names, PAGE_RUNS)
  const writerTo = (store: Store) =>
    new TierWriter(folderIn(store), {
      readEndOffset: async ({ baseOffset, logKeys }) =>
        baseOffset + ((await store.get(logKeys[0]!))?.bytes.length ?? 0),
      check: async ({ name }) =>
        (await store.get(observer.keyOf(name, '0.log'))) ? null : new Damaged(name, 'is missing'),
    })
  const observer = folderIn(memory)
  let committed = 0
  let evicted = 0

  const send = <Result>(call: () => Promise<Result>) =>
    new Promise<Result>((resolve, reject) => {
      if (random.chance(12)) inFlight.push(() => reject(new Error('timed out')))
      if (random.chance(25)) inFlight.push(() => reject(new Error('refused')))
      else inFlight.push(() => call().then((result) => inFlight.push(() => resolve(result))))
    })
  const failingStore = (): Store => ({
    put: (...args) => send(() => memory.put(...args)),
    get: (key) => send(() => memory.get(key)),
    list: (folder) => send(() => memory.list(folder)),
    remove: (key) => send(() => memory.remove(key)),
    close: () => undefined,
  })
  const elect = (leaderEpoch: number, epochs: EpochStarts, startOffset: number) => {
    const writer = writerTo(failingStore())
    bug?.(writer)
    return {
      writer,
      isBusy: false,
      committed,
      topicId: 'id',
      topic: TOPIC,
      leaderEpoch,
      epochs,
      startOffset,
      localStartOffset: startOffset,
      endOffset: committed,
    }
  }
  const leaders = [elect(0, [[0, 0]], 0)]
  const recordsOf = (epochs: EpochStarts, { baseOffset, endOffset }: Span) =>
    Buffer.from(Array.from({ length: endOffset - baseOffset }, (_, i) => epochAt(epochs, baseOffset + i)))

  async function round(writer: TierWriter, leader: Leader, limit: number): Promise<Manifest> {
    const { endOffset: from } = await writer.align(leader, () => undefined)
    const spans: Span[] = []
    for (let at = from; at < limit && spans.length < 3; at = spans.at(-1)!.endOffset)
      spans.push({ baseOffset: at, endOffset: Math.min(limit, at + 1 + random.below(6)) })
    return writer.append(leader, spans, async (span, name) => {
      await writer.folder.store.put(writer.folder.keyOf(name, '0.log'), recordsOf(leader.epochs, span))
      return { ...span, name, bytes: 1, largestTimestamp: 0, writtenMs: 0 }
    })
  }

  async function check(): Promise<string[]> {
    const revision = await observer.readManifest()
    const leader = leaders.at(-1)!
    if (revision === null) return []
    const { manifest, pages } = revision
    assert(
      manifest.startOffset <= leader.startOffset && Math.max(manifest.endOffset, leader.startOffset) >= evicted,
      'evicted records are not in the manifest',
    )
    for (const [i, run] of manifest.runs.entries()) {
      assert(
        i === 0 ? run.baseOffset <= manifest.startOffset : run.baseOffset === manifest.runs[i - 1]!.endOffset,
        'the runs have a gap',
      )
      assert(
        memory.objects.get(observer.keyOf(run.name, '0.log'))?.bytes.equals(recordsOf(leader.epochs, run)),
        'an object is missing or wrong',
      )
    }
    for (const page of pages.keys()) assert(memory.objects.has(observer.keyOf(page, 'page')), 'a page is missing')
    evicted = Math.max(evicted, confirmedEnd(manifest, leader))
    return [...pages.keys(), ...manifest.runs.map(({ name }) => name)]
  }

  const deliver = () => inFlight.splice(random.chance(3) ? random.below(inFlight.length) : -1, 1)[0]?.()
  for (let step = 0; step < STEPS; step++) {
    const current = leaders.at(-1)!
    const any = random.oneOf(leaders.slice(-2))
    if (random.chance(4)) any.endOffset += random.below(5)
    if (random.chance(6)) current.committed = committed = current.endOffset
    if (random.chance(50))
      current.localStartOffset = current.startOffset = Math.max(current.startOffset, random.below(evicted + 1))
    if (random.chance(60))
      leaders.push(
        elect(
          leaders.length,
          [...current.epochs.filter(([, start]) => start < committed), [leaders.length, committed]],
          current.startOffset,
        ),
      )
    if (!any.isBusy) {
      any.isBusy = true
      const done = () => Object.assign(any, { isBusy: false })
      round(any.writer, { ...any }, any.committed).then(done, done)
    }
    deliver()
    await settled()
    await check()
  }
  for (; inFlight.length > 0; await check()) await settled(deliver())
  const writer = writerTo(memory)
  while (evicted < committed || writer.folder.lastSeen === null)
    await round(writer, leaders.at(-1)!, committed).then(check)
  assert.equal(memory.objects.size, (await check()).length + 1, 'an orphan is left')
  return evicted
}
