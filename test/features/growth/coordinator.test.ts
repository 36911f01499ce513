// A coordinator holds the children of a grown topic, and gives groups their first offsets in added partitions.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { BEGINNING, EARLIEST, LATEST } from '../../../src/base/model/offset-marks.ts'
import { assignmentBytes, readAssignment } from '../../../src/base/wire/consumer-protocol.ts'
import { NO_RESPONSE, type OffsetLookUp } from '../../../src/features/growth/coordinator/contract.ts'
import { type KeyMove, offsetOfBeginning, UNSEALED } from '../../../src/features/growth/model/growth.ts'
import { ORDERS, SETTINGS, subscription } from '../../groups/coordinator/harness.ts'
import { GrownBench, REBALANCE_INTERVAL_MS, REVIEW_MS } from './grown-bench.ts'

const begunAt = (timestamp: number) => offsetOfBeginning({ timestamp, mayBeFirst: false })

/** One classic member reads `orders`, which begins with one partition. */
class Play extends GrownBench {
  #memberId = ''
  #generation = 0

  /** Joins, and assigns itself that many partitions. Returns the token of the SyncGroup. */
  rejoin(count = this.count): number {
    const { bench } = this
    const isFirst = this.#memberId === ''
    const { id, token } = isFirst
      ? bench.joinDynamic()
      : { id: this.#memberId, token: bench.join({ member: this.#memberId }) }
    if (isFirst) bench.pass(SETTINGS.groupInitialRebalanceDelayMs)
    this.#memberId = id
    this.#generation = bench.response(token).generationId
    const partitions = Array.from({ length: count }, (_, i) => i)
    return bench.sync(id, this.#generation, {
      [id]: assignmentBytes([{ topic: 'orders', partitions }], subscription()),
    })
  }

  leave(): void {
    this.bench.leave([this.#memberId])
    this.#memberId = ''
  }

  partitionsIn(token: number): number[] {
    return readAssignment(this.bench.response(token).assignment)!.assignedPartitions.flatMap((each) => each.partitions)
  }

  commit(offsets: Record<number, number>): void {
    const member = { memberId: this.#memberId, generationIdOrMemberEpoch: this.#generation }
    expect(this.bench.commitErrors(this.bench.commit(offsets, member))).toEqual(Object.keys(offsets).map(() => 0))
  }

  /**
   * Lets the time between two rebalances pass, while leaders respond. Returns the member's new partitions, or null if
   * it need not rejoin.
   */
  next(offsetOf = this.leaders): number[] | null {
    for (let ms = 0; ms <= REBALANCE_INTERVAL_MS; ms += REVIEW_MS) this.tick(offsetOf)
    const error = this.bench.heartbeat(this.#memberId, this.#generation)
    return error === ErrorCode.RebalanceInProgress ? this.partitionsIn(this.rejoin()) : null
  }
}

function heldAt(cut: number): Play {
  const play = new Play()
  play.rejoin()
  play.commit({ 0: 10 })
  play.add(2, [cut])
  expect(play.partitionsIn(play.rejoin())).toEqual([0])
  return play
}

test('a child comes with the commit that reaches the cut, also under a new coordinator', () => {
  const play = heldAt(UNSEALED)
  play.commit({ 0: 30 })
  expect(play.next()).toBeNull()
  play.steps = [{ from: 1, to: 2, cuts: [50] }]
  play.commit({ 0: 49 })
  play.bench.restart()
  expect(play.next()).toBeNull()
  play.commit({ 0: 50 })
  expect(play.next()).toEqual([0, 1])
  expect(play.next()).toBeNull()
})

test('a commit need not pass the markers and aborted records before the cut', () => {
  const play = heldAt(50)
  const lastRecordAt = (offset: number) => (lookUp: OffsetLookUp) => (lookUp.fromOffset! <= offset ? offset : 50)
  expect(play.next(lastRecordAt(40))).toBeNull()
  play.commit({ 0: 41 })
  expect(play.next(() => -1)).toBeNull()
  expect(play.next(lastRecordAt(40))).toEqual([0, 1])
})

test('an offset of an open transaction frees nothing, and its commit does', () => {
  const play = heldAt(50)
  play.bench.commitPending({ 0: 50 })
  expect(play.next()).toBeNull()
  play.bench.end(1, true)
  expect(play.next()).toEqual([0, 1])
})

test('a group skips the copy of a compacted topic only while the parent has all its keys', () => {
  function offsetInChildAfter(...moves: KeyMove[]): [number[] | null, number] {
    const play = heldAt(50)
    play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'following' }] }]
    play.commit({ 0: 50 })
    expect(play.next()).toBeNull()
    play.steps = [{ from: 1, to: 2, cuts: [50], moves }]
    play.bench.topicsGrown(ORDERS)
    return [play.next(), play.bench.committed(1)]
  }
  expect(offsetInChildAfter({ phase: 'copied' })).toEqual([[0, 1], 50])
  expect(offsetInChildAfter({ phase: 'inherited' })).toEqual([null, 0])
  expect(offsetInChildAfter({ phase: 'dropping' })).toEqual([[0, 1], 0])
})

