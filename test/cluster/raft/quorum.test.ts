// The quorum's machine, step by step. Elections with several nodes under faults: test/simulation/quorum.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { LogOutline, type LogState } from '../../../src/cluster/raft/machine/log-outline.ts'
import type { ElectionState, QuorumEffect, QuorumEvent } from '../../../src/cluster/raft/machine/quorum-border.ts'
import { QuorumMachine } from '../../../src/cluster/raft/machine/quorum-machine.ts'
import type { FetchRequest, VoteRequest } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import { majorityEnd } from '../../../src/cluster/raft/machine/replicas.ts'
import { uuid } from '../metadata/records.ts'

const TIMES = {
  electionTimeoutMs: 1000,
  fetchTimeoutMs: 2000,
  fetchWaitMsMax: 500,
  requestTimeoutMs: 2000,
  retryMs: 20,
  deadLeaderMs: 150,
}
const EMPTY: LogState = {
  startOffset: 0,
  endOffset: 0,
  epochs: [],
  snapshot: null,
  voterSets: [],
  hasDynamicVoters: false,
}
const voters = [1, 2, 3].map((id) => ({
  id,
  directoryId: uuid(id),
  endpoints: [{ name: 'C', host: `node-${id}`, port: 9 }],
}))

/** Node 1 of so many voters. A step returns its effects as short lines. */
function node(
  voterCount: number,
  log: Partial<LogState> = {},
  persisted: ElectionState | null = null,
  hasLostLog = false,
) {
  const machine = new QuorumMachine({
    self: voters[0]!,
    endpoints: voters[0]!.endpoints,
    log: new LogOutline(voters.slice(0, voterCount), { ...EMPTY, ...log }),
    persisted,
    hasLostLog,
    bootstrap: [],
    times: TIMES,
    chance: () => 0.5,
  })
  const lines = (play: (effects: QuorumEffect[]) => void): string[] => {
    const effects: QuorumEffect[] = []
    play(effects)
    return effects.map(lineOf)
  }
  return {
    machine,
    start: (nowMs = 0) => lines((effects) => machine.start(nowMs, effects)),
    step: (event: QuorumEvent, nowMs = 0) => lines((effects) => machine.step(event, nowMs, effects)),
  }
}

function lineOf(effect: QuorumEffect): string {
  switch (effect.type) {
    case 'persist': {
      const { leaderEpoch, leaderId, votedId } = effect.state
      return `persist epoch ${leaderEpoch}, leader ${leaderId}, vote ${votedId}`
    }
    case 'send': {
      const { request } = effect
      const isPreVote = request.type === 'vote' && request.isPreVote
      return `ask ${effect.to.id}: ${isPreVote ? 'pre-' : ''}${request.type}`
    }
    case 'response': {
      const { response } = effect
      const granted = response.type === 'vote' && response.isGranted ? ', granted' : ''
      return `response ${effect.ticket}: ${response.type}, error ${response.error}${granted}`
    }
    case 'commit':
    case 'truncate':
      return `${effect.type} to ${effect.to}`
    case 'append-leader-change':
      return `append leader change at ${effect.baseOffset}`
    case 'leader':
      return `leader ${effect.leaderId} in epoch ${effect.epoch}`
    default:
      return effect.type
  }
}

const vote = (request: Partial<VoteRequest>): QuorumEvent => ({
  type: 'request',
  ticket: 1,
  request: {
    type: 'vote',
    epoch: 1,
    candidate: voters[1]!,
    voter: voters[0]!,
    lastEpoch: 0,
    endOffset: 0,
    isPreVote: false,
    ...request,
  },
})
const fetch = (request: Partial<FetchRequest>): QuorumEvent => ({
  type: 'request',
  ticket: 7,
  request: {
    type: 'fetch',
    epoch: 1,
    replica: voters[1]!,
    offset: 0,
    lastEpoch: 0,
    highWatermark: 0,
    waitMs: 500,
    ...request,
  },
})
const granted = (from: number, ticket: number, epoch: number): QuorumEvent => ({
  type: 'response',
  from,
  ticket,
  isDead: false,
  response: {
    type: 'vote',
    error: ErrorCode.None,
    epoch,
    leaderId: NO_BROKER,
    leaderEndpoints: [],
    isGranted: true,
  },
})

