// `produce` and `consume` while brokers hang and die. The tests are one history of one cluster.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { leadersOf } from '../../../kit/admin.ts'
import { SmallCluster } from '../../../kit/small-cluster.ts'
import { until } from '../../../kit/until.ts'
import { millrace } from '../millrace.ts'
import { feeding, following } from './running.ts'

let cluster: SmallCluster
/** This node leads `orders`, and coordinates the group. */
let first: number
let other: number

beforeAll(async () => {
  cluster = await SmallCluster.start({
    'offsets.topic.replication.factor': 3,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  })
})
afterAll(() => cluster.close())

const addressOf = (id: number) => cluster.addressOf(id)
const recordsOf = (output: readonly string[]) => output.filter((line) => !line.startsWith('! '))

test('the only bootstrap broker hangs: both commands fail over, and each record is delivered once', async () => {
  await millrace('topic create single --partitions 3 --replication-factor 1', addressOf(1))
  await millrace('consume single --group early --until-end', addressOf(1))
  first = (await cluster.stateOf('__consumer_offsets')).leader
  other = (first % 3) + 1
  await cluster.create('orders', [first, other, (other % 3) + 1])
  const producer = feeding('produce orders', addressOf(first))
  producer.write('before\n')
  await cluster.valuesIn('orders', 1)
  const consumers = ['--from beginning', '--group readers'].map((how) =>
    following(`consume orders ${how} --count 3`, addressOf(first)),
  )
  await Promise.all(consumers.map((each) => each.sees('before')))
  cluster.processOf(first).signal('SIGSTOP')
  producer.write('during\n')
  await Promise.all(consumers.map((each) => each.sees('during')))
  const hanging = addressOf(first)
  expect(await millrace('consume orders --until-end', `${hanging},${addressOf(other)}`)).toEqual([
    'exit 0',
    'before',
    'during',
  ])
  await cluster.kill(first)
  producer.write('after\n')
  expect(recordsOf(await producer.end())).toEqual(['exit 0', 'orders: 3 records written'])
  for (const { ended } of consumers) expect(recordsOf(await ended)).toEqual(['exit 0', 'before', 'during', 'after'])
  expect((await millrace('group describe readers', addressOf(other)))[2]).toMatch(/^readers +orders +0 +3 +3 +0/)
})

test('a partition is offline: records without keys go to the others, and are read there', async () => {
  await until(async () => (await leadersOf(cluster.clients.get(other)!, 'single')).includes(-1))
  const consumer = following('consume single --from beginning --show partition', addressOf(other))
  const producer = feeding('produce single', addressOf(other))
  for (const line of ['a', 'b', 'c', 'd']) {
    producer.write(`${line}\n`)
    await consumer.sees(line)
  }
  expect(await producer.end()).toEqual(['exit 0', 'single: 4 records written'])
  const [exit, ...records] = recordsOf(await consumer.interrupt())
  expect([exit, new Set(records.map((line) => line[0])).size]).toEqual(['exit 0', 2])
})

test('all brokers are down: Ctrl-C ends a consumer, and a group member reports that it could not commit', async () => {
  const alone = following('consume orders --from beginning', addressOf(other))
  await alone.sees('after')
  // The brokers hang from the moment that the member prints its first record.
  let interrupt!: () => void
  const member = await millrace('consume orders --group late', addressOf(other), {
    interrupt: new Promise<void>((resolve) => (interrupt = resolve)),
    onOutput: () => {
      for (const id of cluster.running) cluster.processOf(id).signal('SIGSTOP')
      interrupt()
    },
  })
  expect(member[0]).toBe('exit 1')
  expect(member.join('\n')).toContain('! millrace: group late: the last offsets are not committed')
  expect(recordsOf(await alone.interrupt())).toEqual(['exit 0', 'before', 'during', 'after'])
})
