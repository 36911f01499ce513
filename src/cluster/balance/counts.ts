// Evens out the numbers of replicas and of leaders: within each topic, and then over all topics. Pure.
//
// Invariant: a move makes its topic more even, or leaves that as it is and makes the totals more even. So the moves
// come to an end.
import { type Broker, type Layout, type Partition, type Steps, UNFIT } from './layout.ts'

export type Counted = 'replicaCount' | 'leaderCount'

export interface CountRules<Each> {
  allows(partition: Each, from: Broker, to: Broker): boolean
  move(partition: Each, replicas: readonly Broker[], from: Broker, to: Broker): void
}

/** The counts are uneven if they differ by this share of their mean. */
const TOLERANCE = 0.2

export function* evenCounts<Each extends Partition>(
  layout: Layout<Each>,
  counted: Counted,
  rules: CountRules<Each>,
): Steps {
  // Moves across the mean come first, because no later one has to make up for them.
  for (const isAcross of [true, false]) {
    for (let hasMoved = true; hasMoved; ) {
      hasMoved = false
      for (const partitions of layout.topics)
        if (yield* evenTopic(layout, partitions, counted, rules, isAcross)) hasMoved = true
    }
  }
}

/** A new topic's placement may differ by two between brokers, which is worth no copy. */
export function* areCountsUneven(layout: Layout<Partition>): Steps<boolean> {
  const differ = (field: Counted | 'topicCount', least: number) =>
    spreadOf(layout, field) >= Math.max(least, TOLERANCE * meanOf(layout, field))
  for (const counted of ['replicaCount', 'leaderCount'] as const) {
    if (differ(counted, 2)) return true
    for (const partitions of layout.topics) {
      if (partitions.length < 3) continue
      yield* countTopic(layout, partitions, counted)
      if (differ('topicCount', 3)) return true
    }
  }
  return false
}

export function meanOf({ open }: Pick<Layout, 'open'>, field: Counted | 'topicCount' | 'load'): number {
  return open.reduce((sum, broker) => sum + broker[field], 0) / Math.max(1, open.length)
}

function spreadOf({ open }: Pick<Layout, 'open'>, field: Counted | 'topicCount'): number {
  const counts = open.map((broker) => broker[field])
  return Math.max(...counts) - Math.min(...counts)
}

function* countTopic<Each extends Partition>(
  layout: Layout<Each>,
  partitions: readonly Each[],
  counted: Counted,
): Steps {
  for (const broker of layout.open) broker.topicCount = 0
  for (const { replicas, leader } of partitions) {
    for (const broker of replicas) if (counted === 'replicaCount' || broker === leader) broker.topicCount++
    if (layout.endsStep()) yield
  }
}

function* evenTopic<Each extends Partition>(
  layout: Layout<Each>,
  partitions: readonly Each[],
  counted: Counted,
  rules: CountRules<Each>,
  isAcross: boolean,
): Steps<boolean> {
  yield* countTopic(layout, partitions, counted)
  const topicMean = meanOf(layout, 'topicCount')
  const mean = meanOf(layout, counted)
  const improves = (from: Broker, to: Broker) => {
    if (from.topicCount - to.topicCount > 1)
      return !isAcross || (from.topicCount > topicMean && to.topicCount < topicMean)
    return (
      from.topicCount > to.topicCount &&
      from[counted] - to[counted] > 1 &&
      (!isAcross || (from[counted] > mean && to[counted] < mean))
    )
  }
  const rankOf = (broker: Broker) => broker.topicCount * 2 ** 30 + broker[counted]
  // Trying all pairs of brokers pays only for a topic with many partitions.
  const { open } = layout
  const isEven = () =>
    partitions.length > open.length
      ? !open.some((to) => open.some((from) => improves(from, to)))
      : spreadOf(layout, 'topicCount') + Number(spreadOf(layout, counted) > 1) <= 1
  let hasMoved = false
  for (const partition of isEven() ? [] : partitions) {
    if (layout.endsStep()) yield
    const fits = (from: Broker, to: Broker) => improves(from, to) && rules.allows(partition, from, to)
    const found =
      counted === 'replicaCount' ? copyOf(layout, partition, rankOf, fits) : handoverOf(partition, rankOf, fits)
    if (found === null) continue
    const [from, to] = found
    rules.move(partition, counted === 'replicaCount' ? partition.replacing(from, to) : partition.ledBy(to), from, to)
    from.topicCount--
    to.topicCount++
    hasMoved = true
    if (isEven()) break
  }
  return hasMoved
}

type Rank = (broker: Broker) => number
type Fits = (from: Broker, to: Broker) => boolean

/** Picks the replica of the highest rank that can move, and its target of the lowest. Among equals the leader stays. */
export function copyOf<Each extends Partition>(
  layout: Layout<Each>,
  partition: Each,
  rankOf: Rank,
  fits: Fits,
): [Broker, Broker] | null {
  let best: [Broker, Broker] | null = null
  if (!partition.mayCopy) return null
  for (const from of partition.replicas) {
    if (!from.isOpen || (best !== null && rankOf(from) < rankOf(best[0]))) continue
    const to = layout.equalTargetFor(partition, from, (each) => (fits(from, each) ? rankOf(each) : UNFIT))
    if (to !== null) best = [from, to]
  }
  return best
}

/** Picks the follower of the lowest rank that can take the leadership. */
export function handoverOf(partition: Partition, rankOf: Rank, fits: Fits): [Broker, Broker] | null {
  const [from] = partition.replicas
  let best: Broker | null = null
  if (!partition.mayReorder || !from?.isOpen) return null
  for (const to of partition.replicas)
    if (to !== from && partition.mayBeLedBy(to) && fits(from, to) && (best === null || rankOf(to) < rankOf(best)))
      best = to
  return best && [from, best]
}
