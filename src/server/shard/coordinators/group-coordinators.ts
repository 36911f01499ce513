// Creates the group coordinators of a shard, and reports on them.
//
// Owner: the shard.

import type { Settings } from '../../../base/config/settings.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import type { Clock, Random } from '../../../base/lib/env.ts'
import { OFFSETS_TOPIC } from '../../../base/model/ids.ts'
import { EARLIEST } from '../../../base/model/offset-marks.ts'
import type { RebalanceCause } from '../../../base/model/rebalance-causes.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { type Authorizer, allowAll } from '../../../cluster/security/authorizer.ts'
import type { CommittedPosition, GroupMachineOptions, GroupSize } from '../../../groups/coordinator/groups/contract.ts'
import { GroupMachine } from '../../../groups/coordinator/groups/group-machine.ts'
import { HeartbeatPace } from '../../../groups/coordinator/groups/modern/pace.ts'
import type { NewGroupPolicy } from '../../../groups/coordinator/groups/policy.ts'
import type { CoordinatorMemory } from '../../../groups/coordinator/memory.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import { shortened } from '../../api/errors.ts'
import { LeaderOffsets, type LeaderOffsetsOptions } from '../inter-broker/leader-offsets.ts'
import { batchBytesMaxOf, type CoordinatorHost } from './coordinator.ts'
import type { CoordinatorKind } from './coordinators.ts'
import { GroupCoordinator, type GroupServices } from './group-coordinator.ts'
import { groupSettings } from './group-settings.ts'
import { ImageTopics } from './group-topics.ts'
import { HistoryTopic, type HistoryTopicOptions } from './history-topic.ts'
import { type NodeMemoryOptions, nodeMemory } from './node-memory.ts'

/** A longer prefix, in characters, is omitted, because the member id must still fit into a string of the protocol. */
const MEMBER_PREFIX_MAX = 1024
const MEMORY_USED_UP = 'the memory for groups is used up: delete groups, or raise millrace.shard.group.bytes.max'

export interface GroupCoordinatorsOptions
  extends HistoryTopicOptions,
    GroupServices,
    LeaderOffsetsOptions,
    NodeMemoryOptions {
  image: ImageView
  settings: Settings
  settingsOf: (topic: string) => TopicSettings
  /** Decides which topics a regular expression may match. If omitted, all. */
  authorizer?: Authorizer | undefined
  groupPolicies: readonly NewGroupPolicy[]
  clock: Clock
  random: Random
  /** Returns the wall-clock time, following a jump of the clock only as far as it is trusted. */
  trustedMs: () => number
  log: Log
}

export class GroupCoordinators implements CoordinatorKind {
  readonly topic = OFFSETS_TOPIC
  readonly served = 'groups'
  readonly hasEpoch = false
  readonly loadBytesMax: number
  readonly memory: CoordinatorMemory
  readonly #options: GroupCoordinatorsOptions
  /** Clients decide how much groups log, so the rate is limited. */
  readonly #log: LimitedLog
  readonly #history: HistoryTopic | null
  readonly #shared: Pick<GroupMachineOptions, 'topics' | 'pace'>
  readonly #settings: ReturnType<typeof groupSettings>
  readonly #coordinators = new Set<GroupCoordinator>()
  #leaders: LeaderOffsets | null = null

  constructor(options: GroupCoordinatorsOptions) {
    const { settings, clock, log, image, authorizer = allowAll } = options
    this.#settings = groupSettings(settings, image)
    this.#shared = {
      topics: new ImageTopics(image, authorizer),
      pace: new HeartbeatPace(),
    }
    this.#options = options
    this.loadBytesMax = settings['offsets.load.buffer.size']
    this.memory = nodeMemory(options, COUNTER.groupBytes, settings['millrace.shard.group.bytes.max'])
    this.#log = new LimitedLog(log, settings['millrace.log.client.lines.max'], () => clock.nowMs())
    this.memory.onShortage = (principal) => log.warn({ principal }, MEMORY_USED_UP)
    const historyTopic = settings['millrace.rebalance.history.topic']
    this.#history = historyTopic ? new HistoryTopic(historyTopic, options, this.#log) : null
  }

  /** The memory of members, pending members and committed offsets. */
  get heldBytes(): number {
    return this.memory.heldBytes
  }

  /** The caller may pause. A coordinator that is created meanwhile is left out, or its groups could come twice. */
  *committedPositions(wallMs: number): Generator<CommittedPosition> {
    for (const coordinator of [...this.#coordinators]) yield* coordinator.committedPositions(wallMs)
  }

  *sizes(): Generator<GroupSize> {
    for (const coordinator of this.#coordinators) yield* coordinator.sizes()
  }

  create(route: PartitionRoute, host: CoordinatorHost, memory: CoordinatorMemory): GroupCoordinator {
    const { settingsOf, random, trustedMs, counters, groupPolicies } = this.#options
    const machine = new GroupMachine({
      ...this.#shared,
      settings: {
        ...this.#settings,
        get batchBytesMax() {
          return batchBytesMaxOf(route, settingsOf)
        },
      },
      policies: groupPolicies,
      onRebalanced: (group, rebalance) => {
        counters.add(COUNTER[`rebalances:${rebalance.cause as RebalanceCause}`], 1)
        void this.#history?.append(group, rebalance)
      },
      memory,
      trustedMs,
      findLogStart: (topic, partition, onResult) => void this.#logStartOf(topic, partition).then(onResult),
      newMemberId: (prefix) => `${prefix.length <= MEMBER_PREFIX_MAX ? prefix : ''}-${randomHex(random)}`,
      log: (message) => this.#log.write('info', () => ({ coordinator: route.partition }), shortened(message)),
    })
    const coordinator = new GroupCoordinator(route, host, machine, this.#options)
    this.#coordinators.add(coordinator)
    return coordinator
  }

  /** The look-ups of one check share their requests. */
  async #logStartOf(topic: string, partition: number): Promise<number> {
    if (this.#leaders === null) queueMicrotask(() => (this.#leaders = null))
    this.#leaders ??= new LeaderOffsets(this.#options)
    const found = await this.#leaders.lookUp(topic, partition, EARLIEST)
    return 'unknown' in found ? -1 : found.offset
  }

  onRemoved(coordinator: GroupCoordinator): void {
    this.#coordinators.delete(coordinator)
  }

  run(nowMs: number): void {
    if (this.#log.hasLeftOut) this.#log.logLeftOut(nowMs)
  }
}

/** Returns 128 random bits, formatted as a UUID. */
function randomHex(random: Random): string {
  const digits = Array.from(random.bytes(16), (byte) => byte.toString(16).padStart(2, '0')).join('')
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
