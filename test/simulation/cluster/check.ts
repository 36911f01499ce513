// The invariants of a cluster that has healed: no acknowledged record is lost, the replicas are equal, and each node's
// state of its logs matches a scan of their files.
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { checkProducers, checkState, checkTransactions } from '../storage/check.ts'
import { batchesIn, type ScannedBatch } from '../storage/scan.ts'
import { numberOf, type SimulatedTopic } from './topics.ts'
import type { World } from './world.ts'

export interface Replica {
  readonly broker: number
  readonly log: PartitionLog
  readonly batches: readonly ScannedBatch[]
}

/** Stops every node first, so that each log is complete in its files. Resolves to the replicas of all partitions. */
export async function checkLogs(world: World): Promise<Replica[]> {
  const nodes = world.brokers.map(({ node }) => node!)
  for (const node of nodes) await node.close()
  const finals = new Map<string, [number, string][]>()
  const checked: Replica[] = []
  const all = [...world.controllers.image.topics.all()]
  for (const { name, partitions } of all) {
    const topic = world.topics.find((each) => each.name === name)
    for (const [partition, { replicas: ids }] of partitions.entries()) {
      const replicas = ids.map((id): Replica => {
        const log = nodes[id - 1]!.logOf(name, partition)
        return { broker: id, log, batches: scan(world.brokers[id - 1]!.disk, log) }
      })
      for (const replica of replicas) {
        // The controller may have moved a leadership so late that the broker has not heard of it.
        const known = nodes[replica.broker - 1]!.shards[0]!.routes.topicByName(name)!.image
        checkReplica(replica, disk(world, replica), known.partitions[partition]!.leader)
      }
      checked.push(...replicas)
      // A play has keys of its own, and checks them itself.
      if (topic?.isCompacted && world.play !== null) continue
      if (topic?.isCompacted || topic === undefined) requireSameKeys(replicas, topic, partition)
      else requireSameBytes(replicas)
      if (topic === undefined || topic.isCompacted || topic.kind === 'shrinking' || topic.mayLose) continue
      const records = replicas[0]!.batches.flatMap(({ values, offsets }) =>
        values.map((value, i): [number, string] => [offsets[i]!, value]),
      )
      finals.set(topic.nameOf(partition), records)
    }
  }
  const anomalies = world.history.anomalies(finals).filter((line) => finals.has(line.slice(0, line.indexOf(':'))))
  if (anomalies.length > 0) throw new Error(anomalies.slice(0, 5).join('; '))
  return checked
}

const disk = (world: World, { broker }: Replica) => world.brokers[broker - 1]!.disk

function scan(disk: FakeDisk, { segments }: PartitionLog): ScannedBatch[] {
  return segments.flatMap(({ path }) => (disk.names.has(path) ? batchesIn(disk.bytesOf(path), path) : []))
}

function checkReplica({ broker, log, batches }: Replica, disk: FakeDisk, leader: number): void {
  const { topic, partition } = log.identity
  const name = `${topic}-${partition} at broker ${broker}`
  checkState(log, batches, leader === broker, name)
  checkProducers(log, batches, false, name)
  checkTransactions(disk, log, batches, name)
}

function requireSameBytes(replicas: readonly Replica[]): void {
  const start = Math.max(...replicas.map(({ log }) => log.logStartOffset))
  const [first, ...others] = replicas.map(({ batches }) => batches.filter(({ lastOffset }) => lastOffset >= start))
  for (const [i, batches] of others.entries()) {
    for (const [at, { baseOffset, bytes }] of first!.entries()) {
      const other = batches[at]
      if (other !== undefined && Buffer.compare(other.bytes, bytes) === 0) continue
      const { topic, partition } = replicas[0]!.log.identity
      const one = replicas[0]!.broker
      const another = replicas[i + 1]!.broker
      throw new Error(`${topic}-${partition}: brokers ${one} and ${another} differ at ${baseOffset}`)
    }
    if (batches.length !== first!.length) throw new Error(`broker ${replicas[i + 1]!.broker} has more than the others`)
  }
}

/** Also requires that no key has an older value than the last acknowledged one. */
function requireSameKeys(replicas: readonly Replica[], topic: SimulatedTopic | undefined, partition: number): void {
  if (topic === undefined) return
  const lasts = replicas.map(({ batches }) => {
    const last = new Map<string, string>()
    for (const value of batches.flatMap(({ values }) => values)) last.set(topic.keyOf(value), value)
    return last
  })
  for (const key of topic.keys) {
    const [value, ...others] = lasts.map((last) => last.get(key))
    const name = `${topic.nameOf(partition)}, ${key}`
    if (others.some((other) => other !== value)) throw new Error(`${name}: replicas have ${[value, ...others]}`)
    const least = topic.lastOf(partition, key)
    if (least >= 0 && (value === undefined || numberOf(value) < least)) {
      throw new Error(`${name}: ${least} was acknowledged, and the last is ${value}`)
    }
  }
}