test('the only voter leads at once, and commits what its disk has', () => {
  const { machine, start, step } = node(1)
  expect(start()).toEqual([
    'persist epoch 1, leader -1, vote 1',
    'persist epoch 1, leader 1, vote 1',
    'append leader change at 0',
    'leader 1 in epoch 1',
  ])
  expect(machine.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  expect(step({ type: 'synced', endOffset: 1 })).toEqual(['commit to 1'])
  expect(step({ type: 'propose', epoch: 1, recordCount: 3, content: null })).toEqual(['append'])
  expect(step({ type: 'synced', endOffset: 4 })).toEqual(['commit to 4'])
})

test('the epoch goes on from the vote or from the log, whichever is later', () => {
  const stored = (leaderEpoch: number) => ({ leaderEpoch, leaderId: 1, votedId: 1, votedDirectoryId: uuid(1) })
  for (const [persisted, lastEpoch, expected] of [
    [stored(4), 2, 5],
    [stored(2), 4, 5],
    [null, 7, 8],
  ] as const) {
    const { machine, start } = node(1, { endOffset: 10, epochs: [[lastEpoch, 0]] }, persisted)
    start()
    expect(machine.epoch).toBe(expected)
  }
})

test('a node that has lost its log does not stand, even if its part of the log names no other voter', () => {
  for (const voterCount of [1, 3]) {
    const { machine, start, step } = node(voterCount, {}, null, true)
    const lines = [...start(), ...step({ type: 'time' }, 5000), ...step({ type: 'time' }, 10_000)]
    expect([machine.role, lines.filter((line) => line.includes('vote'))]).toEqual(['unattached', []])
  }
})

test('it has caught up when its disk has the high watermark of a leader that knows one', () => {
  const { start, step } = node(3, {}, null, true)
  const base = { error: ErrorCode.None, epoch: 1, leaderId: 3, leaderEndpoints: [] }
  const introduced = { type: 'change-voters', ...base, message: null } as const
  const fetched = (ticket: number, highWatermark: number, baseOffset: number) => {
    const batches = [{ epoch: 1, baseOffset, endOffset: baseOffset + 1, voters: null, content: null }]
    const records = { highWatermark, batches, diverging: null, snapshot: null, recordsFrom: -1 }
    return step({ type: 'response', from: 3, ticket, isDead: false, response: { type: 'fetch', ...base, ...records } })
  }
  expect(start()).toEqual(['ask 3: fetch'])
  expect(fetched(1, -1, 0)).toContain('append')
  expect(step({ type: 'synced', endOffset: 1 })).toEqual(['ask 3: change-voters'])
  expect(step({ type: 'response', from: 3, ticket: 2, isDead: false, response: introduced })).toEqual(['ask 3: fetch'])
  expect(fetched(3, 2, 1)).toEqual(['append', 'commit to 1'])
  expect(step({ type: 'synced', endOffset: 2 })).toEqual(['commit to 2', 'caught-up', 'ask 3: fetch'])
})

test('one of three holds a pre-vote, then a vote, then leads', () => {
  const { start, step } = node(3)
  expect(start()).toEqual(['ask 3: fetch'])
  expect(step({ type: 'time' }, 1500)).toEqual(['ask 2: pre-vote', 'ask 3: pre-vote'])
  expect(step(granted(2, 2, 0), 1501)).toEqual(['persist epoch 1, leader -1, vote 1', 'ask 2: vote', 'ask 3: vote'])
  expect(step(granted(3, 5, 1), 1502)).toEqual([
    'persist epoch 1, leader 1, vote 1',
    'append leader change at 0',
    'leader 1 in epoch 1',
    'ask 2: begin-epoch',
    'ask 3: begin-epoch',
  ])
  expect(step({ type: 'synced', endOffset: 1 }, 1503)).toEqual([])
  expect(step(fetch({ offset: 1, lastEpoch: 1 }), 1504)).toEqual(['commit to 1', 'response 7: fetch, error 0'])
})

test('a vote is on disk before its response, and no other candidate gets one in that epoch', () => {
  const { start, step } = node(3)
  start()
  expect(step(vote({}))).toEqual([
    'persist epoch 1, leader -1, vote -1',
    'leader -1 in epoch 1',
    'persist epoch 1, leader -1, vote 2',
    'response 1: vote, error 0, granted',
    'ask 3: fetch',
  ])
  expect(step(vote({ candidate: voters[2]! }))).toEqual(['response 1: vote, error 0'])
  expect(step(vote({}))).toEqual(['response 1: vote, error 0, granted'])
  expect(step(vote({ epoch: 0 }))).toEqual([`response 1: vote, error ${ErrorCode.InvalidRequest}`])
})

test('a candidate whose log is shorter gets no vote', () => {
  const { start, step } = node(3, { endOffset: 10, epochs: [[3, 0]] })
  start()
  expect(step(vote({ epoch: 4, lastEpoch: 3, endOffset: 9 })).at(-2)).toBe('response 1: vote, error 0')
  expect(step(vote({ epoch: 4, lastEpoch: 3, endOffset: 10 })).at(-1)).toBe('response 1: vote, error 0, granted')
})

test('a node that led when it stopped does not lead in that epoch again', () => {
  const persisted = { leaderEpoch: 5, leaderId: 1, votedId: 1, votedDirectoryId: ZERO_UUID }
  const { machine, start, step } = node(3, { endOffset: 10, epochs: [[5, 0]] }, persisted)
  expect(start()).toEqual(['ask 2: end-epoch', 'ask 3: end-epoch'])
  expect(machine.role).toBe('resigned')
  expect(step({ type: 'time' }, 1500).slice(0, 2)).toEqual([
    'persist epoch 6, leader -1, vote -1',
    'leader -1 in epoch 6',
  ])
})

test('records of an earlier epoch are committed with the first of the new one, not before (KAFKA-12619)', () => {
  const persisted = { leaderEpoch: 1, leaderId: 3, votedId: -1, votedDirectoryId: ZERO_UUID }
  const { start, step } = node(3, { endOffset: 10, epochs: [[1, 0]] }, persisted)
  start()
  step({ type: 'time' }, 2500)
  step(granted(2, 2, 1), 2501)
  expect(step(granted(3, 5, 2), 2502)).toContain('append leader change at 10')
  step({ type: 'synced', endOffset: 11 }, 2503)
  expect(step(fetch({ epoch: 2, offset: 10, lastEpoch: 1 }), 2504)).toEqual(['response 7: fetch, error 0'])
  expect(step(fetch({ epoch: 2, offset: 11, lastEpoch: 2 }), 2505)).toContain('commit to 11')
})

/** Node 1 has just been elected in epoch 2 of a dynamic quorum of three. Its leader change is at offset 10. */
function newLeader() {
  const persisted = { leaderEpoch: 1, leaderId: 3, votedId: -1, votedDirectoryId: ZERO_UUID }
  // By its snapshot it knows that the voters are committed.
  const snapshot = { endOffset: 5, epoch: 1 }
  const voterSets = [{ offset: 0, voters }]
  const { start, step } = node(3, { endOffset: 10, epochs: [[1, 0]], snapshot, voterSets }, persisted)
  start()
  step({ type: 'time' }, 2500)
  step(granted(2, 2, 1), 2501)
  step(granted(3, 5, 2), 2502)
  const now = (event: QuorumEvent) => step(event, 2503)
  return {
    synced: (endOffset: number) => now({ type: 'synced', endOffset }),
    fetchedBy: (id: number, offset: number) =>
      now(fetch({ epoch: 2, replica: voters[id - 1]!, offset, lastEpoch: offset > 10 ? 2 : 1 })),
    remove: (id: number) =>
      now({
        type: 'request',
        ticket: 9,
        request: { type: 'change-voters', change: 'remove', voter: voters[id - 1]!, respondsAtOnce: false },
      }),
  }
}

const commitsIn = (lines: readonly string[]) => lines.filter((line) => line.startsWith('commit'))

test("the leader's own record counts only once its disk has it (KAFKA-10533)", () => {
  const { synced, fetchedBy } = newLeader()
  expect(commitsIn(fetchedBy(2, 11))).toEqual([])
  expect(commitsIn(synced(11))).toEqual(['commit to 11'])
})

test('voters do not change before the leader has committed a record of its own, though all are alive', () => {
  const { synced, fetchedBy, remove } = newLeader()
  const refusal = `response 9: change-voters, error ${ErrorCode.RequestTimedOut}`
  synced(11)
  for (const id of [2, 3]) fetchedBy(id, 10)
  expect(remove(3)).toEqual([refusal])

  expect(commitsIn(fetchedBy(2, 11))).toEqual(['commit to 11'])
  expect(remove(3)).toContain('append-voters')
})

test.each([
  [2, 3],
  [3, 2],
])('a leader that has removed itself needs voter %i and voter %i for a commit (KAFKA-16530)', (first, second) => {
  const { synced, fetchedBy, remove } = newLeader()
  synced(11)
  for (const id of [2, 3]) fetchedBy(id, 11)
  expect(remove(1)).toContain('append-voters')

  expect(commitsIn([...synced(12), ...fetchedBy(first, 12)])).toEqual([])
  expect(commitsIn(fetchedBy(second, 12))).toEqual(['commit to 12'])
})

test('a leader that is the only voter waits for nobody, however long (KAFKA-16144)', () => {
  const { machine, start, step } = node(1)
  start()
  step({ type: 'synced', endOffset: 1 })
  for (let nowMs = 1000; nowMs < 10 * TIMES.fetchTimeoutMs; nowMs += 1000)
    expect(step({ type: 'time' }, nowMs)).toEqual([])
  expect([machine.role, machine.epoch]).toEqual(['leader', 1])
})

test('candidates wait for random times, not equally long (KAFKA-18345)', () => {
  const roles = [0.1, 0.9].map((chance) => {
    const log = new LogOutline(voters, EMPTY)
    const options = { self: voters[0]!, endpoints: [], log, persisted: null, bootstrap: [], times: TIMES }
    const machine = new QuorumMachine({ ...options, chance: () => chance })
    machine.start(0, [])
    machine.step({ type: 'time' }, 2500, [])
    expect(machine.role).toBe('prospective')
    machine.step(granted(2, 2, 0), 2500, [])
    expect(machine.role).toBe('candidate')
    // Their requests time out after that.
    for (const from of [2, 3])
      machine.step({ type: 'response', from, ticket: from + 2, response: null, isDead: false }, 2500, [])
    machine.step({ type: 'time' }, 3700, [])
    return machine.role
  })
  expect(roles).toEqual(['prospective', 'candidate'])
})

test("voters start elections one after the other when the leader's process is gone", () => {
  const persisted = { leaderEpoch: 1, leaderId: 3, votedId: -1, votedDirectoryId: ZERO_UUID }
  const roles = [0, 1].map((self) => {
    const log = new LogOutline(voters, EMPTY)
    const options = { self: voters[self]!, endpoints: [], log, persisted, bootstrap: [], times: TIMES }
    const machine = new QuorumMachine({ ...options, chance: () => 0.5 })
    const effects: QuorumEffect[] = []
    machine.start(0, [])
    const begins = { type: 'begin-epoch', epoch: 1, leaderId: 3, leaderEndpoints: [], voter: null } as const
    machine.step({ type: 'request', ticket: 1, request: begins }, 0, effects)
    const [fetched] = effects.filter((effect) => effect.type === 'send')
    machine.step({ type: 'response', from: 3, ticket: fetched!.ticket, response: null, isDead: true }, 0, [])
    return [TIMES.deadLeaderMs / 2, TIMES.deadLeaderMs * 1.5].map((nowMs) => {
      machine.step({ type: 'time' }, nowMs, [])
      return machine.role
    })
  })
  expect(roles).toEqual([
    ['prospective', 'prospective'],
    ['follower', 'prospective'],
  ])
})

test.each([
  { who: 'a voter', self: voters[0]!, timesMs: [0, 20, 40, 60, 80, 100, 120] },
  { who: 'an observer', self: { id: 9, directoryId: uuid(9) }, timesMs: [0, 20, 60, 140, 300, 460, 620] },
])('$who that finds no leader asks each voter at $timesMs ms', ({ self, timesMs }) => {
  const log = new LogOutline(voters, EMPTY)
  const options = { self, endpoints: [], log, persisted: null, bootstrap: [], times: TIMES }
  const machine = new QuorumMachine({ ...options, chance: () => 0.5 })
  const effects: QuorumEffect[] = []
  const askedAtMs: number[] = []

  machine.start(0, effects)
  for (let nowMs = 0; askedAtMs.length < timesMs.length; nowMs += 10) {
    machine.step({ type: 'time' }, nowMs, effects)
    for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
      if (effect.type !== 'send') continue
      if (effect.to.id === 2) askedAtMs.push(nowMs)
      machine.step(
        { type: 'response', from: effect.to.id, ticket: effect.ticket, response: null, isDead: false },
        nowMs,
        effects,
      )
    }
  }

  expect(askedAtMs).toEqual(timesMs)
})

