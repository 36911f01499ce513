// The disks of a three-node cluster damage some replicas. Each is fenced and repaired, and no record is lost.
import { readdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { createTopics } from '../kit/admin.ts'
import { batchOf } from '../kit/batches.ts'
import { produce, Client as RawClient } from '../kit/client.ts'
import { FIELD, flipBit, segmentsIn, storedBatchAt, storedBatchesIn, zeroSector } from '../kit/damage.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { retry, until } from '../kit/until.ts'

const ALL = [1, 2, 3]
const COUNT = 250
const COMPACTED = { 'cleanup.policy': 'compact' }

let cluster: SmallCluster
let topicCount = 0

beforeAll(async () => {
  // Nothing is scrubbed, so only starts, followers and consumers find the damage.
  cluster = await SmallCluster.start({
    'min.insync.replicas': 2,
    'millrace.scrub.interval.ms': -1,
    'unclean.leader.election.interval.ms': 500,
  })
})
afterAll(() => cluster.close())

const valueAt = (offset: number) => `${offset}`.padEnd(10_000)
const offsetsFrom = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const directoryOf = (id: number, topic: string) => join(cluster.dataOf(id), `${topic}-0`)
const command = async (line: string) => (await millrace(line, cluster.addressOf(cluster.running[0]!))).join('\n')

/** An `os` topic has its records in the segments at once. */
async function create(configs: NodeSettings = {}, replicas = ALL): Promise<string> {
  const name = `topic${++topicCount}`
  const all = { 'segment.bytes': 1 << 20, 'millrace.durability': 'os', ...configs }
  await createTopics(cluster.anyClient, [{ name, assignments: [replicas], configs: all }])
  await cluster.untilReplicas(name, replicas)
  return name
}

async function write(topic: string, from: number, to: number): Promise<void> {
  for (let offset = from; offset < to; offset++) {
    await cluster.atLeader(topic, async (client) => {
      await produceRecords(client, topic, 0, [{ key: `${offset}`, value: valueAt(offset) }])
      return true
    })
  }
}

function flipAt(id: number, topic: string, offset: number, field: number, mask?: number): void {
  const { path, position } = storedBatchAt(directoryOf(id, topic), offset)
  flipBit(path, position + field, mask)
}

/** Resolves to the offsets that one replica serves. Rejects at a value that was not written there. */
async function offsetsAt(id: number, topic: string, endOffset: number): Promise<number[]> {
  const offsets: number[] = []
  while ((offsets.at(-1) ?? -1) < endOffset - 1) {
    const records = await retry(async () => {
      const fetched = await fetchRecords(cluster.clients.get(id)!, topic, 0, (offsets.at(-1) ?? -1) + 1)
      if (fetched.length === 0) throw new Error(`node ${id} has no more records`)
      return fetched
    })
    for (const { offset, value } of records) {
      expect(Buffer.from(value!).toString() === valueAt(offset), `offset ${offset} at node ${id}`).toBe(true)
      offsets.push(offset)
    }
  }
  return offsets
}

const untilStatus = (pattern: RegExp) => expect.poll(() => command('status'), { timeout: 20_000 }).toMatch(pattern)

async function expectWhole(topic: string, offsets = offsetsFrom(0, COUNT), replicas = ALL): Promise<void> {
  await cluster.untilReplicas(topic, replicas)
  await untilStatus(/^exit 0/)
  for (const id of replicas) expect(await offsetsAt(id, topic, offsets.at(-1)! + 1)).toEqual(offsets)
}

test('followers find the damage of their leaders, and copy none of it', async () => {
  const harms = [
    { configs: {}, field: FIELD.record, mask: 1 },
    { configs: {}, field: FIELD.length, mask: 1 },
    { configs: {}, field: FIELD.baseOffset, mask: 0x40 },
    { configs: {}, field: FIELD.leaderEpoch, mask: 1 },
    { configs: COMPACTED, field: FIELD.record, mask: 1 },
    { configs: COMPACTED, field: FIELD.baseOffset, mask: 0x40 },
  ]
  const topics: string[] = []
  for (const { configs } of harms) topics.push(await create(configs))
  await cluster.stop(3)
  await Promise.all(topics.map((topic) => write(topic, 0, COUNT)))
  for (const [i, { field, mask }] of harms.entries()) flipAt(1, topics[i]!, 20, field, mask)
  await cluster.start(3)

  for (const topic of topics) await expectWhole(topic)
})

test('a compacted replica is not copied anew while one of its files cannot be looked up', async () => {
  const topic = await create(COMPACTED)
  await write(topic, 0, COUNT)
  await cluster.stop(3)
  const [first] = segmentsIn(directoryOf(3, topic))
  // A link to itself fails each stat and open, as a damaged inode does.
  rmSync(first!)
  symlinkSync(first!, first!)
  await cluster.start(3)
  await untilStatus(/its repair fails: stat .*00000000000000000000.log/)

  rmSync(first!)
  await expectWhole(topic)
})

test('a repair gets records that are not committed yet', async () => {
  const topic = await create({ 'min.insync.replicas': 3 })
  await cluster.stop(3)
  await until(async () => (await cluster.stateOf(topic)).isr === '1,2')
  const client = await RawClient.connect(cluster.portOf(1))
  for (const offset of offsetsFrom(0, 50)) await produce(client, topic, 0, batchOf([valueAt(offset)]), { acks: 1 })
  client.close()
  await retry(async () => storedBatchAt(directoryOf(2, topic), 49))
  flipAt(1, topic, 20, FIELD.record)
  await cluster.start(3)
  // Nothing is committed until the damaged replica is in the ISR again.
  await expectWhole(topic, offsetsFrom(0, 50))
})

test('a consumer of a damaged leader gets every record', async () => {
  const topic = await create()
  await write(topic, 0, COUNT)
  const { path, position } = storedBatchAt(directoryOf(1, topic), 240)
  zeroSector(path, position + 5000)
  const [exit, ...lines] = await millrace(
    `consume ${topic} --from 0 --count ${COUNT} --format %o\\n`,
    cluster.addressOf(1),
  )
  expect([exit, ...lines.filter((line) => !line.startsWith('! ')).map(Number)]).toEqual([
    'exit 0',
    ...offsetsFrom(0, COUNT),
  ])
  await expectWhole(topic)
  await until(async () => (await cluster.stateOf(topic)).leader === 1)
})

test.each([{}, COMPACTED])('replicas that lack different segments repair each other: %o', async (configs) => {
  const topic = await create(configs, [1, 2])
  await write(topic, 0, COUNT)
  for (const id of [2, 1]) await cluster.stop(id)
  rmSync(segmentsIn(directoryOf(1, topic))[0]!)
  rmSync(segmentsIn(directoryOf(2, topic))[1]!)
  await Promise.all([1, 2].map((id) => cluster.start(id)))
  await expectWhole(topic, offsetsFrom(0, COUNT), [1, 2])
})

test('the last replica serves what it has, and gets the rest when another returns', async () => {
  const topic = await create({ 'min.insync.replicas': 1 }, [1, 2])
  await write(topic, 0, COUNT)
  await cluster.stop(2)
  flipAt(1, topic, 20, FIELD.record)
  expect(await command(`consume ${topic} --from 20`)).toMatch(/^exit 1.*no replica has it/s)
  expect(await command(`topic accept-loss ${topic}`)).toMatch(/^exit 1.*node 2 is down, and may have offset 20/s)
  await write(topic, COUNT, COUNT + 1)
  await cluster.start(2)
  await expectWhole(topic, offsetsFrom(0, COUNT + 1), [1, 2])
})

test('a follower passes records that no replica has only after the loss is accepted', async () => {
  const topic = await create({ 'min.insync.replicas': 1 }, [1, 2])
  await cluster.stop(2)
  await write(topic, 0, COUNT)
  flipAt(1, topic, 20, FIELD.record)
  await cluster.start(2)
  await until(async () => (await command('status')).includes(`${topic}-0 on node 1 lacks offset 20`))
  expect(storedBatchesIn(directoryOf(2, topic)).at(-1)!.to).toBe(20)
  expect((await cluster.stateOf(topic)).isr).toBe('1')

  expect(await command(`topic accept-loss ${topic}`)).toMatch(/^exit 0/)
  await expectWhole(topic, [...offsetsFrom(0, 20), ...offsetsFrom(21, COUNT)], [1, 2])
})

async function writeAlone(topics: readonly string[], from: number, to: number): Promise<void> {
  const client = await RawClient.connect(cluster.portOf(1))
  for (const topic of topics) {
    for (const offset of offsetsFrom(from, to)) {
      const batch = batchOf([valueAt(offset)])
      await until(async () => (await produce(client, topic, 0, batch, { acks: 1 })).errorCode === 0)
    }
  }
  client.close()
}

test('the last replica in sync gives up no committed record that it cannot verify', async () => {
  // A checkpoint comes a minute after a node's first write. This restart keeps it away from the writes below.
  await cluster.stop(1)
  await cluster.start(1)
  // The follower of one topic ends within the first segment, and that of the other after it.
  const within = await create({}, [1, 2])
  const past = await create({}, [1, 2])
  await write(within, 0, 10)
  await write(past, 0, 150)
  await cluster.stop(2)
  await writeAlone([within], 10, 150)
  await writeAlone([within, past], 150, COUNT)
  // No checkpoint knows the first segments, so their leader epochs are lost with them.
  await cluster.kill(1)
  for (const topic of [within, past]) rmSync(segmentsIn(directoryOf(1, topic))[0]!)
  await cluster.start(1)
  await writeAlone([within, past], COUNT, COUNT + 1)
  await untilStatus(new RegExp(`${within}-0 on node 1 lacks`))

  await cluster.start(2)
  expect(await command('topic accept-loss --all')).toMatch(/^exit 1/)
  await expectWhole(within, offsetsFrom(0, 10), [1, 2])
  await expectWhole(past, offsetsFrom(0, COUNT + 1), [1, 2])
})

/** Stops the node as a kill does, and takes its journals. The other topics of this cluster are written no more. */
async function loseJournals(id: number): Promise<void> {
  await cluster.kill(id)
  const data = cluster.dataOf(id)
  for (const name of readdirSync(data)) if (name.includes('.journal-')) rmSync(join(data, name))
}

const DURABLE = { 'millrace.durability': 'durable' }

test('a leader that has lost its journal copies its records back', async () => {
  const topic = await create(DURABLE)
  await write(topic, 0, 10)
  await loseJournals(1)
  await cluster.start(1)
  await expectWhole(topic, offsetsFrom(0, 10))
})

test('the last replica in sync leads without its journal only if that takes nothing from the others', async () => {
  const alone = { ...DURABLE, 'min.insync.replicas': 1 }
  const shared = await create(alone, [1, 2])
  const own = await create(alone, [1, 2])
  await write(shared, 0, 10)
  await cluster.stop(2)
  await write(own, 0, 10)
  await loseJournals(1)
  await cluster.start(1)
  await untilStatus(/and node 2 is down, and may have them/)
  expect(await command(`topic accept-loss ${own}`)).toMatch(/^exit 1.*node 2 is down/s)

  await cluster.start(2)
  await untilStatus(/node 2 has more records/)
  expect(await command(`topic accept-loss ${shared} --force`)).toMatch(/^exit 1.*node 2 has more records/s)
  expect(await command(`config set --topic ${shared} unclean.leader.election.enable=true`)).toMatch(/^exit 0/)

  await until(async () =>
    (await command(`topic accept-loss ${own}`)).includes(
      'any records that it had from offset 0 on (it continues at 1000000000)',
    ),
  )
  await cluster.untilReplicas(own, [1, 2])
  // The topics of earlier tests that have these two replicas are in the same state.
  await until(async () => (await command('topic accept-loss --all')).includes('no partition has lost records'))
  await expectWhole(shared, offsetsFrom(0, 10), [1, 2])
})