test('the offset in a copy follows that in the parent, so that a mirror knows what the group has read', () => {
  const play = heldAt(50)
  play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'copied' }] }]
  play.bench.topicsGrown(ORDERS)
  play.commit({ 0: 40 })
  expect([play.next(), play.bench.committed(1)]).toEqual([null, 40])
})

test('a new group waits until the leader of a parent has dropped the moved keys, but not for ever', () => {
  function waiting(): Play {
    const play = new Play()
    play.add(2, [50])
    play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'dropping', droppedBy: [2] }] }]
    expect(play.partitionsIn(play.rejoin())).toEqual([])
    expect(play.next()).toBeNull()
    return play
  }
  const served = waiting()
  served.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'dropping', droppedBy: [2, 1] }] }]
  expect(served.next()).toEqual([0])

  const stuck = waiting()
  const assignments = Array.from({ length: 20 }, () => stuck.next())
  expect(assignments.slice(0, 16)).toEqual(new Array(16).fill(null))
  expect(assignments).toContainEqual([0])
})

test('a grandchild waits for both cuts', () => {
  const play = heldAt(50)
  play.add(4, [80, 5])
  play.commit({ 0: 50 })
  expect(play.next()).toEqual([0, 1])
  play.commit({ 1: 5 })
  expect(play.next()).toEqual([0, 1, 3])
  play.commit({ 0: 80 })
  expect(play.next()).toEqual([0, 1, 2, 3])
})

test('a release gives out the children of the growths before it, and no later ones', () => {
  const play = heldAt(50)
  play.releasedUpTo = 2
  expect(play.next()).toEqual([0, 1])
  play.add(4, [80, 5])
  expect(play.partitionsIn(play.rejoin())).toEqual([0, 1])
})

test('a leader that knows more partitions than the coordinator waits for its metadata', () => {
  const play = new Play()
  play.rejoin()
  const token = play.rejoin(2)
  play.bench.pass(REBALANCE_INTERVAL_MS)
  expect(play.bench.response(token)).toBeUndefined()
  play.add(2, [50])
  play.completeConfirmations(true)
  expect(play.partitionsIn(token)).toEqual([0])
})

test.each(['the controller returns', 'its coordinator changes'])(
  'a group goes on with the known partitions without a controller, and gets the others when %s',
  (event) => {
    const play = new Play()
    play.hasController = false
    const token = play.rejoin(2)
    play.completeConfirmations(false)
    expect([play.partitionsIn(token), play.next()]).toEqual([[0], null])

    play.add(2)
    if (event === 'the controller returns') play.hasController = true
    else play.bench.restart()
    expect([play.next(), play.next()]).toEqual([[0, 1], null])
    play.bench.restart()
    expect(play.next()).toBeNull()
  },
)

test('a partition that does not exist stays in an assignment, after a proof that began later than it came', () => {
  const play = new Play()
  play.rejoin(2)
  play.leave()
  const token = play.rejoin(3)
  play.completeConfirmations(true)
  expect(play.bench.response(token)).toBeUndefined()
  play.completeConfirmations(true)
  expect(play.partitionsIn(token)).toEqual([0, 1, 2])
})

test('a coordinator with outdated metadata lets no group skip a copy whose parent is dropping its keys', () => {
  const play = heldAt(50)
  play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'copied' }] }]
  play.bench.topicsGrown(ORDERS)
  play.hasController = false
  play.commit({ 0: 50 })
  expect([play.next(), play.bench.committed(1)]).toEqual([null, 0])
  play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'dropping' }] }]
  play.hasController = true
  expect([play.next(), play.bench.committed(1)]).toEqual([[0, 1], 0])
})

test('a proof covers only what a group has read before it began', () => {
  const play = heldAt(50)
  play.steps = [{ from: 1, to: 2, cuts: [50], moves: [{ phase: 'copied' }] }]
  play.bench.topicsGrown(ORDERS)
  play.bench.pass(REVIEW_MS)
  play.commit({ 0: 50 })
  play.completeConfirmations(true)
  expect(play.bench.committed(1)).toBe(10)
})