test('an observer does not wait for its frozen leader while the voters elect another', () => {
  const log = new LogOutline(voters, EMPTY)
  const options = { self: { id: 9, directoryId: uuid(9) }, endpoints: [], log, persisted: null, bootstrap: [] }
  const machine = new QuorumMachine({ ...options, times: TIMES, chance: () => 0.5 })
  const effects: QuorumEffect[] = []
  // The observer gives node 1 up after 2.1 s, when the other voters still name it.
  const ELECTED_AT_MS = 2200

  machine.start(0, effects)
  let nowMs = 0
  for (; machine.leaderId !== 2; nowMs += 10) {
    machine.step({ type: 'time' }, nowMs, effects)
    const known = nowMs < ELECTED_AT_MS ? { epoch: 1, leaderId: 1 } : { epoch: 2, leaderId: 2 }
    const base = { error: ErrorCode.NotLeaderOrFollower, leaderEndpoints: [], ...known }
    const nothing = { highWatermark: -1, diverging: null, snapshot: null, batches: [], recordsFrom: -1 }
    const response = { type: 'fetch', ...base, ...nothing } as const
    for (const effect of effects.splice(0)) {
      if (effect.type !== 'send' || effect.to.id === 1) continue
      machine.step(
        { type: 'response', from: effect.to.id, ticket: effect.ticket, response, isDead: false },
        nowMs,
        effects,
      )
    }
  }

  expect(nowMs - ELECTED_AT_MS).toBeLessThanOrEqual(200)
})

