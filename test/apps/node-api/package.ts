// The built package, and helpers that the tests of the Node API share.
import type { Topic } from '../../../src/index.ts'

const built = (name: string) => import(new URL(`../../../dist/esm/${name}.js`, import.meta.url).href)
export const { Broker, Cluster, Engine } = (await built('index')) as typeof import('../../../src/index.ts')
export const { connect, Client, apis, headersOf, DependencyError } = (await built(
  'client',
)) as typeof import('../../../src/apps/node-api/index.ts')

export const SESSION_MS = 3000
export const LOCK_MS = 2000
export const QUICK_GROUPS = {
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'share.coordinator.state.topic.num.partitions': 2,
  'group.initial.rebalance.delay.ms': 0,
  'group.consumer.min.heartbeat.interval.ms': 200,
  'group.consumer.heartbeat.interval.ms': 200,
  'group.consumer.min.session.timeout.ms': SESSION_MS,
  'group.consumer.session.timeout.ms': SESSION_MS,
  'group.share.min.heartbeat.interval.ms': 500,
  'group.share.heartbeat.interval.ms': 500,
  'group.share.min.session.timeout.ms': SESSION_MS,
  'group.share.session.timeout.ms': SESSION_MS,
  'group.share.min.record.lock.duration.ms': LOCK_MS,
  'group.share.record.lock.duration.ms': LOCK_MS,
}
export const EARLIEST = { 'share.auto.offset.reset': 'earliest' }

export const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)

export function gate() {
  let open!: () => void
  return { opened: new Promise<void>((resolve) => (open = resolve)), open }
}

export async function valuesIn(topic: Topic, partition = 0): Promise<string[]> {
  const values: string[] = []
  for await (const batch of topic.read(partition)) for (const { value } of batch) values.push(`${value}`)
  return values
}

export function fill(topic: Topic, count: number, partition = 0) {
  return topic.appendMany(
    partition,
    upTo(count).map((i) => ({ key: `k${i}`, value: `${i}` })),
  )
}
