// A client's fetch session: what its requests list, and what it makes of the responses.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { type FetchRequest, FetchResponse } from '../../src/base/wire/generated/01-fetch.ts'
import { listOf } from '../../src/base/wire/rows.ts'
import { FetchSession, type Wanted } from '../../src/client/fetch/fetch-session.ts'
import { uuid } from '../cluster/metadata/records.ts'

const SESSION_ID = 77

/** Each partition is fetched at its offset, and one with null is left out. */
function wantedAt(offsets: readonly (number | null)[], topicId = uuid(1)): Wanted<number>[] {
  const common = { topic: 't', topicId, leaderEpoch: 0, lastEpoch: -1, maxBytes: 100 }
  return offsets.flatMap((offset, partition) =>
    offset === null ? [] : { ...common, source: partition, partition, offset },
  )
}

function summaryOf({ sessionId, sessionEpoch, topics, forgottenTopicsData }: FetchRequest) {
  return {
    session: [sessionId, sessionEpoch],
    listed: listOf(topics).flatMap(({ partitions }) => listOf(partitions).map(({ partition }) => partition)),
    forgotten: listOf(forgottenTopicsData).flatMap(({ partitions }) => partitions),
  }
}

function responseWith(highWatermarks: Record<number, number>, fields: Partial<FetchResponse> = {}): FetchResponse {
  const response = Object.assign(new FetchResponse(), { sessionId: SESSION_ID, ...fields })
  const topic = Object.assign(response.responses.add(), { topicId: uuid(1) })
  for (const [partition, highWatermark] of Object.entries(highWatermarks)) {
    Object.assign(topic.partitions.add(), { partitionIndex: Number(partition), highWatermark })
  }
  return response
}

function opened(): FetchSession<number> {
  const session = new FetchSession<number>()
  expect(summaryOf(session.request(wantedAt([0, 0, 0, 0]), {}, true))).toMatchObject({
    session: [0, 0],
    listed: [0, 1, 2, 3],
  })
  session.resultsOf(responseWith({ 0: 10, 1: 11, 2: 12, 3: 13 }))
  return session
}

test('a few partitions get no session', () => {
  const request = new FetchSession<number>().request(wantedAt([0, 0]), {}, true)
  expect(summaryOf(request)).toEqual({ session: [0, -1], listed: [0, 1], forgotten: [] })
})

test('a request lists only changes, and a partition that the response omits keeps its offsets', () => {
  const session = opened()
  const request = session.request(wantedAt([0, 5, null, 0, 0]), {}, true)
  expect(summaryOf(request)).toEqual({ session: [SESSION_ID, 1], listed: [1, 4], forgotten: [2] })
  const results = session.resultsOf(responseWith({ 1: 20, 9: 99 }))
  expect(results.map(({ wanted, data, highWatermark }) => [wanted.source, data !== null, highWatermark])).toEqual([
    [1, true, 20],
    [0, false, 10],
    [3, false, 13],
  ])
})

test('a throttled response says nothing about the partitions that it omits', () => {
  const session = opened()
  session.request(wantedAt([0, 0, 0, 0]), {}, true)
  expect(session.resultsOf(responseWith({}, { throttleTimeMs: 100 }))).toEqual([])
})

test('the partitions of a topic that was created again replace those of the old one', () => {
  const request = opened().request(wantedAt([0, 0, 0, 0], uuid(2)), {}, true)
  expect(summaryOf(request)).toMatchObject({ listed: [0, 1, 2, 3], forgotten: [0, 1, 2, 3] })
})

test.each([
  [
    'is lost',
    (session: FetchSession<number>) =>
      session.isLost(responseWith({}, { errorCode: ErrorCode.FetchSessionIdNotFound })),
    0,
  ],
  ['may have missed a request', (session: FetchSession<number>) => session.reset(), SESSION_ID],
])('after the session %s, the next request is a full one', (_, disturb, id) => {
  const session = opened()
  disturb(session)
  const request = session.request(wantedAt([0, 0, 0, 0]), {}, true)
  expect(summaryOf(request)).toEqual({ session: [id, 0], listed: [0, 1, 2, 3], forgotten: [] })
})
