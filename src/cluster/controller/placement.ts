// Places the replicas of new partitions, aware of racks. Pure and deterministic: the same brokers and start give the
// same placement.
//
// As in Apache Kafka, a partition's replicas are in as many racks as there are, and a fenced broker gets one only where
// its rack has no other left. Leaders rotate over the brokers that serve. Each further round shifts the followers, so
// that the partitions of a lost broker spread over all others.

export interface PlacementBroker {
  readonly id: number
  readonly rack: string | null
  readonly fenced: boolean
}

/** The brokers of one rack, by rising id. */
interface Rack {
  readonly serving: readonly number[]
  readonly fenced: readonly number[]
}

/**
 * Returns the replicas of the partitions `start`, `start + 1` …, with the preferred leader first. It needs an unfenced
 * broker, and 1 <= replicationFactor <= brokers.
 */
export function placePartitions(
  brokers: readonly PlacementBroker[],
  start: number,
  count: number,
  replicationFactor: number,
): number[][] {
  const racks = racksOf(brokers)
  const leaders = rotationOf(racks)
  return Array.from({ length: count }, (_, index) => {
    const position = start + index
    const { leader, rack } = leaders[position % leaders.length]!
    const shift = Math.floor(position / leaders.length)
    return [leader, ...followersOf(racks, rack, leader, shift, replicationFactor - 1)]
  })
}

function racksOf(brokers: readonly PlacementBroker[]): readonly Rack[] {
  const names = [...new Set(brokers.map(({ rack }) => rack ?? ''))].sort()
  const sorted = [...brokers].sort((a, b) => a.id - b.id)
  return names.map((name) => {
    const members = sorted.filter(({ rack }) => (rack ?? '') === name)
    const idsOf = (fenced: boolean) => members.filter((each) => each.fenced === fenced).map(({ id }) => id)
    return { serving: idsOf(false), fenced: idsOf(true) }
  })
}

/** Takes one leader from each rack in turn, until all are used. */
function rotationOf(racks: readonly Rack[]): readonly { readonly leader: number; readonly rack: number }[] {
  const rounds = Math.max(...racks.map(({ serving }) => serving.length))
  return Array.from({ length: rounds }, (_, round) =>
    racks.flatMap(({ serving }, rack) => (round < serving.length ? [{ leader: serving[round]!, rack }] : [])),
  ).flat()
}

/** Takes one broker from each rack in turn. The leader's rack comes last. */
function followersOf(
  racks: readonly Rack[],
  leaderRack: number,
  leader: number,
  shift: number,
  count: number,
): number[] {
  const at = racks[leaderRack]!.serving.indexOf(leader)
  const others = rotated([...racks.slice(leaderRack + 1), ...racks.slice(0, leaderRack)], shift)
  const queues = others.map(({ serving, fenced }) => [...rotated(serving, at + shift), ...rotated(fenced, at + shift)])
  const { serving, fenced } = racks[leaderRack]!
  const neighbours = [...serving.slice(at + 1), ...serving.slice(0, at)]
  queues.push([...rotated(neighbours, shift), ...rotated(fenced, shift)])
  const followers: number[] = []
  for (let round = 0; followers.length < count; round++) {
    for (const queue of queues) if (round < queue.length && followers.length < count) followers.push(queue[round]!)
  }
  return followers
}

function rotated<Item>(items: readonly Item[], by: number): readonly Item[] {
  if (items.length === 0) return items
  const first = by % items.length
  return [...items.slice(first), ...items.slice(0, first)]
}
