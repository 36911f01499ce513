// Each fault alone makes `millrace status` fail, and is named.
import { expect, test } from 'vitest'
import { judge } from '../../src/client/admin/health/judgement.ts'
import { objectionsToStopping } from '../../src/client/admin/health/stop-verdict.ts'
import { DENIED } from '../../src/client/admin/health/transactions.ts'

const LIVE = { node: 1, behind: 0, silentMs: 0, isHeard: true, isCaughtUp: true }
const NEVER = { ...LIVE, silentMs: null, isHeard: false, isCaughtUp: false }
const FACTS = { isController: true, openListeners: [], fullDirectories: [], failedDirectories: [] }
const LINK = { to: 2, role: 'broker', address: 'node-2:9092', error: 'ETIMEDOUT', failingMs: 8000 }
const STRANDED = { stranded: [{ topic: 't', partition: 0, successor: 2, lostCount: 7 }], strandedCount: 1 }
const TIMEOUT = 'no response from node-1:9092 in 2000 ms'

function statusOf({
  facts = {},
  isFenced = false,
  voters = [LIVE],
  observers = [],
  ...survey
}: {
  facts?: object
  [key: string]: unknown
}) {
  return judge({
    controllers: { quorum: { leader: 1, voters, observers }, reassignments: [] },
    brokers: [{ node: 1, isFenced, facts: { ...FACTS, ...facts } }],
    topics: [],
    hiddenTopics: 0,
    lacking: [],
    transactions: [],
    ...survey,
  } as never)
}

test.each([
  ['of a feature', { findings: [{ problems: ['of a feature'] }] }],
  ['is fenced', { isFenced: true }],
  ['does not respond', { facts: { unknown: 'timeout' } }],
  ['the disk of /a is full', { facts: { fullDirectories: ['/a'] } }],
  ['offline log directory: /a', { facts: { failedDirectories: ['/a'] } }],
  [
    'node 1 cannot reach broker 2 at node-2:9092, for 8 s now: ETIMEDOUT',
    { facts: { links: { failing: [LINK] } }, voters: [LIVE, { ...LIVE, node: 2 }] },
  ],
  ['would lose acknowledged records: up to 7 of t-0 (to node 2)', { facts: { links: STRANDED } }],
  ['out of time', { facts: { unknown: TIMEOUT }, controllers: { unknown: TIMEOUT }, excuse: 'out of time' }],
  ['no active controller responds', { controllers: { unknown: 'timeout' } }],
  ['has never fetched', { voters: [NEVER] }],
  ['has not fetched metadata for 9 s', { voters: [{ ...NEVER, silentMs: 9000 }] }],
  ['is 7 metadata records behind', { voters: [{ ...LIVE, isCaughtUp: false, behind: 7 }] }],
  ['has not joined the voters', { voters: [], observers: [LIVE] }],
  ['has a new disk, and its old one is still a voter', { voters: [NEVER], observers: [LIVE] }],
  ['may not describe 1 of the topics', { hiddenTopics: 1 }],
  ['unknown whether transactions hang', { transactions: { unknown: 'timeout' } }],
  ['hangs in t-0', { transactions: [{ topic: 't', partition: 0, startOffset: 1, transactionalId: null }] }],
])('a problem: %s', (text, survey) => {
  expect(statusOf(survey)).toMatchObject({ isWell: false, problems: [expect.stringContaining(text)] })
})

test.each([
  ['cannot check for hanging transactions', { transactions: DENIED }],
  ['OPEN of node 1', { facts: { openListeners: ['OPEN'] } }],
  ['a stalled queue', { facts: { queueNotices: ['a stalled queue'] } }],
])('only advice: %s', (text, survey) => {
  expect(statusOf(survey)).toMatchObject({ isWell: true, advice: [expect.stringContaining(text)] })
})

test('a controller that was removed and has stopped is forgotten', () => {
  expect(statusOf({ observers: [{ ...NEVER, node: 2, silentMs: 2000 }] }).isWell).toBe(true)
})

test.each([
  [1, ['the other voters might elect no leader, because node 2 cannot reach controller 3']],
  [2, []],
])('while voter 2 cannot reach voter 3, can-stop says of node %i: %j', (node, texts) => {
  const quorum = { leader: 1, voters: [1, 2, 3].map((id) => ({ ...LIVE, node: id })), observers: [] }
  const facts = { quorum, reassignments: [], topics: [], unreachedVoters: [{ from: 2, to: 3 }] }
  expect(objectionsToStopping(node, facts as never).map(({ text }) => text)).toEqual(texts)
})
