// Chooses a log directory for each replica that the controller leaves to this broker, and tells it. The controller then writes down
// the choice, and only by that record the shards know where the replica lies: so they agree, also after a restart.
//
// Owner: the control thread. A node with one log directory is asked only by old metadata, which names no directories, and when its disk was
// replaced.
import type { Settings } from '../../config/settings.ts'
import { effectiveTopicConfig, topicConfigs } from '../../config/topic-configs.ts'
import { DirectoryChoice } from '../../controller/directory-choice.ts'
import type { Clock, Disk } from '../../lib/env.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { serverPropertyOf } from '../../metadata/topic-defaults.ts'
import type { TopicImage } from '../../metadata/topics.ts'
import { isUnplaced } from '../../model/directory-ids.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { Log } from '../../observe/log.ts'
import { type AskedDirectory, assignReplicasToDirsApi } from '../../wire/generated/73-assign-replicas-to-dirs.ts'
import type { ControllerChannel } from '../control/controller-channel.ts'
import type { DataDirectories } from '../directories/data-directories.ts'

/** Kafka's controllers take no more in one request. */
const REPLICAS_PER_REQUEST_MAX = 2250
const RETRY_MS = 500
const UNCLEAN_ELECTION = 'unclean.leader.election.enable'

interface Replica {
  readonly topic: TopicImage
  readonly partition: number
  /** Its record should have come by then. */
  askAtMs: number
}

export interface ReplicaPlacementOptions {
  readonly clock: Clock
  readonly disk: Disk
  readonly image: MetadataImage
  readonly directories: DataDirectories
  /** The settings of the broker's file. */
  readonly given: Settings['given']
  readonly channel: ControllerChannel
  readonly brokerEpoch: () => number
  readonly log: Log
}

export class ReplicaPlacement {
  readonly #options: ReplicaPlacementOptions
  /** Of this node's directories. */
  readonly #ownIds: readonly Uuid[]
  /** By topic id and partition. */
  readonly #unplaced = new Map<string, Replica>()
  #isAsking = false
  #isClosed = false

  /** `image` has caught up. */
  constructor(options: ReplicaPlacementOptions) {
    const { image } = options
    this.#options = options
    this.#ownIds = options.directories.ids
    for (const topic of image.topics.all())
      for (const partition of topic.partitions.keys()) this.#look(topic, partition)
    image.listen({
      partitionAdded: (topic, partition) => this.#look(topic, partition),
      partitionChanged: (topic, partition) => this.#look(topic, partition),
      topicDeleted: (topic) => {
        for (const partition of topic.partitions.keys()) this.#unplaced.delete(keyOf(topic, partition))
      },
      batchApplied: () => this.#ask(),
    })
    this.#ask()
  }

  close(): void {
    this.#isClosed = true
  }

  #look(topic: TopicImage, partition: number): void {
    const { replicas, directories } = topic.partitions[partition]!
    const replica = replicas.indexOf(this.#options.directories.metadata.nodeId)
    const isUnknown = replica >= 0 && !this.#ownIds.includes(directories[replica]!)
    // It hears of every partition, and most often there is nothing to do.
    if (!isUnknown && this.#unplaced.size === 0) return
    const key = keyOf(topic, partition)
    if (isUnknown) this.#unplaced.set(key, { topic, partition, askAtMs: 0 })
    else this.#unplaced.delete(key)
  }

  /**
   * A replica whose disk was replaced begins anew, but not while a directory has failed, which may be the one and come back. Nor does it
   * while the controller would elect it: it would lead without its records, and have the others truncate theirs. Only the last resort of
   * an unclean election may do that.
   */
  #mayPlace({ topic, partition }: Replica): boolean {
    const { image, directories: own } = this.#options
    const { nodeId } = own.metadata
    const { leader, replicas, directories, isr, eligibleLeaderReplicas, lastKnownElr } = topic.partitions[partition]!
    if (isUnplaced(directories[replicas.indexOf(nodeId)])) return true
    if (own.all.some(({ failure }) => failure !== null)) return false
    const electable = leader === NO_BROKER ? [...isr, ...eligibleLeaderReplicas, ...lastKnownElr] : isr
    if (!electable.includes(nodeId)) return true
    const canOthersLead = replicas.some((id, i) => id !== nodeId && image.brokers.serves(id, directories[i]))
    return !canOthersLead && this.#allowsUncleanElection(topic)
  }

  #allowsUncleanElection({ name }: TopicImage): boolean {
    const { image, directories, given } = this.#options
    const server = serverPropertyOf(image.configs, directories.metadata.nodeId, (key) => given[key])
    const { value } = effectiveTopicConfig(topicConfigs.get(UNCLEAN_ELECTION)!, image.configs.ofTopic(name), server)
    return value?.trim().toLowerCase() === 'true'
  }

  /** One request at a time. */
  #ask(): void {
    if (this.#isAsking || this.#isClosed) return
    const { clock, log } = this.#options
    const nowMs = clock.nowMs()
    const due = [...this.#unplaced.values()].filter((replica) => replica.askAtMs <= nowMs && this.#mayPlace(replica))
    if (due.length === 0) return
    const replicas = due.slice(0, REPLICAS_PER_REQUEST_MAX)
    for (const replica of replicas) replica.askAtMs = nowMs + RETRY_MS
    this.#isAsking = true
    this.#tell(replicas)
      .catch((error) => log.warn({ err: error }, 'replicas have no log directory yet: it is tried again'))
      .then(() => {
        this.#isAsking = false
        this.#ask()
        return clock.sleep(RETRY_MS)
      })
      .then(() => this.#ask())
  }

  async #tell(replicas: readonly Replica[]): Promise<void> {
    const { channel, directories, brokerEpoch } = this.#options
    const { errorCode } = await channel.request(assignReplicasToDirsApi, {
      brokerId: directories.metadata.nodeId,
      brokerEpoch: brokerEpoch(),
      directories: await this.#choose(replicas),
    })
    if (errorCode !== ErrorCode.None) throw new Error(`the controller refuses it: ${errorName(errorCode)}`)
  }

  /** Where the replica's files are already, or else where the fewest replicas are. */
  async #choose(replicas: readonly Replica[]): Promise<AskedDirectory[]> {
    const { disk, image, directories } = this.#options
    const choice = new DirectoryChoice({ image })
    const chosen = new Map<Uuid, Map<Uuid, number[]>>()
    for (const { topic, partition } of replicas) {
      let id = choice.next(directories.metadata.nodeId)
      for (const { path, identity, failure } of directories.all) {
        if (failure === null && (await disk.exists(`${path}/${topic.name}-${partition}`))) id = identity!.directoryId
      }
      const topics = chosen.get(id) ?? new Map<Uuid, number[]>()
      chosen.set(id, topics.set(topic.topicId, [...(topics.get(topic.topicId) ?? []), partition]))
    }
    return Array.from(chosen, ([id, topics]) => ({
      id,
      topics: Array.from(topics, ([topicId, partitions]) => ({
        topicId,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex })),
      })),
    }))
  }
}

function keyOf({ topicId }: TopicImage, partition: number): string {
  return `${topicId}:${partition}`
}
