// The state of a streams group (KIP-1071) beyond that in modern/group.ts: its topology, and the roles in which
// processes hold tasks.
//
// Invariant: a task is active on one member at most, and no process holds it twice.
import type { Uuid } from '../../../../base/model/uuid.ts'
import type {
  StreamsGroupHeartbeatRequest,
  TaskOffset,
  Topology,
} from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import type {
  StreamsGroupMemberMetadataValue,
  StreamsGroupMetadataValue,
} from '../../../../base/wire/generated/streams-group-records.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import type { GroupTopics } from '../contract.ts'
import { type Epochs, FIRST_EPOCHS, ModernGroup } from '../modern/group.ts'
import { BLANK_SUBSCRIPTION, type ModernMember, NO_ASSIGNMENT } from '../modern/member.ts'
import { NO_PARTITIONS } from '../modern/partitions.ts'
import type { CommittedOffset } from '../offsets.ts'
import { ACTIVE, STANDBY } from './tasks.ts'
import { requiredTopics, type SizedTopology, sizeTopology, sourcesOf } from './topology.ts'

/** A topology in memory, with what is derived from it, takes at most this multiple of its JSON. */
const TOPOLOGY_FACTOR = 8

export type Subscription = Readonly<StreamsGroupMemberMetadataValue>
export type Member = ModernMember<Subscription>

type TaskOffsets = Readonly<Record<'taskOffsets' | 'taskEndOffsets', TaskOffset[]>>

export class StreamsGroup extends ModernGroup<Subscription> {
  readonly kind = 'streams'
  readonly protocolType = 'streams'
  /** `validatedTopologyEpoch` is the topology's epoch while all its topics are right, and else -1. */
  override epochs: Epochs & Readonly<StreamsGroupMetadataValue> = {
    ...FIRST_EPOCHS,
    validatedTopologyEpoch: -1,
    lastAssignmentConfigs: [],
    // These two belong to a plugin of Apache Kafka, and stay as they were loaded.
    storedDescriptionTopologyEpoch: -1,
    failedDescriptionTopologyEpoch: -1,
  }
  /** The log holds none of these three. The epoch rises whenever a member with an endpoint gets other tasks. */
  endpointEpoch = 0
  /** The member that has asked the whole application to shut down. */
  shutdownBy: string | null = null
  /** The first targets wait until then, for the other instances of the application. */
  delayedUntilMs = 0
  /** The offsets that each member has reported last. They are only described, and the log does not hold them. */
  readonly #taskOffsets = new Map<string, TaskOffsets>()
  #topology: Topology | null = null
  /** The id of the subtopology that reads each topic. */
  #readers: ReadonlyMap<string, string> = new Map()
  #sized: { readonly hash: string; readonly topology: SizedTopology } | null = null

  get topology(): Topology | null {
    return this.#topology
  }

  override get state(): string {
    const isReady = this.#topology?.epoch === this.epochs.validatedTopologyEpoch
    return isReady || this.members.size === 0 ? super.state : 'NotReady'
  }

  setTopology(topology: Topology | null): void {
    this.memory.add(topologyBytes(topology) - topologyBytes(this.#topology))
    this.#topology = topology
    this.#readers = new Map(
      topology?.subtopologies.flatMap((each) => sourcesOf(each).map((name) => [name, each.subtopologyId])),
    )
    this.#sized = null
    this.isHashStale = true
  }

  /** `hash` is that of the topics as they are now. */
  sized(topics: GroupTopics, hash: string): SizedTopology {
    const topology = this.#topology ?? { epoch: -1, subtopologies: [] }
    if (this.#sized?.hash !== hash)
      this.#sized = { hash, topology: sizeTopology(topology, (name) => topics.shapeOf(name)?.partitionCount) }
    return this.#sized.topology
  }

  taskOffsetsOf(id: string): TaskOffsets {
    return this.#taskOffsets.get(id) ?? { taskOffsets: [], taskEndOffsets: [] }
  }

  /** A null list is unchanged. A report for which there is no memory is dropped. */
  reportTaskOffsets(id: string, { taskOffsets, taskEndOffsets }: StreamsGroupHeartbeatRequest): void {
    if ((taskOffsets ?? taskEndOffsets) === null) return
    const old = this.taskOffsetsOf(id)
    const next = { taskOffsets: taskOffsets ?? old.taskOffsets, taskEndOffsets: taskEndOffsets ?? old.taskEndOffsets }
    const addedBytes = offsetBytes(next) - offsetBytes(old)
    if (addedBytes > 0 && !this.memory.hasRoomFor(addedBytes)) return
    this.memory.add(addedBytes)
    this.#taskOffsets.set(id, next)
  }

  override setMember(id: string, member: Member | undefined): void {
    super.setMember(id, member)
    if (member !== undefined) return
    this.memory.add(-offsetBytes(this.taskOffsetsOf(id)))
    this.#taskOffsets.delete(id)
  }

  newMember(id: string): Member {
    const subscription = { ...BLANK_SUBSCRIPTION, topologyEpoch: -1, processId: '', userEndpoint: null, clientTags: [] }
    return { id, subscription, target: NO_PARTITIONS, current: NO_ASSIGNMENT }
  }

  topicNames(): Iterable<string> {
    return this.#topology === null ? [] : requiredTopics(this.#topology)
  }

  /** An active task is claimed from the whole group, and any other from the member's process. */
  override claimOf(member: Member, key: string): string {
    return key.startsWith(ACTIVE) ? key : processClaim(member, key)
  }

  override isFreeFor(member: Member, key: string, partition: number): boolean {
    if (!super.isFreeFor(member, processClaim(member, key), partition)) return false
    const active = this.members.get(this.ownerOf(ACTIVE + key.slice(1), partition) ?? member.id)!
    if (active.id === member.id) return true
    return !key.startsWith(ACTIVE) && active.subscription.processId !== member.subscription.processId
  }

  isSubscribedTo(topic: string): boolean {
    return this.members.size > 0 && this.#readers.has(topic)
  }

  retainedSinceMs({ commitTimestampMs }: CommittedOffset): number {
    return commitTimestampMs
  }

  protected keyOfTopic(_: Uuid, name: string): string {
    return this.#readers.has(name) ? ACTIVE + this.#readers.get(name) : ''
  }

  protected countSubscription({ subscription: { processId, userEndpoint, clientTags } }: Member, by: number): void {
    const texts = [processId, userEndpoint?.host ?? null, ...clientTags.flatMap(({ key, value }) => [key, value])]
    this.memory.add(by * texts.reduce((sum, text) => sum + VALUE_BYTES + textBytes(text), 0))
  }
}

function processClaim({ subscription: { processId } }: Member, key: string): string {
  return `${STANDBY}${processId.length} ${processId}${key.slice(1)}`
}

function offsetBytes({ taskOffsets, taskEndOffsets }: TaskOffsets): number {
  return [...taskOffsets, ...taskEndOffsets].reduce((sum, each) => sum + VALUE_BYTES + textBytes(each.subtopologyId), 0)
}

function topologyBytes(topology: Topology | null): number {
  return topology === null ? 0 : TOPOLOGY_FACTOR * JSON.stringify(topology).length
}
