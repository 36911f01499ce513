// Random share fetches and acknowledgements. A fetch reads one partition, since brokers may divide MaxRecords among
// several as they like. Kafka leaves out a partition that has nothing to tell, and millrace may name it, so such a
// partition is not compared.
//
// The window is wider than the log. Near its end Kafka counts redeliveries against it, and passes it by the rest of a
// batch.
import { setTimeout as sleep } from 'node:timers/promises'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  acquiredRecords,
  type ShareFetched,
  type SharePartitionRequest,
  shareAcknowledge,
  shareFetch,
} from '../../../src/client/share-requests.ts'
import { Client } from '../../kit/client.ts'
import type { Random } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'
import { alterStart, type Outline, type Part, type Side } from './side.ts'

const { Accept, Release, Reject, Renew, Gap } = AcknowledgeType
const MEMBERS = ['a', 'b', 'c'].map((name) => name.padEnd(22, 'A'))
const UNKNOWN_TOPIC = 'unknownAAAAAAAAAAAAAAA'
/** This is half the default limit. */
const THROTTLED_FROM = 3
/** Kafka releases a closed session's records after its response, and nothing tells when it has. */
const RELEASE_MS = 300
/** Without a wait, Kafka may respond with nothing while the previous fetch still locks the partition. */
const WAIT_MS = 200

interface Session {
  readonly client: Client
  readonly memberId: string
  /** The epoch of the next request. */
  epoch: number
  /** These are the highest that it has acquired. */
  lastOffset: number
  deliveryCountMax: number
  /** The ranges that it has acquired, also those that it no longer holds. */
  readonly ranges: { firstOffset: number; lastOffset: number }[]
}

export const records: Part = {
  async begin(side, groupId) {
    await alterStart(side.client, groupId, 0)
    const sessionOf = async (memberId: string) => ({
      client: await Client.connect(side.port),
      memberId,
      epoch: 0,
      ranges: [],
      lastOffset: 0,
      deliveryCountMax: 0,
    })
    const [first, ...sessions] = await Promise.all(['firstAAAAAAAAAAAAAAAAA', ...MEMBERS].map(sessionOf))
    const partition = { topicId: idOf(side, 'jobs'), partition: 0 }
    // Until the leader has read the state, it may respond with nothing. This member takes the first record, and never
    // settles it.
    const request = {
      groupId,
      memberId: first!.memberId,
      epoch: 0,
      partitions: [partition],
      maxRecords: 1,
      isExact: true,
    }
    await until(async () => {
      const { partitions } = await first!.client.call(shareFetch, { ...request, maxWaitMs: 5000 })
      return partitions.some(({ acquired }) => acquired.length > 0)
    })
    return {
      async send(random) {
        const mayThrottle = sessions.some(({ deliveryCountMax }) => deliveryCountMax >= THROTTLED_FROM) || null
        const end = Math.max(0, ...sessions.map(({ lastOffset }) => lastOffset))
        return { ...(await send(groupId, partition, random.oneOf(sessions), random)), mayThrottle, end }
      },
      end: () => [first!, ...sessions].map(({ client }) => client.close()),
    }
  },
  reasonOf(theirs: Outline, ours: Outline): string | null {
    // Kafka knows the unacquired rest of a batch, and finds an offset that is named twice only when it applies it.
    const offsets = [...theirs.request.acknowledged.matchAll(/(\d+)[-:]/g)].map(([, offset]) => Number(offset))
    const refusedAlike = JSON.stringify(theirs).replaceAll(
      `Code":${ErrorCode.InvalidRecordState}`,
      `Code":${ErrorCode.InvalidRequest}`,
    )
    if (refusedAlike !== JSON.stringify(theirs) && (offsets.length > 2 || offsets[1]! > theirs.end)) {
      const reason =
        'both refuse an offset that was never acquired or is named twice: Kafka with INVALID_RECORD_STATE, millrace with INVALID_REQUEST'
      if (refusedAlike === JSON.stringify(ours)) return reason
      // The records of the same fetch may differ too, and then need a reason of their own.
      const other = records.reasonOf!(JSON.parse(refusedAlike), ours)
      if (other !== null) return `${reason}; and ${other}`
    }
    const [theirErrors, ourErrors] = [theirs, ours].map(
      ({ results }) => `${results.map((each: Outline) => each.errorCode)}`,
    )
    const { InvalidRequest: invalid, UnknownTopicOrPartition: unknown } = ErrorCode
    if (theirErrors === `${[invalid, invalid]}` && ourErrors === `${[invalid, unknown]}`)
      return 'both refuse a malformed acknowledgement of an unknown partition: Kafka as malformed, millrace as unknown'
    if (/^(\d+)-\1:4,\1-\1:4$/.test(theirs.request.acknowledged) && ours.results[0]?.errorCode === invalid)
      return 'Kafka renews an offset that a request names twice, and millrace refuses all ranges that overlap'
    const rest = ({ request, errorCode, results }: Outline) =>
      JSON.stringify([request, errorCode, results.map((each: Outline) => [each.errorCode, each.acknowledgeErrorCode])])
    const [shorter, longer] = [theirs, ours].map(deliveriesOf).sort((a, b) => a.length - b.length) as [
      string[],
      string[],
    ]
    const isOnlyLonger = shorter.length > 0 && shorter.every((each, i) => each === longer[i])
    if (rest(theirs) !== rest(ours) || !isOnlyLonger) return null
    if (theirs.mayThrottle)
      return 'near the delivery count limit, Kafka halves the range of an earlier fetch, and millrace halves a batch'
    if (theirs.request.isExact) return null
    return longer.some((each) => !each.endsWith(':1'))
      ? 'Kafka rounds a redelivery up to the end of the range of an earlier fetch, and millrace to the end of a batch'
      : null
  },
}

