// Chooses the shard of a partition that comes to this node. It is the part of `Routes` that decides.
//
// Pure. Every thread has a copy, and gives it the same events in the same order, so all choose alike.
//
// A partition is preferred if this node is its first replica. It leads those most of the time, which costs more than
// following, so both kinds are spread by themselves. The controller's rotation would otherwise put every leader on the
// same shard.
//
// Most coordinators cannot move, because they have state that their log lacks, such as a rebalance. So the partitions
// of internal topics go to shards that never end.

import { assert } from '../../base/lib/assert.ts'
import { withoutCase } from '../../base/lib/letter-case.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'

/** The shards of a node, in ascending order. Each list has the first few of every log directory's shards. */
export interface ShardSet {
  readonly running: readonly number[]
  /** Only these get new partitions and connections. The other running shards are about to end. */
  readonly staying: readonly number[]
  /** These run for as long as the node does. */
  readonly lasting: readonly number[]
}

/** Each shard has one log directory, so that a failed directory takes no other directory's partitions with it. */
export function directoryOfShard(shard: number, directories: number): number {
  return shard % directories
}

/** Returns those of the shards that have the directory. */
export function shardsIn(shards: readonly number[], directory: number, directories: number): number[] {
  return shards.filter((shard) => directoryOfShard(shard, directories) === directory)
}

/** Returns the set in which the shards from 0 to `count` - 1 run, stay and last. */
export function firstShards(count: number): ShardSet {
  const all = Array.from({ length: count }, (_, shard) => shard)
  return { running: all, staying: all, lasting: all }
}

/** The shards that had the paths of a topic's partitions, by the log directory and the topic's name. */
type VacatedPaths = Map<string, (number | undefined)[]>

/** The second key is for a file system that ignores letter case, where any spelling of the name has the same path. */
function vacatedKeys(directory: number, topic: string): string[] {
  return [`${directory} ${topic}`, `${directory} ${withoutCase(topic)} in any case`]
}

/** The state that a new shard cannot derive from the routes. */
export interface PlacementCopy {
  readonly vacated: readonly [newer: VacatedPaths, older: VacatedPaths]
}

export interface NewPartition {
  readonly topic: { readonly name: string }
  readonly partition: number
  readonly isPreferred: boolean
}

/** The partitions of each shard. The preferred ones follow the others. */
class Counts {
  readonly #counts: Int32Array

  constructor(shardsMax: number) {
    this.#counts = new Int32Array(2 * shardsMax)
  }

  of(shard: number, isPreferred: boolean): number {
    return this.#counts[2 * shard + Number(isPreferred)]!
  }

  add(shard: number, isPreferred: boolean, count: number): void {
    this.#counts[2 * shard + Number(isPreferred)]! += count
  }

  clear(): void {
    this.#counts.fill(0)
  }
}

export class Placement {
  readonly #shardsMax: number
  readonly #directories: number
  readonly #counts: Counts
  /** These count the partitions that `#lastTopic` has got since another topic got one. */
  readonly #countsOfTopic: Counts
  #lastTopic: object | null = null
  #shards!: ShardSet
  #stayingByDirectory: number[][] = []
  /**
   * A path that a partition has left stays with its shard for a while. That shard removes the files, and its journal
   * may void the partition's records, so only it can open the next log there. See `ageVacated`.
   */
  #vacated: PlacementCopy['vacated'] = [new Map(), new Map()]

  /** At first all `shardsMax` shards run. */
  constructor(shardsMax: number, directories: number) {
    this.#shardsMax = shardsMax
    this.#directories = directories
    this.#counts = new Counts(shardsMax)
    this.#countsOfTopic = new Counts(shardsMax)
    this.setShards(firstShards(Math.max(shardsMax, directories)))
  }

  get shards(): ShardSet {
    return this.#shards
  }

  setShards(shards: ShardSet): void {
    this.#shards = shards
    this.#stayingByDirectory = Array.from({ length: this.#directories }, (_, directory) =>
      shardsIn(shards.staying, directory, this.#directories),
    )
    // A shard that has just begun knows no earlier choice.
    this.#lastTopic = null
  }

