// Our transaction coordinator responds as Apache Kafka's does. scripts/record-transactions.ts records responses.jsonl
// from Kafka 4.3.1.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../../src/base/model/error-codes.ts'
import { readStateRecord, stateRecord } from '../../../../../src/groups/coordinator/transactions/transaction-records.ts'
import { loadCodecs } from '../../../../base/wire/support/messages.ts'
import { Bench } from '../harness.ts'
import { atLastEpoch, type Case, type Coordinator, comparable, type Response, table } from './cases.ts'
import { moves, stories, storiesAtLastEpoch, twoPhaseStories } from './stories.ts'

interface Recorded {
  readonly name: string
  readonly responses: Response[]
  /** Values of the id's records, in base64. */
  readonly records?: string[]
}

const lines = readFileSync(new URL('responses.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
const recorded = new Map(lines.map((line) => JSON.parse(line) as Recorded).map((each) => [each.name, each]))
const codecs = new Map((await loadCodecs()).map((codec) => [codec.message.name, codec]))

/** Each request and response is encoded and decoded, as between a client and a broker. */
class OurCoordinator implements Coordinator {
  readonly bench: Bench

  constructor(bench: Bench) {
    this.bench = bench
  }

  async call(message: string, version: number, request: object): Promise<Response> {
    const requestCodec = codecs.get(`${message}Request`)!
    const responseCodec = codecs.get(`${message}Response`)!
    const read = requestCodec.decode(version, requestCodec.encode(version, request as Record<string, unknown>))
    const response = this.bench.request(requestCodec.message.key!, version, read)
    return responseCodec.decode(version, responseCodec.encode(version, response))
  }

  async until(id: string, isThere: (state: string) => boolean): Promise<Response> {
    for (let tries = 0; tries < 10; tries++) {
      const { transactionStates } = await this.call('DescribeTransactions', 0, { transactionalIds: [id] })
      if (isThere(transactionStates[0].transactionState)) return transactionStates[0]
      this.bench.pass(10_000)
    }
    throw new Error(`${id} does not get there`)
  }

  async rejectMarkers(): Promise<void> {
    this.bench.holds.add('mark')
  }

  async startAtLastEpoch(id: string) {
    this.bench.log.push(atLastEpoch(id, 500))
    this.bench.restart()
    return { producerId: 500, producerEpoch: 32_766 }
  }
}

async function responsesOf({ name, level, run, runAfterMove }: Case, settings = {}) {
  const bench = new Bench(settings)
  bench.level = level
  const coordinator = new OurCoordinator(bench)
  const responses = await run(coordinator, name)
  if (runAfterMove !== undefined) {
    bench.restart()
    responses.push(...(await runAfterMove(coordinator, name, responses)))
  }
  const records = bench.log.map(({ key, value }) => readStateRecord(key, value)!)
  const states = records.filter(({ transactionalId }) => transactionalId === name).map(({ state }) => state)
  return { responses: comparable(responses), states }
}

const statesOf = ({ records = [] }: Recorded) =>
  records.map((value) => readStateRecord(Uint8Array.of(0, 0, 0, 0), Buffer.from(value, 'base64'))!.state)

/**
 * Apache Kafka mistakes this request for a retry by the producer whose transaction has ended, and returns the current
 * epoch. But the producer is fenced, and from then on writes into its successor's transactions.
 */
const LETS_IN_AGAIN = /Complete.* of version 1: EndTxn 5 .*, epoch before$/
const FENCED = { errorCode: ErrorCode.ProducerFenced, producerId: -1, producerEpoch: -1 }

/** Apache Kafka's next coordinator fences a producer that repeats its bump. Ours repeats the response. */
const REPEATS_BUMP = 'the coordinator moves: a producer reinitializes with the epoch before'

function expectedOf({ name }: Case): Response[] | undefined {
  const responses = recorded.get(name)?.responses
  if (name === REPEATS_BUMP) return responses?.with(2, responses[1]!)
  return LETS_IN_AGAIN.test(name) ? responses?.with(1, FENCED) : responses
}

async function compare(cases: readonly Case[], settings = {}): Promise<void> {
  const ours: Record<string, unknown> = {}
  const kafkas: Record<string, unknown> = {}
  for (const testCase of cases) {
    ours[testCase.name] = (await responsesOf(testCase, settings)).responses
    kafkas[testCase.name] = expectedOf(testCase)
  }
  expect(ours).toEqual(kafkas)
}

test.each([0, 1, 2])('at level %i every request in every state gets Apache Kafka’s response', (level) =>
  compare(table(level)),
)

test('longer histories of an id get Apache Kafka’s responses', async () => {
  await compare([0, 1, 2].flatMap((level) => stories(level)))
  await compare([...storiesAtLastEpoch(), ...moves()])
  await compare(twoPhaseStories(), { isTwoPhaseCommitEnabled: true })
})

test('the log has the same records as Apache Kafka’s, but for our own tag', async () => {
  for (const testCase of [...stories(1), ...stories(2), ...storiesAtLastEpoch(), ...moves()]) {
    const kafkas = statesOf(recorded.get(testCase.name)!)
    if (testCase.name === REPEATS_BUMP) kafkas.push(kafkas.at(-1)!)
    const { states } = await responsesOf(testCase)
    const untagged = states.map((state) => state && { ...state, lastEpoch: -1 })
    expect(comparable(untagged), testCase.name).toEqual(comparable(kafkas))
  }
})

test('records of Apache Kafka are read, and written again byte by byte', () => {
  const records = [...recorded.values()].flatMap((each) => each.records ?? [])
  expect(records.length).toBeGreaterThan(50)
  for (const record of records) {
    const bytes = Buffer.from(record, 'base64')
    const { state } = readStateRecord(Uint8Array.of(0, 0, 0, 0), bytes)!
    expect(stateRecord('', state!, bytes.readInt16BE(0)).value).toEqual(Uint8Array.from(bytes))
  }
})
