// Registers schemas on three nodes at once. The nodes have addresses of their own, two shards, and one port for their
// registries.
import { isDeepStrictEqual } from 'node:util'
import { setConfigs } from '../../../src/client/admin/configs.ts'
import { fetchRecords, produceRecords } from '../../../src/client/records.ts'
import type { Version } from '../../../src/services/registry/state/records.ts'
import { createTopics, leadersOf, partitionsOf } from '../../kit/admin.ts'
import { Cluster } from '../../kit/cluster.ts'
import { freePort } from '../../kit/ports.ts'
import { retry, until } from '../../kit/until.ts'
import { withSchemaId } from '../../services/registry/codec.ts'
import { numbered, Rest } from '../../services/registry/rest.ts'
import { secondsSince } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

const REGISTRATIONS = 300
const DISTINCT = 200
const SUBJECTS = 47
const PATIENCE_MS = 120_000

export async function race({ directory, check, say }: Report): Promise<void> {
  const port = await freePort()
  const hostOf = (id: number) => `127.0.0.${10 + id}`
  class WithRegistries extends Cluster {
    override settingsOf(id: number) {
      return { ...super.settingsOf(id), 'millrace.schema.registry.listener': `${hostOf(id)}:${port}` }
    }
  }
  const settings = { 'log.cleaner.backoff.ms': 200 }
  const cluster = await new WithRegistries(directory, { hostOf, settings, launch: () => ({ shards: 2 }) }).startAll()
  const nodes = cluster.ids.map((id) => new Rest(`http://${hostOf(id)}:${port}`))
  const leader = () =>
    cluster.withClient(cluster.running[0]!, async (client) => (await leadersOf(client, '_schemas'))[0]!)
  await Promise.all(nodes.map((node) => node.call('GET /subjects')))
  const [partition] = await cluster.withClient(1, (client) => partitionsOf(client, '_schemas'))
  check(partition!.replicaNodes.length === 3, `_schemas has the replicas ${partition!.replicaNodes}`)

  const victim = await leader()
  const startedMs = performance.now()
  let done = 0
  let repeated = 0
  const acknowledged: Version[] = await Promise.all(
    Array.from({ length: REGISTRATIONS }, async (_, i) => {
      const register = (node: number) => nodes[node % 3]!.register(`s${i % SUBJECTS}-value`, numbered(i % DISTINCT))
      const response = await register(i).catch(() => ++repeated && register(i + 1))
      if (++done === REGISTRATIONS / 6) await cluster.kill(victim)
      return response
    }),
  )
  say(`${secondsSince(startedMs)} with a kill -9 of the topic's leader; ${repeated} requests went on to another node`)
  const ids = acknowledged.map(({ id }) => id)
  check(
    new Set(ids).size === DISTINCT && ids.every((id, i) => id > 0 && id === ids[i % DISTINCT]),
    'distinct schemas have distinct ids, and equal ones the same',
  )
  const checkNodes = async (when: string) => {
    const lists = await Promise.all(nodes.map((node) => node.call('GET /schemas?deleted=true')))
    check(
      lists.every((list) => isDeepStrictEqual(new Set(list), new Set(acknowledged))),
      `${when}, every node has exactly what was acknowledged`,
    )
  }
  await cluster.start(victim)
  await checkNodes('after the kill')

  const { id: highest } = await nodes[0]!.register('removed', '"int"')
  for (const query of ['', '?permanent=true']) await nodes[1]!.call(`DELETE /subjects/removed${query}`)
  const eager = Object.entries({ 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '0' })
  await cluster.withClient(1, (client) =>
    setConfigs(
      client,
      { topic: '_schemas' },
      eager.map(([name, value]) => ({ name, value })),
    ),
  )
  const isCompacted = async () => {
    const records = await cluster.withClient(await leader(), (client) => fetchRecords(client, '_schemas', 0, 0))
    return !records.some(({ key }) => Buffer.from(key!).includes('"SCHEMA","subject":"removed"'))
  }
  await until(() => nodes[2]!.call('PUT /config', { compatibility: 'FULL' }).then(isCompacted), PATIENCE_MS)
  await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
  await Promise.all(cluster.ids.map((id) => cluster.start(id)))
  await checkNodes('after compaction and a restart of all')
  check(
    (await nodes[2]!.register('new-value', '"long"')).id === highest + 1,
    'the id of a removed schema is not given again',
  )

  const last = cluster.ids[(await leader()) % 3]!
  const client = await cluster.connect(last)
  await createTopics(client, [
    { name: 'new', assignments: [[last]], configs: { 'confluent.value.schema.validation': true } },
  ])
  const produce = (id: number) => produceRecords(client, 'new', 0, [{ value: withSchemaId(id, Buffer.of(0)) }])
  await retry(() => produce(highest + 1))
  await Promise.all(cluster.ids.map((id) => id !== last && cluster.kill(id)))
  const produced = await Promise.all([highest + 1, 9999].map((id) => produce(id).catch(({ message }) => message)))
  check(
    `${produced}` === '1,REQUEST_TIMED_OUT',
    `with two nodes dead, validation takes a known id, and has an unknown one retried: ${produced}`,
  )
  const codes = await Promise.all(
    ['schemas/ids/1', 'schemas/ids/9999', 'subjects'].map((path) => nodes[last - 1]!.codeOf(`GET /${path}`)),
  )
  check(`${codes}` === '200,50001,50001', `a known id is served, and all else is an error but no 404: ${codes}`)
  client.close()
  await cluster.close()
}