test('a group that reads a topic begins each added partition at 0, and no other group does', () => {
  const play = new Play()
  const { bench } = play
  bench.commit({ 0: 10 })
  bench.topicIds.set('other', 'otherAAAAAAAAAAAAAAAAA')
  bench.commit({ 0: 10 }, { groupId: 'elsewhere' }, 9, { name: 'other' })
  bench.holds = true
  play.add(3)
  // The offsets count before they are durable, or a member would begin at the end meanwhile.
  expect([0, 1, 2].map((partition) => bench.committed(partition))).toEqual([10, 0, 0])
  expect(bench.committed(1, 'elsewhere')).toBe(-1)

  bench.holds = false
  bench.settle()
  bench.commit({ 1: 4 })
  bench.restart()
  expect([1, 2].map((partition) => bench.committed(partition))).toEqual([4, 0])
})

function addedBeforeAnyCommit(): Play {
  const play = new Play()
  play.rejoin()
  play.add(2)
  return play
}

test('a group that commits nothing begins an added partition at 0 only once', () => {
  const play = addedBeforeAnyCommit()
  // A monitor asks before the member does, and the member asks twice.
  expect(play.bench.committed(1)).toBe(0)
  play.rejoin()
  expect([0, 1, 1].map((partition) => play.bench.committed(partition))).toEqual([-1, 0, 0])
  play.leave()
  play.rejoin()
  expect(play.bench.committed(1)).toBe(-1)
})

test('a new coordinator offers the start only to the member that has the added partition', () => {
  const play = addedBeforeAnyCommit()
  play.rejoin()
  play.bench.restart()
  expect(play.bench.committed(1)).toBe(0)
  play.rejoin()
  expect(play.bench.committed(1)).toBe(-1)
})

test("a group's first commit stores its starts, and replaces those of its own partitions", () => {
  const play = addedBeforeAnyCommit()
  play.add(3)
  play.rejoin()
  play.commit({ 2: 7 })
  play.leave()
  play.bench.pass(600_000)
  play.bench.restart()
  expect([0, 1, 2].map((partition) => play.bench.committed(partition))).toEqual([-1, 0, 7])
})

test('a coordinator that has missed an addition makes up for it when it loads', () => {
  const play = new Play()
  play.bench.commit({ 0: 10 })
  play.add(2, undefined, false)
  play.bench.restart()
  expect(play.bench.committed(1)).toBe(0)
})

test.each([LATEST, 3000])('a later group that begins at %i gets the children although it commits nothing', (time) => {
  const play = new Play()
  play.add(2, [50])
  play.rejoin()
  let parentEnd = 70
  const offsetOf = ({ timestamp, partition }: OffsetLookUp) =>
    ({ [LATEST]: partition === 0 ? parentEnd : 20, [BEGINNING]: begunAt(time), 3000: -1 })[timestamp] ?? 0
  expect(play.next(offsetOf)).toBeNull()
  parentEnd = 500
  expect([1, 2, 3].map(() => play.next(offsetOf)).at(-1)).toEqual([0, 1])
  // The member may not have handled what the parent has got meanwhile.
  expect([play.bench.committed(0), play.bench.committed(1)]).toEqual([70, 20])
})

test.each(['leaves', 'loses its coordinator'])('a later group that %s while it is held skips nothing', (event) => {
  const play = new Play()
  play.add(2, [50])
  play.rejoin()
  play.commit({ 0: 20 })
  if (event === 'leaves') play.leave()
  else play.bench.restart()
  play.next(({ timestamp, fromOffset }) => (timestamp === LATEST ? 9 : (fromOffset ?? 0)))
  expect(play.bench.committed(1)).toBe(0)
})

test.each([
  ['at the end', begunAt(LATEST), 20],
  ['somewhere unknown', offsetOfBeginning(null), 3],
  ['at a time', begunAt(1000), 12],
  ['at a time that the child has reached later', begunAt(2000), 20],
  ['at a time that the child has not reached', begunAt(3000), 20],
  ['at a time for which the child does not respond', begunAt(4000), 3],
])('a later group that has begun the parent %s skips nothing in the child', (_, beginning, start) => {
  const play = new Play()
  play.add(2, [50])
  expect(play.partitionsIn(play.rejoin())).toEqual([0])

  // The child has the offsets 3 to 20 when the group begins, and more by the time of its first commit.
  let childEnd = 20
  const byTime = { 1000: 12, 2000: 60, 3000: -1, 4000: NO_RESPONSE }
  const offsetOf = ({ timestamp, fromOffset }: OffsetLookUp) =>
    ({ [LATEST]: childEnd, [EARLIEST]: 3, [BEGINNING]: beginning, ...byTime })[timestamp] ?? fromOffset!
  expect(play.next(offsetOf)).toBeNull()
  childEnd = 99
  play.commit({ 0: 70 })
  expect(play.next(offsetOf)).toEqual([0, 1])
  expect(play.bench.committed(1)).toBe(start)
})