/** Returns each acquired offset with its delivery count. */
function deliveriesOf({ results }: Outline): string[] {
  const ranges: RegExpMatchArray[] = [...(results[0]?.acquired ?? '').matchAll(/(\d+)-(\d+):(\d+)/g)]
  return ranges.flatMap(([, first, last, count]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => `${Number(first) + i}:${count}`),
  )
}

function idOf({ names }: Side, name: string): string {
  return [...names].find(([, each]) => each === name)![0]
}

async function send(groupId: string, at: SharePartitionRequest, session: Session, random: Random): Promise<object> {
  const { client, memberId, ranges } = session
  const isFetch = session.epoch === 0 ? !random.chance(10) : random.chance(2)
  const epoch = random.chance(12) ? random.oneOf([0, -1, -1, session.epoch + 1]) : session.epoch
  const version = random.chance(4) ? 1 : 2
  // A record that a fetch releases may or may not be back in time for that fetch.
  const types = isFetch ? [Accept, Accept, Reject] : [Accept, Release, Release, Release, Release, Reject, Renew, Gap]
  const hasAcknowledgements = epoch === 0 ? random.chance(12) : !isFetch || random.chance(3)
  const acknowledgements = hasAcknowledgements ? someAcknowledgements(ranges, types, random) : []
  const isRenewAck =
    version > 1 && acknowledgements.some((each) => each.acknowledgeTypes.includes(Renew)) !== random.chance(30)
  const stranger =
    random.chance(20) && !isFetch
      ? [
          random.oneOf([
            { ...at, topicId: UNKNOWN_TOPIC },
            { ...at, partition: 7 },
          ]),
        ]
      : []
  const partitions = [at, ...stranger].map((each) => ({ ...each, acknowledgements }))
  const request = { groupId, memberId, epoch, partitions, isRenewAck }
  const limits = { maxRecords: random.oneOf([1, 2, 5, 12, 40]), isExact: version > 1 && random.chance(2) }
  const response = isFetch
    ? await client.call(shareFetch, { ...request, ...limits, maxWaitMs: WAIT_MS }, version)
    : await client.call(shareAcknowledge, request, version)
  if (response.errorCode === ErrorCode.None) session.epoch = epoch + 1
  else if (response.errorCode !== ErrorCode.InvalidRequest || epoch === session.epoch) session.epoch = 0
  if (epoch === -1) await sleep(RELEASE_MS)
  const results = response.partitions.map((result) => {
    const { topicId, partition, errorCode } = result
    if (!('acquired' in result)) return { topicId, partition, errorCode }
    session.deliveryCountMax = Math.max(session.deliveryCountMax, ...result.acquired.map((each) => each.deliveryCount))
    session.lastOffset = Math.max(session.lastOffset, result.acquired.at(-1)?.lastOffset ?? 0)
    ranges.push(...joined(result).map(({ firstOffset, lastOffset }) => ({ firstOffset, lastOffset })))
    const acquired = joined(result).map((each) => `${each.firstOffset}-${each.lastOffset}:${each.deliveryCount}`)
    const { acknowledgeErrorCode } = result
    return {
      topicId,
      partition,
      errorCode,
      acknowledgeErrorCode,
      acquired: `${acquired}`,
      records: acquiredRecords(result).length,
    }
  })
  const shown = acknowledgements.map(
    (each) => `${each.firstOffset}-${each.lastOffset}:${each.acknowledgeTypes.join('')}`,
  )
  return {
    request: {
      memberId: memberId[0],
      epoch,
      version,
      isRenewAck: isRenewAck || null,
      acknowledged: `${shown}`,
      ...(isFetch && limits),
    },
    errorCode: response.errorCode,
    lockMs: response.lockMs,
    results: results.filter((each) => hasAcknowledgements || each.errorCode !== 0 || each.acquired !== ''),
  }
}

/** Most name a part of what the member has acquired lately. Some name other offsets, or are malformed. */
function someAcknowledgements(ranges: Session['ranges'], types: readonly number[], random: Random) {
  const anywhere = random.below(120)
  const range = (random.chance(10) ? undefined : ranges.at(random.chance(4) ? 0 : -1)) ?? {
    firstOffset: anywhere,
    lastOffset: anywhere + 1,
  }
  const length = range.lastOffset - range.firstOffset + 1
  const firstOffset = range.firstOffset + (random.chance(3) ? random.below(length) : 0)
  const lastOffset = random.chance(3) ? firstOffset + random.below(length + 1) : range.lastOffset
  const count = random.chance(30) ? random.oneOf([0, 2]) : random.chance(3) ? lastOffset - firstOffset + 1 : 1
  const acknowledgeTypes = Array.from({ length: count }, () => (random.chance(80) ? 9 : random.oneOf(types)))
  const batch = { firstOffset, lastOffset, acknowledgeTypes }
  if (range === ranges.at(-1) && firstOffset === range.firstOffset && lastOffset === range.lastOffset) ranges.pop()
  return random.chance(40) ? [batch, batch] : [batch]
}

/** Brokers may divide the same offsets into ranges as they like. */
function joined({ acquired }: ShareFetched): ShareFetched['acquired'] {
  const all: ShareFetched['acquired'][number][] = []
  for (const range of acquired) {
    const last = all.at(-1)
    const isNext = last?.lastOffset === range.firstOffset - 1 && last.deliveryCount === range.deliveryCount
    all.push(isNext ? { ...all.pop()!, lastOffset: range.lastOffset } : range)
  }
  return all
}
