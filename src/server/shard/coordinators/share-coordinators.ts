// Creates the share coordinators of a shard, and drives their machines: to `Coordinator` they add the pruning of the
// log.
//
// Owner: the shard that owns the partition of __share_group_state.

import type { Settings } from '../../../base/config/settings.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { SHARE_STATE_TOPIC } from '../../../base/model/ids.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { CoordinatorEvent } from '../../../groups/coordinator/contract.ts'
import type { CoordinatorMemory } from '../../../groups/coordinator/memory.ts'
import type { ShareStateEffects, StartedPartition } from '../../../groups/coordinator/share/contract.ts'
import { ShareStateMachine } from '../../../groups/coordinator/share/share-state-machine.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CallOwner } from '../../api/owner-calls.ts'
import { batchBytesMaxOf, Coordinator, type CoordinatorHost } from './coordinator.ts'
import type { CoordinatorKind } from './coordinators.ts'
import { type NodeMemoryOptions, nodeMemory } from './node-memory.ts'

export interface ShareCoordinatorsOptions extends NodeMemoryOptions {
  image: ImageView
  settings: Settings
  settingsOf: (topic: string) => TopicSettings
  callOwner: CallOwner
  onShareCoordinator: () => void
}

export class ShareCoordinators implements CoordinatorKind {
  readonly topic = SHARE_STATE_TOPIC
  readonly served = 'share partitions'
  readonly hasEpoch = false
  readonly loadBytesMax: number
  readonly memory: CoordinatorMemory
  readonly #options: ShareCoordinatorsOptions
  readonly #coordinators = new Set<ShareCoordinator>()

  constructor(options: ShareCoordinatorsOptions) {
    this.#options = options
    this.loadBytesMax = options.settings['share.coordinator.load.buffer.size']
    this.memory = nodeMemory(options, COUNTER.shareStateBytes, options.settings['millrace.shard.share.state.bytes.max'])
  }

  create(route: PartitionRoute, host: CoordinatorHost, memory: CoordinatorMemory): ShareCoordinator {
    const { image, settings, settingsOf, callOwner } = this.#options
    const machine = new ShareStateMachine({
      settings: {
        updatesPerSnapshot: settings['share.coordinator.snapshot.update.records.per.snapshot'],
        snapshotIntervalMs: settings['share.coordinator.cold.partition.snapshot.interval.ms'],
        pruneIntervalMs: settings['share.coordinator.state.topic.prune.interval.ms'],
        get batchBytesMax() {
          return batchBytesMaxOf(route, settingsOf)
        },
      },
      memory,
      partitionCountOf: (topicId) => image.topics.partitionCountOf(image.topics.byId(topicId)),
      leaderEpochOf: (topicId, partition) => partitionOf(image.topics.byId(topicId), partition)!.leaderEpoch,
      logEndOffset: () => route.log?.endOffset ?? 0,
    })
    const coordinator = new ShareCoordinator(route, host, machine, callOwner)
    this.#coordinators.add(coordinator)
    this.#options.onShareCoordinator()
    return coordinator
  }

  onRemoved(coordinator: ShareCoordinator): void {
    this.#coordinators.delete(coordinator)
  }

  get isEmpty(): boolean {
    return this.#coordinators.size === 0
  }

  *startedPartitions(): Generator<StartedPartition> {
    for (const coordinator of [...this.#coordinators]) yield* coordinator.startedPartitions()
  }
}

class ShareCoordinator extends Coordinator<CoordinatorEvent, ShareStateEffects> implements ShareStateEffects {
  readonly #machine: ShareStateMachine
  readonly #callOwner: CallOwner

  constructor(route: PartitionRoute, host: CoordinatorHost, machine: ShareStateMachine, callOwner: CallOwner) {
    super(route, host, machine)
    this.#machine = machine
    this.#callOwner = callOwner
  }

  startedPartitions(): Iterable<StartedPartition> {
    return this.isReady ? this.#machine.startedPartitions() : []
  }

  protected override get effects(): ShareStateEffects {
    return this
  }

  /**
   * Nothing waits for the followers, which learn the log start offset from their fetches. The next round repeats a
   * failed deletion.
   */
  prune(offset: number): void {
    if (offset > this.route.log!.logStartOffset)
      void this.#callOwner(this.route, 'deleteBefore', { offset, timeoutMs: 0 })
  }
}