  /** Returns the shards of the directory that may get the partition. Those of `preferred` do, unless it is internal. */
  candidatesFor({ topic }: Pick<NewPartition, 'topic'>, directory: number, preferred?: readonly number[]) {
    if (isInternalTopic(topic.name)) return shardsIn(this.#shards.lasting, directory, this.#directories)
    return preferred ?? this.#stayingByDirectory[directory]!
  }

  partitionCountOf(shard: number): number {
    return this.#counts.of(shard, false) + this.#counts.of(shard, true)
  }

  /** Counts a partition that the shard has got, or with -1 one that it has lost. */
  count(shard: number, isPreferred: boolean, count: 1 | -1): void {
    this.#counts.add(shard, isPreferred, count)
  }

  /** Chooses among the candidates, and remembers the choice so that the topic's next partition goes elsewhere. */
  choose(partition: NewPartition, directory: number, preferred?: readonly number[]): number {
    const { topic, isPreferred } = partition
    const candidates = this.candidatesFor(partition, directory, preferred)
    if (topic !== this.#lastTopic) this.#countsOfTopic.clear()
    this.#lastTopic = topic
    const shard = this.#vacatedShard(partition, directory) ?? this.#best(candidates, isPreferred, this.#countsOfTopic)
    this.#countsOfTopic.add(shard, isPreferred, 1)
    return shard
  }

  /** Like `choose`, but changes nothing, so one thread may ask it alone. */
  suggest(partition: NewPartition, directory: number): number {
    const none = new Counts(this.#shardsMax)
    const candidates = this.candidatesFor(partition, directory)
    return this.#vacatedShard(partition, directory) ?? this.#best(candidates, partition.isPreferred, none)
  }

  /** The partition has left its path on this shard. Returns false if its directory can have no other shard. */
  vacate({ topic, partition }: NewPartition, shard: number): boolean {
    const directory = directoryOfShard(shard, this.#directories)
    if (directory + this.#directories >= this.#shardsMax) return false
    const [newer] = this.#vacated
    for (const key of vacatedKeys(directory, topic.name)) {
      newer.getOrInsert(key, [])[partition] = shard
    }
    return true
  }

  /** `forgetAged` follows when every shard has finished the removals that it has begun by now. */
  ageVacated(): void {
    const [newer, older] = this.#vacated
    assert(older.size === 0, 'the paths that have aged are forgotten before others age')
    this.#vacated = [new Map(), newer]
  }

  forgetAged(): void {
    this.#vacated = [this.#vacated[0], new Map()]
  }

  /** The copy must be posted at once, because it shares objects that may change. */
  copy(): PlacementCopy {
    return { vacated: this.#vacated }
  }

  begin({ vacated }: PlacementCopy): void {
    this.#vacated = vacated
  }

  /** A shard ends only after its removals, so the paths of one that has ended are free. */
  #vacatedShard({ topic, partition }: NewPartition, directory: number): number | undefined {
    const [newer, older] = this.#vacated
    if (newer.size + older.size === 0) return undefined
    return vacatedKeys(directory, topic.name)
      .map((key) => newer.get(key)?.[partition] ?? older.get(key)?.[partition])
      .find((shard) => shard !== undefined && this.#shards.running.includes(shard))
  }

  /** Evens out the topic's partitions of this kind first, and then all of this kind. The other kind breaks a tie. */
  #best(candidates: readonly number[], isPreferred: boolean, ofTopic: Counts): number {
    const all = this.#counts
    let best = candidates[0]!
    for (const shard of candidates) {
      const excess =
        ofTopic.of(shard, isPreferred) - ofTopic.of(best, isPreferred) ||
        all.of(shard, isPreferred) - all.of(best, isPreferred) ||
        ofTopic.of(shard, !isPreferred) - ofTopic.of(best, !isPreferred) ||
        all.of(shard, !isPreferred) - all.of(best, !isPreferred)
      if (excess < 0) best = shard
    }
    return best
  }
}
