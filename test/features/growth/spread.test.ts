// While children are held, the partitions that a group may read stay spread over its members.
import { expect, test } from 'vitest'
import { GrownBench, REBALANCE_INTERVAL_MS } from './grown-bench.ts'
import { ClassicTeam, numberOf, TEAM_KINDS, TEAMS, type Team } from './teams.ts'

const CUT = 50
const SETTLED_MS = REBALANCE_INTERVAL_MS + 1000

const sizesOf = ({ owned }: Team) => owned.map(({ length }) => length).sort()

/** The group has committed offset 1 in each partition, and the topics then grow. */
function growBehind(grown: GrownBench, team: Team, times: number): void {
  const { count, topics } = grown
  for (const topic of topics) team.commit({ ...new Array(count).fill(1) }, topic)
  grown.add(count * times, new Array(count).fill(CUT))
  team.refresh()
}

function addTopic({ bench }: GrownBench, name: string, partitionCount: number): void {
  bench.topicIds.set(name, name.padEnd(22, 'A'))
  bench.partitionCounts.set(name, partitionCount)
}

test.each(TEAM_KINDS)('a growth moves no partition of a %s group, and children go to the idle members', (kind) => {
  const grown = new GrownBench(2)
  const team = TEAMS[kind](grown)
  team.join()
  team.join()
  const before = team.owned
  growBehind(grown, team, 3)
  team.join()
  team.join()
  team.pass(SETTLED_MS)
  expect(team.owned).toEqual([...before, [], []])

  team.commit({ 0: CUT })
  team.pass(SETTLED_MS)
  expect([team.owned.slice(0, 2), team.owned.slice(2).sort()]).toEqual([before, [['orders-2'], ['orders-4']]])
  team.commit({ 1: CUT })
  team.pass(SETTLED_MS)
  expect(sizesOf(team)).toEqual([1, 1, 2, 2])
})

test.each(TEAM_KINDS)('the members that join and leave a held %s group share its parents evenly', (kind) => {
  const grown = new GrownBench(6)
  const team = TEAMS[kind](grown)
  team.join()
  growBehind(grown, team, 4)
  const sizes = [2, 3, 4, 5, 6].map(() => {
    team.join()
    return sizesOf(team).join('')
  })
  expect(sizes).toEqual(['33', '222', '1122', '11112', '111111'])

  for (const member of team.members.slice(1, 4)) team.leave(member)
  team.pass(1000)
  expect(sizesOf(team)).toEqual([2, 2, 2])
})

test.each(['classic range', 'consumer range'] as const)('topics that grow alike stay joined in a %s group', (kind) => {
  const grown = new GrownBench(2)
  addTopic(grown, 'payments', 2)
  grown.topics.push('payments')
  const team = TEAMS[kind](grown)
  team.join(grown.topics)
  team.join(grown.topics)
  growBehind(grown, team, 3)
  team.join(grown.topics)
  team.commit({ 0: CUT, 1: CUT })
  team.commit({ 1: CUT }, 'payments')
  team.pass(SETTLED_MS)

  const numbers = team.owned.map((names) => new Set(names.map(numberOf)))
  expect([team.owned.flat().length, numbers.map(({ size }) => size)]).toEqual([10, [2, 2, 2]])
  expect(team.owned.findIndex((names) => names.includes('payments-0'))).toBe(0)
  expect(team.owned.findIndex((names) => names.includes('payments-1'))).toBe(1)
})

test.each(['classic range', 'classic sticky', 'consumer range', 'consumer uniform'] as const)(
  'an idle member of a %s group gets no topic that it does not subscribe to',
  (kind) => {
    const grown = new GrownBench(4)
    addTopic(grown, 'payments', 1)
    const team = TEAMS[kind](grown)
    for (const topic of ['orders', 'payments', 'payments']) team.join([topic])
    growBehind(grown, team, 2)
    team.join()
    expect(team.owned.map((names) => names.filter((name) => name.startsWith('orders')).length)).toEqual([2, 0, 0, 2])
    expect(team.owned.flat()).toContain('payments-0')
  },
)

test("an application's own assignor keeps its places", () => {
  const grown = new GrownBench(2)
  const team = new ClassicTeam(grown, 'by-region')
  team.join()
  team.join()
  growBehind(grown, team, 3)
  expect(team.owned).toEqual([['orders-0', 'orders-1'], []])
})

test('a cooperative leader that moves a partition is not taken to have outdated metadata', () => {
  const grown = new GrownBench(2)
  const team = new ClassicTeam(grown, 'cooperative-sticky')
  team.join()
  growBehind(grown, team, 2)
  team.commit({ 0: CUT, 1: CUT })
  team.pass(SETTLED_MS)

  const { bench } = grown
  const [leader] = team.members
  const errors: number[] = []
  team.moving = ['orders-3']
  // The second round of the rebalance begins with a JoinGroup, and a heartbeat may come before it.
  const refresh = team.refresh.bind(team)
  team.refresh = () => {
    errors.push(bench.heartbeat(leader!.id, leader!.epoch))
    refresh()
  }
  team.refresh()
  expect([errors, sizesOf(team)]).toEqual([[0, 0], [4]])
})

test('an eager group whose parents end one by one spends most of its time reading', () => {
  const parentCount = 20
  const grown = new GrownBench(parentCount)
  const team = new ClassicTeam(grown, 'range')
  team.join()
  team.join()
  growBehind(grown, team, 2)
  team.rejoinMs = 3000
  team.rebalanceCount = 0
  for (let parent = 0; parent < parentCount; parent++) {
    team.commit({ [parent]: CUT })
    team.pass(2000)
  }
  team.pass(SETTLED_MS)
  expect(sizesOf(team)).toEqual([parentCount, parentCount])
  expect(team.rebalanceCount).toBeLessThanOrEqual(5)
})
