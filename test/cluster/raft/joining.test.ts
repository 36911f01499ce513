// A controller that is not a voter asks to be added, step by step. test/multi-node/quorum-growth.test.ts does that with
// sockets.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LogOutline } from '../../../src/cluster/raft/machine/log-outline.ts'
import type { QuorumEffect, QuorumEvent } from '../../../src/cluster/raft/machine/quorum-border.ts'
import { QuorumMachine } from '../../../src/cluster/raft/machine/quorum-machine.ts'
import type { LogBatch, QuorumResponse } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import type { QuorumOptions } from '../../../src/cluster/raft/machine/quorum-node.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import { QUORUM_TIMES } from '../../../src/cluster/raft/quorum-start.ts'
import { uuid } from '../metadata/records.ts'

const voter = (id: number, directory = id, host = `node-${id}`): Voter => {
  return { id, directoryId: uuid(directory), endpoints: [{ name: 'C', host, port: 9 }] }
}
const self = voter(1)
const leader = voter(2)

/** `earlier` are the voters of a run before this one. */
type Past = Pick<QuorumOptions, 'hadVote' | 'leavingUntil'> & { readonly earlier?: readonly Voter[] }

/** Node 1 follows node 2, whose log names `voters`. It says what node 1 asks for itself at each fetch. */
function follower(voters: readonly Voter[], joinsByItself = true, past: Past = {}) {
  const empty = { startOffset: 0, endOffset: 0, epochs: [], snapshot: null, voterSets: [], hasDynamicVoters: true }
  const stored = { ...empty, endOffset: 1, epochs: [[1, 0] as const], voterSets: [{ offset: 0, voters }] }
  const log = past.earlier === undefined ? new LogOutline(voters, empty) : new LogOutline(past.earlier, stored)
  const machine = new QuorumMachine({
    self,
    endpoints: self.endpoints,
    log,
    persisted: null,
    bootstrap: [leader],
    times: QUORUM_TIMES,
    joinsByItself,
    ...past,
    chance: () => 0.5,
  })
  let nowMs = 0
  let pending = ''
  const sent: QuorumEffect[] = []
  const step = (event: QuorumEvent) => {
    const effects: QuorumEffect[] = []
    machine.step(event, nowMs, effects)
    for (const effect of effects) {
      if (effect.type !== 'send') continue
      const { request } = effect
      sent.push(effect)
      if (request.type === 'change-voters')
        pending += `${request.change} ${request.voter.directoryId === self.directoryId}`
    }
  }
  const base = { error: ErrorCode.None, epoch: 1, leaderId: 2, leaderEndpoints: leader.endpoints }
  let news: readonly Voter[] | null | undefined
  const takeNews = (): readonly LogBatch[] => {
    if (news === undefined) return []
    const { endOffset: baseOffset } = machine
    const batch = { epoch: 1, baseOffset, endOffset: baseOffset + 1, voters: news, content: null }
    news = undefined
    return [batch]
  }
  const response = () => {
    for (const effect of sent.splice(0)) {
      if (effect.type !== 'send') continue
      const { ticket, to, request } = effect
      const nothing = { diverging: null, snapshot: null, recordsFrom: -1 }
      const response: QuorumResponse =
        request.type === 'fetch'
          ? {
              type: 'fetch',
              ...base,
              highWatermark: machine.endOffset,
              batches: to.id === machine.leaderId ? takeNews() : [],
              ...nothing,
            }
          : { type: 'change-voters', ...base, message: null }
      step({ type: 'response', from: to.id, ticket, response, isDead: false })
    }
    step({ type: 'synced', endOffset: machine.endOffset })
  }
  machine.start(nowMs, sent)
  return {
    /** The next fetches bring a record, which may name the voters, and then nothing. */
    fetch(voters: readonly Voter[] | null = null, everyMs = QUORUM_TIMES.fetchTimeoutMs / 2): string {
      news = voters
      while (news !== undefined) response()
      pending = ''
      for (let i = 0; i < 6; i++) {
        nowMs += everyMs
        step({ type: 'time' })
        response()
      }
      return pending
    },
  }
}

test('a controller asks to become a voter once it is caught up', () => {
  const node = follower([leader])
  expect(node.fetch()).toMatch(/^add true/)
  expect(node.fetch([leader, self])).toBe('')
  expect(follower([leader], false).fetch(), 'it was not told to').toBe('')
})

test('a voter that an operator removed does not join again', () => {
  const node = follower([leader])
  node.fetch()
  node.fetch([leader, self])
  expect(node.fetch([leader])).toBe('')
})

test('nor does it if it learns of its removal before it has had a reason to look at the voters', () => {
  expect(follower([leader, self]).fetch([leader], 0)).toBe('')
})

test('nor after a restart, whether its log or only its disk shows the vote', () => {
  expect(follower([leader], true, { earlier: [leader, self] }).fetch()).toBe('')
  expect(follower([leader], true, { hadVote: true }).fetch()).toBe('')
})

test('a node whose broker is leaving joins again once that is taken back, and can then be removed again', () => {
  let offset = Number.POSITIVE_INFINITY
  const node = follower([leader], true, { earlier: [leader, self], hadVote: true, leavingUntil: () => offset })
  expect(node.fetch()).toBe('')
  offset = 1
  expect(node.fetch()).toMatch(/^add true/)
  node.fetch([leader, self])
  expect(node.fetch([leader])).toBe('')
})

test('a new disk takes the place of the one before it only if that one had the same address', () => {
  expect(follower([leader, voter(1, 11)]).fetch()).toMatch(/^remove false/)
  expect(follower([leader, voter(1, 11, 'another-host')]).fetch()).toBe('')
})

test('a voter that has moved asks again as soon as the change of another voter is committed', () => {
  const before = voter(1, 1, 'old-host')
  const other = voter(3)
  const node = follower([leader, before, voter(3, 3, 'old-other')])
  node.fetch(null, 0)
  expect(node.fetch(null, 0), 'it does not repeat itself').toBe('')
  expect(node.fetch([leader, before, other], 0)).toBe('update true')
  expect(node.fetch(null, 500), 'a fetch in flight does not cost it its turn').toBe('update true')
  expect(node.fetch([leader, self, other])).toBe('')
})
