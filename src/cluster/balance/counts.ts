// Evens out how many replicas, or how many leaders, the open brokers have. Pure. `LoadGoals` calls it in the planner,
// where it is what fills a new broker, and `millrace cluster spread` calls it on the command line.
//
// Each topic is evened out by itself, and the totals only come second. Even totals alone would allow one broker to have
// all partitions of a topic, and with them all of the load once that topic becomes busy.
//
// Invariant: a move makes its topic more even, or leaves the topic as even as it was and makes the totals more even. So
// no layout can come back, and the search ends.
import type { Broker, Layout, Partition } from './layout.ts'
import { pickLeaderMove, pickReplicaMove } from './pick-move.ts'
import type { Steps } from './steps.ts'

/** Names the count of a `Broker` that is evened out. */
export type CountField = 'replicaCount' | 'leaderCount'

/** The caller decides which moves are allowed, and carries them out. */
export interface CountRules<PartitionType> {
  allows(partition: PartitionType, source: Broker, target: Broker): boolean
  /** This must give the partition the new `replicas` in the layout. */
  move(partition: PartitionType, replicas: readonly Broker[], source: Broker, target: Broker): void
}

/**
 * Counts are uneven once the highest and the lowest differ by this share of their mean. The share was chosen, not
 * measured. A lower one would have a large cluster copy replicas for a difference that nobody notices.
 */
const UNEVEN_SHARE = 0.2
/** Totals that differ by one cannot be improved. */
const UNEVEN_TOTALS_MIN = 2
/** The placement of a new topic may differ by two between brokers, and that is not worth a copy. */
const UNEVEN_IN_TOPIC_MIN = 3
/** This exceeds any total, so a broker's rank is decided by its count in the topic, and only then by its total. */
const TOPIC_COUNT_WEIGHT = 2 ** 30

/** Makes moves until no allowed move improves the counts. */
export function* evenCounts<PartitionType extends Partition>(
  layout: Layout<PartitionType>,
  field: CountField,
  rules: CountRules<PartitionType>,
): Steps {
  // Moves from a broker above the mean to one below it come first, because no later move has to make up for them.
  for (const mustCrossMean of [true, false]) {
    let hasMoved = true
    while (hasMoved) {
      hasMoved = false
      for (const partitions of layout.topics) {
        const hasTopicMoved = yield* evenTopic(layout, partitions, field, rules, mustCrossMean)
        if (hasTopicMoved) hasMoved = true
      }
    }
  }
}

/**
 * Returns whether replicas or leaders are uneven enough to start moving them, in total or in any topic. This tolerates
 * more than `evenCounts` leaves behind, so a small change after a rebalance does not start the next one.
 */
export function* areCountsUneven(layout: Layout<Partition>): Steps<boolean> {
  const isUneven = (field: CountField | 'countInTopic', spreadMin: number) =>
    spreadOf(layout, field) >= Math.max(spreadMin, UNEVEN_SHARE * meanOf(layout, field))

  for (const field of ['replicaCount', 'leaderCount'] as const) {
    if (isUneven(field, UNEVEN_TOTALS_MIN)) return true

    for (const partitions of layout.topics) {
      // A broker has at most one replica of each partition, so a smaller topic cannot differ by enough.
      if (partitions.length < UNEVEN_IN_TOPIC_MIN) continue
      yield* countTopic(layout, partitions, field)
      if (isUneven('countInTopic', UNEVEN_IN_TOPIC_MIN)) return true
    }
  }
  return false
}

/** Returns the mean over the open brokers, or 0 if there are none. */
export function meanOf(
  { openBrokers }: Pick<Layout, 'openBrokers'>,
  field: CountField | 'countInTopic' | 'load',
): number {
  const total = openBrokers.reduce((sum, broker) => sum + broker[field], 0)
  return total / Math.max(1, openBrokers.length)
}

/** Returns the difference between the highest and the lowest count of the open brokers. */
function spreadOf({ openBrokers }: Pick<Layout, 'openBrokers'>, field: CountField | 'countInTopic'): number {
  const counts = openBrokers.map((broker) => broker[field])
  return Math.max(...counts) - Math.min(...counts)
}

/** Sets `countInTopic` of the open brokers for the topic with these partitions. */
function* countTopic<PartitionType extends Partition>(
  layout: Layout<PartitionType>,
  partitions: readonly PartitionType[],
  field: CountField,
): Steps {
  for (const broker of layout.openBrokers) broker.countInTopic = 0

  for (const { replicas, leader } of partitions) {
    for (const broker of replicas) {
      if (field === 'replicaCount' || broker === leader) broker.countInTopic++
    }
    if (layout.endsStep()) yield
  }
}

/** Passes once over the partitions of a topic, and returns whether any has moved. */
function* evenTopic<PartitionType extends Partition>(
  layout: Layout<PartitionType>,
  partitions: readonly PartitionType[],
  field: CountField,
  rules: CountRules<PartitionType>,
  mustCrossMean: boolean,
): Steps<boolean> {
  yield* countTopic(layout, partitions, field)
  const topicMean = meanOf(layout, 'countInTopic')
  const totalMean = meanOf(layout, field)

  const improves = (source: Broker, target: Broker) => {
    const gapInTopic = source.countInTopic - target.countInTopic
    if (gapInTopic > 1) {
      return !mustCrossMean || (source.countInTopic > topicMean && target.countInTopic < topicMean)
    }

    // With a gap of one the two brokers swap their counts in the topic, so the move is judged by their totals.
    const improvesTotals = gapInTopic === 1 && source[field] - target[field] > 1
    return improvesTotals && (!mustCrossMean || (source[field] > totalMean && target[field] < totalMean))
  }

  // This test only saves work, by ending the pass early. Trying all pairs of brokers is exact, but it pays only for a
  // topic with many partitions. For a small topic the spreads are a cheaper test, which may miss that it is done.
  const { openBrokers } = layout
  const isDone = () => {
    if (partitions.length > openBrokers.length) {
      return !openBrokers.some((target) => openBrokers.some((source) => improves(source, target)))
    }
    const spreadInTopic = spreadOf(layout, 'countInTopic')
    return spreadInTopic < 1 || (spreadInTopic === 1 && spreadOf(layout, field) <= 1)
  }
  if (isDone()) return false

  const movesReplicas = field === 'replicaCount'
  const rankOf = (broker: Broker) => broker.countInTopic * TOPIC_COUNT_WEIGHT + broker[field]
  let hasMoved = false
  for (const partition of partitions) {
    if (layout.endsStep()) yield

    const accepts = (source: Broker, target: Broker) =>
      improves(source, target) && rules.allows(partition, source, target)
    const pair = movesReplicas
      ? pickReplicaMove(layout, partition, rankOf, accepts)
      : pickLeaderMove(partition, rankOf, accepts)
    if (pair === null) continue

    const [source, target] = pair
    const replicas = movesReplicas ? partition.replacing(source, target) : partition.ledBy(target)
    rules.move(partition, replicas, source, target)
    source.countInTopic--
    target.countInTopic++
    hasMoved = true
    if (isDone()) break
  }
  return hasMoved
}
