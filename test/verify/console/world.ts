// The data for the console: 2,000 topics, a steady load, and two groups, one of which lags. Everything that a client
// can name has HTML and control characters in it.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis, produceRecords } from '../../../src/apps/node-api/index.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { throwIfError } from '../../../src/client/client.ts'
import { encodeAssignment, encodeSubscription } from '../../../src/client/consumer/range-assignor.ts'
import { connect, createTopics } from '../../kit/admin.ts'

export const MARKUP = '<img src=x onerror="document.title=\'taken\'"><script>alert(1)</script>'
/** These characters would reverse the following text, clear a terminal and end a line. */
const CONTROLS = '\u202eabc\u0000\u0007\u001b[2J\r\n</td>'
export const HOSTILE_TOPIC = 'hostile'
const HOSTILE_GROUP = `${MARKUP}${CONTROLS}`
export const LAGGING = 'billing'
export const BUSY_TOPIC = 'shop.orders.created'

const PARTITIONS = 3
const AREAS = ['shop', 'billing', 'stock', 'search', 'mail', 'fraud', 'web', 'mobile', 'partners', 'reports']
const THINGS = [
  ...['orders', 'customers', 'payments', 'invoices', 'parcels', 'returns', 'prices', 'offers', 'carts', 'sessions'],
  ...['clicks', 'pages', 'reviews', 'coupons', 'accounts', 'addresses', 'suppliers', 'items', 'alerts', 'audits'],
]
const EVENTS = ['created', 'changed', 'deleted', 'checked', 'sent', 'failed', 'retried', 'merged', 'archived', 'seen']
const TOPICS = AREAS.flatMap((area) => THINGS.flatMap((thing) => EVENTS.map((event) => `${area}.${thing}.${event}`)))
const TOWNS = ['Lisbon', 'Oslo', 'Kraków', 'Graz', 'Ghent', 'Turku', 'Bilbao', 'Brno']

export async function fillWorld(port: number): Promise<void> {
  const client = await connect({ port })
  const topics = TOPICS.map((name) => ({ name, partitions: PARTITIONS }))
  while (topics.length > 0) await createTopics(client, topics.splice(0, 200))
  const configs = { 'millrace.retention.hold.groups': MARKUP }
  await createTopics(client, [{ name: HOSTILE_TOPIC, partitions: 1, configs }])
  for (const [i, topic] of TOPICS.slice(0, 40).entries()) {
    if (topic !== BUSY_TOPIC) await produceRecords(client, topic, 0, ordersFrom(0, 20 + 13 * i))
  }
  const header = (key: string, value: string) => ({ key, value: Buffer.from(value) })
  await produceRecords(client, HOSTILE_TOPIC, 0, [
    { key: MARKUP, value: MARKUP, headers: [header(MARKUP, MARKUP), header(CONTROLS, CONTROLS)] },
    { key: CONTROLS, value: CONTROLS },
    {
      key: Buffer.from([0xff, 0, 0x3c, 0x62, 0x3e]),
      value: Buffer.from(Array.from({ length: 256 }, (_, i) => 255 - i)),
    },
    { key: null, value: null },
    { key: 'long', value: 'x'.repeat(600_000) },
    { key: 'json', value: '{"id":12345678901234567890,"html":"<b>bold</b>"}' },
  ])
  client.close()
}

/**
 * Until the signal aborts, it produces orders, commits 60 % of them for `billing`, and keeps a member in the group with
 * HTML in its name.
 */
export async function keepBusy(port: number, signal: AbortSignal): Promise<void> {
  const producer = await connect({ port }, { clientId: 'shop' })
  const billing = await join(port, LAGGING, 'billing-7', BUSY_TOPIC)
  const odd = await join(port, HOSTILE_GROUP, MARKUP, HOSTILE_TOPIC)
  await odd.commit(0, 2)
  const read = Array(PARTITIONS).fill(0)
  for (let turn = 0; !signal.aborted; turn++) {
    for (const partition of read.keys()) {
      const count = 20 + Math.round(12 * Math.sin(turn / 9 + partition))
      await produceRecords(producer, BUSY_TOPIC, partition, ordersFrom(turn * 100, count))
      read[partition] += Math.round(count * 0.6)
      if (turn % 4 === 0) await billing.commit(partition, read[partition])
    }
    if (turn % 20 === 0) await Promise.all([billing.heartbeat(), odd.heartbeat()])
    await sleep(100)
  }
  for (const each of [producer, billing, odd]) each.close()
}

function ordersFrom(first: number, count: number) {
  return Array.from({ length: count }, (_, i) => {
    const number = first + i
    const town = TOWNS[number % TOWNS.length]
    return {
      key: `customer-${(number * 7919) % 5000}`,
      value: JSON.stringify({
        order: 700_000 + number,
        town,
        items: 1 + (number % 5),
        total: ((number * 37) % 9000) / 100,
      }),
      headers: [{ key: 'trace', value: Buffer.from((number * 2654435761).toString(16)) }],
    }
  })
}

/** Joins a group as its only member, and takes all partitions of the topic. */
async function join(port: number, groupId: string, clientId: string, topic: string) {
  const client = await connect({ port }, { clientId })
  const { coordinators } = await client.request(apis.findCoordinator, {
    key: groupId,
    keyType: 0,
    coordinatorKeys: [groupId],
  })
  throwIfError(coordinators[0]!.errorCode, 'FindCoordinator')
  const self = { groupId, groupInstanceId: null, memberId: '' }
  const joining = {
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    protocolType: 'consumer',
    reason: null,
    protocols: [{ name: 'range', metadata: encodeSubscription([topic]) }],
  }
  const first = await client.request(apis.joinGroup, { ...self, ...joining })
  self.memberId = first.memberId
  const { generationId, errorCode } = await client.request(apis.joinGroup, { ...self, ...joining })
  throwIfError(errorCode, 'JoinGroup')
  const partitions = topic === HOSTILE_TOPIC ? [0] : Array.from({ length: PARTITIONS }, (_, i) => i)
  const assignments = [{ memberId: self.memberId, assignment: encodeAssignment([{ topic, partitions }]) }]
  const member = { ...self, generationId, protocolType: 'consumer', protocolName: 'range' }
  await client.request(apis.syncGroup, { ...member, assignments })
  return {
    heartbeat: () => client.request(apis.heartbeat, { ...self, generationId }),
    close: () => client.close(),
    async commit(partitionIndex: number, committedOffset: number) {
      const row = { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
      const { topics } = await client.request(apis.offsetCommit, {
        ...self,
        generationIdOrMemberEpoch: generationId,
        retentionTimeMs: -1,
        topics: [{ name: topic, topicId: ZERO_UUID, partitions: [row] }],
      })
      throwIfError(topics[0]!.partitions[0]!.errorCode, 'OffsetCommit')
    },
  }
}