test('where the settings name the voters, the leader is reached there, by whatever name it knows itself', () => {
  const { machine, start } = node(3)
  start()
  const elsewhere = [{ name: 'C', host: 'pod-2', port: 9 }]
  const begins = { type: 'begin-epoch', epoch: 1, leaderId: 2, leaderEndpoints: elsewhere, voter: null } as const
  const effects: QuorumEffect[] = []
  machine.step({ type: 'request', ticket: 1, request: begins }, 0, effects)
  expect(effects.find(({ type }) => type === 'leader')).toMatchObject({ leaderId: 2, endpoints: voters[1]!.endpoints })
})

test('a truncation restores the earlier voters, and a snapshot brings its own (KIP-853)', () => {
  const batch = { epoch: 1, baseOffset: 0, endOffset: 1, content: null }
  const log = new LogOutline(voters.slice(0, 1), { ...EMPTY, hasDynamicVoters: true })
  log.append({ ...batch, voters: voters.slice(0, 2) })
  log.append({ ...batch, baseOffset: 1, endOffset: 2, voters })
  log.truncateTo(1)
  expect(log.voters).toEqual(voters.slice(0, 2))
  log.truncateFully({ endOffset: 9, epoch: 1 }, voters.slice(1))
  expect([log.voters, log.endOffset]).toEqual([voters.slice(1), 9])
})

test.each([
  [[7], 7],
  [[5, 9], 5],
  [[1, 8, 5], 5],
  [[1, 2, 3, 4], 2],
])('a majority of logs that end at %j reaches %i', (ends, expected) => {
  expect(majorityEnd(ends)).toBe(expected)
})
