// A group gets the children when it has nothing to read in their parent, although it has no commit there.
import { expect, test } from 'vitest'
import { BEGINNING, EARLIEST, LATEST, UNFETCHED_FOR } from '../../../src/base/model/offset-marks.ts'
import { NO_RESPONSE, type OffsetLookUp } from '../../../src/features/growth/coordinator/contract.ts'
import { offsetOfBeginning, readerOf } from '../../../src/features/growth/model/growth.ts'
import { PositionNotes } from '../../../src/features/growth/shard/position-notes.ts'
import { GrownBench } from './grown-bench.ts'
import { numberOf, TEAM_KINDS, TEAMS, type Team } from './teams.ts'

const READER = readerOf({ clientId: 'client', clientHost: '/10.0.0.1' })
const SERVED_MS = 25_000
/** The members have this `max.poll.interval.ms`. */
const POLL_INTERVAL_MS = 60_000
const LONG_MS = 3 * POLL_INTERVAL_MS
const NOT_EAGER = ['classic cooperative', 'consumer uniform'] as const

/** `orders` has two partitions with 50 old records each. One member reads it, and its leaders take notes. */
class Play extends GrownBench {
  readonly team: Team
  readonly ends = [50, 50, 0, 0, 0, 0, 0, 0]
  /** The offsets at which the member has begun each partition. */
  readonly begun: number[][] = this.ends.map(() => [])
  reset: number
  lastRecordMs = 0
  readonly #notes = this.ends.map(() => new PositionNotes())

  constructor(kind: keyof typeof TEAMS, reset: number) {
    super(2)
    this.reset = reset
    this.leaders = (lookUp) => this.#find(lookUp)
    this.team = TEAMS[kind](this)
    this.team.onGained = (name) => this.#begin(numberOf(name))
  }

  get partitions(): number[] {
    return this.team.owned.flat().map(numberOf)
  }

  run(ms: number): this {
    this.team.join()
    this.team.pass(ms)
    return this
  }

  stop(): void {
    this.team.leave(this.team.members[0]!)
  }

  grow(): this {
    this.add(2 * this.count, this.ends.slice(0, this.count))
    return this
  }

  write(partition: number, count: number): void {
    this.ends[partition]! += count
    if (partition < 2) this.lastRecordMs = this.wallMs
  }

  lookUpEnd(partition: number): void {
    this.#notes[partition]!.note(READER, LATEST, this.bench.nowMs)
  }

  fetch(partition: number, offset: number): void {
    this.#notes[partition]!.noteFetch(offset, 0, this.bench.nowMs)
  }

  #begin(partition: number): void {
    const committed = this.bench.committed(partition)
    const notes = this.#notes[partition]!
    const offset = committed >= 0 ? committed : this.reset === LATEST ? this.ends[partition]! : 0
    this.begun[partition]!.push(offset)
    if (this.steps.length === 0) return
    // librdkafka remembers the first offset of a partition that it has fetched.
    const knowsFirst = this.reset === EARLIEST && this.begun[partition]!.length > 1
    if (committed < 0 && !knowsFirst) notes.note(READER, this.reset, this.bench.nowMs)
    this.fetch(partition, offset)
  }

  #find({ partition, timestamp, fromOffset, toOffset, reader, withinMs }: OffsetLookUp): number {
    const { nowMs } = this.bench
    if (timestamp === UNFETCHED_FOR) return nowMs - this.#notes[partition]!.unfetchedSince(toOffset!, 0, nowMs)
    if (timestamp === BEGINNING)
      return offsetOfBeginning(this.#notes[partition]!.beginningOf(reader!, this.bench.nowMs - withinMs!, true))
    if (timestamp >= 0) return timestamp > this.lastRecordMs ? -1 : 50
    return timestamp === LATEST ? this.ends[partition]! : (fromOffset ?? 0)
  }
}

test.each(TEAM_KINDS)(
  'a %s group that began at the end gets the child of a parent that has been quiet since',
  (kind) => {
    const play = new Play(kind, LATEST).run(1000)
    play.team.commit({ 1: 50 })
    play.grow().write(2, 7)
    play.team.pass(SERVED_MS)
    expect([play.partitions, play.begun[2]![0]]).toEqual([[0, 1, 2, 3], 0])

    // The group commits, so its start in the parent is stored.
    play.stop()
    play.bench.restart()
    expect(play.run(0).partitions).toEqual([0, 1, 2, 3])
  },
)

