// Sizes a topology for the topics that exist: the tasks of each subtopology, and the partitions of the internal topics.
// Pure.
//
// A repartition topic is as large as the largest source of its writer, unless its size is fixed or it is co-partitioned
// with other topics. A changelog has a partition for each task.
import type {
  Status,
  Subtopology,
  TopicInfo,
  Topology,
} from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'

export const StatusCode = {
  StaleTopology: 0,
  MissingSourceTopics: 1,
  IncorrectlyPartitionedTopics: 2,
  MissingInternalTopics: 3,
  ShutdownApplication: 4,
  AssignmentDelayed: 5,
  MissingClientTags: 6,
} as const

/** A status names this many topics. */
const NAMED_MAX = 3

export interface SizedTopology {
  /** The group has no tasks while there is a problem. */
  readonly problem: Status | null
  /** The number of tasks by subtopology id. It is empty while there is a problem. */
  readonly taskCounts: ReadonlyMap<string, number>
  readonly internalTopics: ReadonlyMap<string, TopicInfo>
  readonly missingTopics: readonly TopicInfo[]
}

type CountOf = (topic: string) => number | undefined

export function sourcesOf({
  sourceTopics,
  repartitionSourceTopics,
}: Pick<Subtopology, 'sourceTopics' | 'repartitionSourceTopics'>): string[] {
  return sourceTopics.concat(repartitionSourceTopics.map(({ name }) => name))
}

/** Returns the topics that must exist before there are tasks. */
export function requiredTopics({ subtopologies }: Topology): Set<string> {
  return new Set(
    subtopologies.flatMap((each) => sourcesOf(each).concat(each.stateChangelogTopics.map(({ name }) => name))),
  )
}

/** Returns every topic that the subtopologies read or write for themselves. */
export function topicsOf(
  subtopologies: readonly Omit<Subtopology, 'sourceTopicRegex' | 'copartitionGroups'>[],
): string[] {
  const names = subtopologies.flatMap((each) => [
    ...sourcesOf(each),
    ...each.repartitionSinkTopics,
    ...each.stateChangelogTopics.map(({ name }) => name),
  ])
  return [...new Set(names)]
}

/** Returns the size of each repartition topic before co-partitioning. One that no source topic leads to has none. */
export function repartitionSizes({ subtopologies }: Topology, existing: CountOf): Map<string, number> {
  const fixed = subtopologies
    .flatMap((each) => each.repartitionSourceTopics)
    .filter(({ partitions }) => partitions !== 0)
  const sizes = new Map(fixed.map(({ name, partitions }) => [name, partitions]))
  for (let waiting = subtopologies; ;) {
    const unsized = waiting.filter(({ sourceTopics, repartitionSourceTopics, repartitionSinkTopics }) => {
      const size = largest([
        ...sourceTopics.map(existing),
        ...repartitionSourceTopics.map(({ name }) => sizes.get(name)),
      ])
      for (const name of size > 0 ? repartitionSinkTopics : []) if (!sizes.has(name)) sizes.set(name, size)
      return size === 0
    })
    if (unsized.length === waiting.length) return sizes
    waiting = unsized
  }
}

/** `existing` returns the number of partitions of a topic that exists. */
export function sizeTopology(topology: Topology, existing: CountOf): SizedTopology {
  const { subtopologies } = topology
  const missing = subtopologies.flatMap((each) => each.sourceTopics).filter((name) => existing(name) === undefined)
  if (missing.length > 0) return unready(StatusCode.MissingSourceTopics, `Source topics ${named(missing)} are missing.`)
  const sizes = repartitionSizes(topology, existing)
  const countOf: CountOf = (name) => existing(name) ?? sizes.get(name)
  for (const subtopology of subtopologies) {
    const problem = copartition(subtopology, sizes, countOf)
    if (problem !== null) return unready(StatusCode.IncorrectlyPartitionedTopics, problem)
  }
  const taskCounts = new Map(subtopologies.map((each) => [each.subtopologyId, largest(sourcesOf(each).map(countOf))]))
  const internal = subtopologies.flatMap(({ subtopologyId, repartitionSourceTopics, stateChangelogTopics }) => [
    ...repartitionSourceTopics.map((topic) => ({ ...topic, partitions: sizes.get(topic.name)! })),
    ...stateChangelogTopics.map((topic) => ({ ...topic, partitions: taskCounts.get(subtopologyId)! })),
  ])
  const internalTopics = new Map(internal.map((topic) => [topic.name, topic]))
  for (const { name, partitions } of internalTopics.values()) {
    if ((existing(name) ?? partitions) === partitions) continue
    const detail = `Existing topic ${name} has ${existing(name)} partitions, and the topology needs ${partitions}.`
    return unready(StatusCode.IncorrectlyPartitionedTopics, detail)
  }
  const missingTopics = [...internalTopics.values()].filter(({ name }) => existing(name) === undefined)
  if (missingTopics.length === 0) return { problem: null, taskCounts, internalTopics, missingTopics }
  const detail = `Internal topics are missing: ${named(missingTopics.map(({ name }) => name))}`
  return { ...unready(StatusCode.MissingInternalTopics, detail), missingTopics }
}

/** Gives the repartition topics of each co-partition group one size. Returns why that is impossible, or null. */
function copartition(subtopology: Subtopology, sizes: Map<string, number>, countOf: CountOf): string | null {
  for (const group of subtopology.copartitionGroups) {
    const repartitioned = group.repartitionSourceTopics.map((i) => subtopology.repartitionSourceTopics[i]!)
    const given = [
      ...group.sourceTopics.map((i) => subtopology.sourceTopics[i]!),
      ...repartitioned.filter(({ partitions }) => partitions !== 0).map(({ name }) => name),
    ]
    if (new Set(given.map(countOf)).size > 1)
      return `Co-partitioned topics differ in their numbers of partitions: ${named(given.map((name) => `${name} has ${countOf(name)}`))}.`
    const size = largest((given.length > 0 ? given : repartitioned.map(({ name }) => name)).map(countOf))
    for (const { name, partitions } of repartitioned) if (partitions === 0) sizes.set(name, size)
  }
  return null
}

function largest(counts: readonly (number | undefined)[]): number {
  return counts.reduce<number>((max, count) => Math.max(max, count ?? 0), 0)
}

function named(names: readonly string[]): string {
  const all = [...new Set(names)].sort()
  return all.slice(0, NAMED_MAX).join(', ') + (all.length > NAMED_MAX ? ` and ${all.length - NAMED_MAX} more` : '')
}

function unready(statusCode: number, statusDetail: string): SizedTopology {
  return { problem: { statusCode, statusDetail }, taskCounts: new Map(), internalTopics: new Map(), missingTopics: [] }
}
