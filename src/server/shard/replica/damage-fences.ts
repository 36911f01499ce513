// Fences the damaged replicas of a shard: has the controller mark them, so that they leave the ISR, give up their
// leadership and win no election. It has a mark removed when the replica is whole again.
//
// Owner: the shard. It watches a replica while that is damaged or marked, and repeats its request until the metadata
// agrees. So it needs no state that survives a restart.

import type { DamageMark } from '../../../base/model/damage.ts'
import { isMarkedDamaged } from '../../../base/model/directory-ids.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { PartitionImage, TopicImage } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { ShardCore } from '../shard-core.ts'

/** A leader must notice soon that its followers have all that it has acknowledged. */
const CHECK_MS = 50
/** The record of an earlier request should have arrived by then. */
const REPEAT_MS = 500

export interface DamageFencesOptions extends Pick<ShardCore, 'nodeId' | 'shardIndex' | 'routes' | 'wakeAgain'> {
  readonly markDamaged: (marks: readonly DamageMark[]) => void
}

interface Request {
  readonly isDamaged: boolean
  readonly sentMs: number
}

export class DamageFences implements ImageListener {
  readonly #options: DamageFencesOptions
  /** The replicas that are damaged or marked, each with the last request for it. */
  readonly #watched = new Map<PartitionRoute, Request | null>()
  #checkMs = Number.POSITIVE_INFINITY
  #isOpen = false

  constructor(options: DamageFencesOptions) {
    this.#options = options
  }

  /** Called once the logs are recovered. Until then a marked replica might look whole. */
  open(routes: Iterable<PartitionRoute>): void {
    this.#isOpen = true
    for (const route of routes) if (this.#isMarked(stateOf(route))) this.#watch(route)
  }

  close(): void {
    this.#isOpen = false
  }

  /** Whether the metadata has the mark, and no request to remove it may be under way. */
  isFenced(log: PartitionLog): boolean {
    const route = this.#routeOf(log)
    return route !== undefined && this.#isMarked(stateOf(route)) && this.#watched.get(route)?.isDamaged !== false
  }

  onDamageChanged(log: PartitionLog): void {
    const route = this.#routeOf(log)
    if (route !== undefined) this.#watch(route)
  }

  partitionChanged({ topicId, partitions }: TopicImage, partition: number): void {
    if (!this.#isMarked(partitions[partition]!)) return
    const route = this.#options.routes.topicById(topicId)?.partitions[partition]
    if (route !== undefined) this.#watch(route)
  }

  nextDeadlineMs(): number {
    return this.#isOpen ? this.#checkMs : Number.POSITIVE_INFINITY
  }

  /** Runs once a tick. */
  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    const marks: DamageMark[] = []
    for (const [route, request] of this.#watched) {
      const isDamaged = this.#wantedChange(route)
      if (isDamaged === null || (request?.isDamaged === isDamaged && nowMs - request.sentMs < REPEAT_MS)) continue
      this.#watched.set(route, { isDamaged, sentMs: nowMs })
      marks.push({ topicId: route.topic.image.topicId, partition: route.partition, isDamaged })
    }
    if (marks.length > 0) this.#options.markDamaged(marks)
    this.#checkMs = this.#watched.size > 0 ? nowMs + CHECK_MS : Number.POSITIVE_INFINITY
  }

  /**
   * Returns whether to ask for a mark or for its removal; null for neither. Forgets a replica that needs no watching.
   */
  #wantedChange(route: PartitionRoute): boolean | null {
    const log = this.#options.routes.logOf(route)
    const state = stateOf(route)
    const isMarked = this.#isMarked(state)
    if (log === null || log.isClosed || (log.damage === null && !isMarked)) {
      this.#watched.delete(route)
      return null
    }
    const needsMark = needsFence(log, state)
    // A request of the other kind may still be under way, so this one must follow it.
    const mayChange = this.#watched.get(route)?.isDamaged === !needsMark
    return needsMark !== isMarked || mayChange ? needsMark : null
  }

  #watch(route: PartitionRoute): void {
    if (route.shard !== this.#options.shardIndex) return
    if (!this.#watched.has(route)) this.#watched.set(route, null)
    this.#checkMs = 0
    this.#options.wakeAgain()
  }

  #routeOf({ identity }: PartitionLog): PartitionRoute | undefined {
    return this.#options.routes.topicById(identity.topicId)?.partitions[identity.partition]
  }

  #isMarked({ replicas, directories }: PartitionImage): boolean {
    return isMarkedDamaged(directories[replicas.indexOf(this.#options.nodeId)])
  }
}

function stateOf({ topic, partition }: PartitionRoute): PartitionImage {
  return topic.image.partitions[partition]!
}

/**
 * A replica that may lack committed records at its end must never lead, because the others would truncate theirs. One
 * with holes harms nobody as the leader, so it steps aside only for a better one.
 */
function needsFence({ damage, partition }: PartitionLog, { leader, replicas }: PartitionImage): boolean {
  if (damage === null || replicas.length === 1) return false
  if (damage.isShort) return true
  if (!partition.isLeader) return leader !== NO_BROKER
  return partition.hasHealthyFollower && !partition.hasUnreplicatedAcknowledgements
}