test.each(TEAM_KINDS)('a %s group that never commits gets the children, and replays nothing later', (kind) => {
  const play = new Play(kind, LATEST).run(POLL_INTERVAL_MS)
  play.write(0, 5)
  play.grow().write(2, 7)
  play.team.pass(POLL_INTERVAL_MS + SERVED_MS)
  expect([play.partitions, play.begun[2]]).toEqual([[0, 1, 2, 3], [0]])

  for (const _ of [1, 2]) {
    play.stop()
    play.write(0, 100)
    play.write(2, 100)
    const [parentEnd, , childEnd] = play.ends
    play.run(1000)
    // These records come while the child is held.
    play.write(0, 1)
    play.write(2, 1)
    play.team.pass(SERVED_MS)
    expect([play.partitions, play.begun[0]!.at(-1), play.begun[2]!.at(-1)]).toEqual([[0, 1, 2, 3], parentEnd, childEnd])
  }
  expect(play.bench.everyCommitted()).toEqual([])
})

test.each(TEAM_KINDS)('a %s group that never commits keeps its children under a new coordinator', (kind) => {
  const play = new Play(kind, LATEST).grow().run(SERVED_MS)
  play.team.pass(600_000)
  play.bench.restart()
  play.team.join()
  expect(play.partitions.toSorted()).toEqual([0, 1, 2, 3])
})

test.each(TEAM_KINDS)('a %s group that never commits follows a second growth', (kind) => {
  const play = new Play(kind, LATEST).grow().run(POLL_INTERVAL_MS)
  play.write(0, 5)
  play.write(2, 5)
  play.grow().team.pass(POLL_INTERVAL_MS + SERVED_MS)
  expect(play.partitions).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
})

test.each(TEAM_KINDS)('a %s group that began at the first record waits while it fetches before the cuts', (kind) => {
  const play = new Play(kind, EARLIEST).run(1000).grow()
  for (let ms = 0; ms < LONG_MS; ms += 1000) {
    // Another client with the same id and host asks for the end.
    play.lookUpEnd(0)
    if (ms % (POLL_INTERVAL_MS / 2) === 0) for (const parent of [0, 1]) play.fetch(parent, 49)
    play.team.pass(1000)
    expect(play.partitions.filter((partition) => partition >= 2)).toEqual([])
  }
  play.team.commit({ 0: 50 })
  play.team.pass(SERVED_MS)
  expect([play.partitions, play.begun[2]]).toEqual([[0, 1, 2], [0]])
})

test.each(TEAM_KINDS)('a %s group that has run from the end is held when it returns with `earliest`', (kind) => {
  const play = new Play(kind, LATEST).grow()
  play.write(2, 7)
  play.run(SERVED_MS).stop()
  play.reset = EARLIEST
  expect(play.run(POLL_INTERVAL_MS).partitions).toEqual([0, 1])
  play.team.commit({ 0: 50 })
  play.team.pass(SERVED_MS)
  expect(play.begun[2]).toEqual([7, 0])
})

test.each(TEAM_KINDS)(
  'a %s group without commits gets a child a poll interval after its last fetch before the cut',
  (kind) => {
    const play = new Play(kind, EARLIEST).run(1000).grow()
    play.write(2, 7)
    play.team.pass(SERVED_MS)
    play.fetch(0, 49)
    play.fetch(1, 49)
    play.team.pass(POLL_INTERVAL_MS - 1000)
    expect(play.partitions).toEqual([0, 1])
    play.fetch(0, 50)
    play.fetch(1, 49)
    play.team.pass(SERVED_MS)
    expect([play.partitions, play.begun[2]]).toEqual([[0, 1, 2], [0]])
  },
)

test.each(NOT_EAGER)('a %s group without commits keeps a parent that has records, and so skips none', (kind) => {
  const play = new Play(kind, LATEST).run(LONG_MS)
  play.write(0, 5)
  play.grow().team.pass(LONG_MS)
  expect([play.partitions, play.begun[0]]).toEqual([[0, 1, 2, 3], [50]])
})

test.each(NOT_EAGER)('a %s group that commits keeps a parent whose records it may have yet to handle', (kind) => {
  const play = new Play(kind, LATEST).run(1000)
  play.team.commit({ 1: 50 })
  play.write(0, 5)
  play.grow().team.pass(LONG_MS)
  expect([play.partitions, play.begun[0]]).toEqual([[0, 1, 3], [50]])
})

test.each([
  ['does not respond', NO_RESPONSE],
  ['runs the last release', offsetOfBeginning({ timestamp: LATEST, mayBeFirst: false })],
])('a group that has read a parent before stays held if its leader %s', (_, response) => {
  const play = new Play('classic range', LATEST).run(1000).grow()
  const { leaders } = play
  play.leaders = (lookUp) =>
    ({ [BEGINNING]: response, [UNFETCHED_FOR]: NO_RESPONSE })[lookUp.timestamp] ?? leaders(lookUp)
  play.team.pass(LONG_MS)
  expect(play.partitions).toEqual([0, 1])
})

test('a reset of a stopped group does not store the starts of its last run', () => {
  const play = new Play('classic range', LATEST).grow()
  play.write(2, 7)
  play.run(SERVED_MS).stop()
  play.bench.commit({ 0: 0 })
  expect(play.bench.everyCommitted()).toEqual(['g orders 0: 0'])
})
