// The administrator's own records, offset, transaction, queue and schema, which no user may touch. They are stored
// before a history, and must be served after it.
import assert from 'node:assert/strict'
import { describeShareGroupOffsetsApi } from '../../../src/base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from '../../../src/base/wire/generated/91-alter-share-group-offsets.ts'
import { createTopics } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { type Client, produce, readAll } from '../../kit/client.ts'
import { commit, committed, findCoordinators, listGroups } from '../../kit/group-client.ts'
import { send } from '../../kit/http.ts'
import { endTransaction, initProducer, write } from '../../kit/transaction-client.ts'
import { retry } from '../../kit/until.ts'
import { authorizationOf, type Site } from './site.ts'

const TOPIC = 'kept'
const GROUP = 'kept-group'
const QUEUE = 'kept-queue'
const VERSIONS = '/subjects/kept-value/versions'
const PATIENCE_MS = 40_000
/** The topic does not depend on the defaults that an operator may change. */
const CONFIGS = { 'retention.ms': -1, 'retention.bytes': -1, 'cleanup.policy': 'delete' }

export async function createKept(site: Site): Promise<void> {
  const topic = { name: TOPIC, partitions: 2, replicationFactor: site.ids.length, configs: CONFIGS }
  await site.withClient(site.ids[0]!, (client) => createTopics(client, [topic]))
  await storeKept(site, 1)
}

/** Each round stores its number. */
export async function storeKept(site: Site, round: number): Promise<void> {
  await atSomeNode(site, async (client) => {
    assert.equal((await produce(client, TOPIC, 0, batchOf([`${round}`]))).errorCode, 0, 'a record is stored')
  })
  await atSomeNode(site, async (client) => {
    await findCoordinators(client, [GROUP])
    assert.deepEqual(await commit(client, GROUP, TOPIC, { 0: round }), [0], 'an offset is committed')
  })
  await atSomeNode(site, async (client) => {
    const topics = [{ topicName: TOPIC, partitions: [{ partitionIndex: 0, startOffset: round }] }]
    const { errorCode, responses } = await client.call(alterShareGroupOffsetsApi, { groupId: QUEUE, topics })
    assert.equal(errorCode || responses[0]!.partitions[0]!.errorCode, 0, 'a queue is positioned')
  })
  await atSomeNode(site, async (client) => {
    const producer = await initProducer(client, 'kept-writer')
    assert.equal(producer.errorCode, 0, 'a transactional producer begins')
    await atSomeNode(site, async (leader) => assert.deepEqual(await write(leader, producer, TOPIC, [[1, 'a']]), [0]))
    assert.equal((await endTransaction(client, producer, true)).errorCode, 0, 'a transaction commits')
  })
  const schema = JSON.stringify({ type: 'record', name: 'Kept', doc: `${round}`, fields: [] })
  await retry(() => askRegistry(site, JSON.stringify({ schema })), PATIENCE_MS)
}

/** Rejects unless the nodes have what the first round has stored. */
export async function checkKept(site: Site): Promise<void> {
  await atSomeNode(site, async (client) => assert.equal((await readAll(client, TOPIC, 0))[0], '1'))
  await atSomeNode(site, async (client) => {
    assert.deepEqual((await committed(client, GROUP, TOPIC, [0])).offsets, { 0: 1 }, 'the offset is there')
    const { groups } = await listGroups(client)
    assert(groups.some(({ groupId }) => groupId === GROUP))
  })
  await atSomeNode(site, async (client) => {
    const { groups } = await client.call(describeShareGroupOffsetsApi, { groups: [{ groupId: QUEUE, topics: null }] })
    assert.equal(groups[0]!.topics[0]?.partitions[0]?.startOffset, 1, 'the queue is there')
  })
  assert.equal(await retry(() => askRegistry(site), PATIENCE_MS), '[1]')
}

async function askRegistry(site: Site, body?: string): Promise<string> {
  const headers = { authorization: authorizationOf('admin'), 'content-type': 'application/json' }
  const { status, text } = await send(site.registryPorts.get(site.ids[0]!)!, VERSIONS, {
    headers,
    ...(body && { body }),
  })
  assert.equal(status, 200, text)
  return text
}

/** Only the leader or the coordinator succeeds, so it tries the nodes in turn. */
function atSomeNode(site: Site, action: (client: Client) => Promise<void>): Promise<void> {
  let attempts = 0
  return retry(() => site.asAdmin(action, site.ids[attempts++ % site.ids.length]), PATIENCE_MS)
}
