// A simulated operator. One step at a time, it commits without a member, deletes offsets and groups, and recreates
// topics. It tracks which offsets may be found after each step: a lost response leaves two possibilities.
import type { Random } from '../../kit/random.ts'
import type { World } from './world.ts'

const PARTITIONS = 3
const TIMEOUT_MS = 1000
const NONE = -1
/** After this long without a commit, an offset of a group without members may be gone. */
const EXPIRES_MS = 55_000
const GROUP_ID_NOT_FOUND = 69

// biome-ignore lint/suspicious/noExplicitAny: responses are inspected field by field
type Response = any

export class Operator {
  readonly group: string
  readonly topic: string
  readonly #world: World
  readonly #random: Random
  /** By partition: the offsets that may be found. */
  readonly #possible: Set<number>[] = Array.from({ length: PARTITIONS }, () => new Set([NONE]))
  /** The last known commit time of each partition. */
  readonly #committedAtMs: number[] = Array.from({ length: PARTITIONS }, () => 0)
  #nextOffset = 1
  #isStopped = false

  constructor(world: World, group: string, topic: string, random: Random) {
    this.#world = world
    this.group = group
    this.topic = topic
    this.#random = random
  }

  start(): void {
    this.#next()
  }

  /** Stops before the last check, so that no request is in flight then. */
  stop(): void {
    this.#isStopped = true
  }

  #next(): void {
    if (this.#isStopped) return
    this.#world.schedule.after(this.#random.below(1500), () => {
      if (this.#isStopped) return
      const chance = this.#random.below(20)
      if (chance < 8) this.#commit()
      else if (chance < 10) this.#deleteOffset()
      else if (chance < 12) this.#deleteGroup()
      else if (chance < 13) this.#recreateTopic()
      else this.check(() => this.#next())
    })
  }

  #commit(): void {
    const partitionIndex = this.#random.below(PARTITIONS)
    const committedOffset = this.#nextOffset++
    const partition = { partitionIndex, committedOffset, committedLeaderEpoch: 3, committedMetadata: null }
    const byId = this.#random.chance(3)
    const topicId = this.#world.topicId(this.topic)
    const request = {
      groupId: this.group,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name: this.topic, topicId, partitions: [partition] }],
    }
    this.#send(8, byId ? 10 : 2 + this.#random.below(8), request, (response) => {
      this.#note(partitionIndex, committedOffset, response?.topics[0].partitions[0].errorCode === 0)
    })
  }

  #deleteOffset(): void {
    const partitionIndex = this.#random.below(PARTITIONS)
    const request = { groupId: this.group, topics: [{ name: this.topic, partitions: [{ partitionIndex }] }] }
    this.#send(47, 0, request, (response) => {
      const isDone = response?.errorCode === 0 && response.topics[0].partitions[0].errorCode === 0
      this.#note(partitionIndex, NONE, isDone || response?.errorCode === GROUP_ID_NOT_FOUND)
    })
  }

  #deleteGroup(): void {
    this.#send(42, this.#random.below(3), { groupsNames: [this.group] }, (response) => {
      const errorCode = response?.results[0].errorCode
      const isDone = errorCode === 0 || errorCode === GROUP_ID_NOT_FOUND
      for (let partition = 0; partition < PARTITIONS; partition++) this.#note(partition, NONE, isDone)
    })
  }

  /** The new topic must not inherit offsets, whether or not the coordinator got the metadata event. */
  #recreateTopic(): void {
    this.#world.recreateTopic(this.topic)
    for (let partition = 0; partition < PARTITIONS; partition++) this.#note(partition, NONE, true)
    this.#next()
  }

  #note(partition: number, offset: number, isSure: boolean): void {
    if (isSure) this.#possible[partition]!.clear()
    if (isSure || offset === NONE) this.#committedAtMs[partition] = this.#world.nowMs
    this.#possible[partition]!.add(offset)
  }

  check(then: () => void): void {
    const requested = [{ name: this.topic, topicId: this.#world.topicId(this.topic), partitionIndexes: [0, 1, 2] }]
    const all = this.#random.chance(3)
    const version = all ? 2 + this.#random.below(9) : 1 + this.#random.below(10)
    const topics = all ? null : requested
    const groups = [{ groupId: this.group, memberId: null, memberEpoch: -1, topics }]
    const request = { groupId: this.group, topics, groups, requireStable: version >= 7 && this.#random.chance(2) }
    this.#request(9, version, request, (response) => {
      if (response) this.#compare(version >= 8 ? response.groups[0].topics : response.topics)
      then()
    })
  }

  #compare(topics: Response): void {
    const found = new Map<number, number>(
      (topics[0]?.partitions ?? []).map((each: Response) => [each.partitionIndex, each.committedOffset]),
    )
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const offset = found.get(partition) ?? NONE
      const possible = this.#possible[partition]!
      if (this.#world.nowMs - this.#committedAtMs[partition]! > EXPIRES_MS) possible.add(NONE)
      if (!possible.has(offset))
        this.#world.truth.fail(
          `${this.group}: partition ${partition} is at ${offset}, not ${[...possible].join(' or ')}`,
        )
      possible.clear()
      possible.add(offset)
    }
  }

  #send(apiKey: number, version: number, request: unknown, onResponse: (response: Response) => void): void {
    this.#request(apiKey, version, request, (response) => {
      onResponse(response)
      this.#next()
    })
  }

  #request(apiKey: number, version: number, request: unknown, onResponse: (response: Response) => void): void {
    let isOpen = true
    const close = (response: Response): void => {
      if (!isOpen) return
      isOpen = false
      onResponse(response)
    }
    this.#world.send(apiKey, version, this.group, request, close)
    this.#world.schedule.after(TIMEOUT_MS, () => close(null))
  }
}
