// The steps by which a streams group changes, beyond those in modern/edit.ts.
import type { Topology } from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import type { Change } from '../change.ts'
import type { GroupMachineOptions, StreamsGroupSettings } from '../contract.ts'
import { ModernEdit } from '../modern/edit.ts'
import { isReconciled } from '../modern/member.ts'
import { filter, type Partitions } from '../modern/partitions.ts'
import { assignTasks } from './assignor.ts'
import type { Member, StreamsGroup } from './group.ts'
import * as records from './records.ts'
import { reconcileTasks } from './roles.ts'

export class StreamsEdit extends ModernEdit<StreamsGroup> {
  readonly #settings: StreamsGroupSettings

  constructor(group: StreamsGroup, { topics, settings }: GroupMachineOptions, change: Change) {
    super(group, records, topics, change)
    this.#settings = settings.streamsGroup(group.id)
  }

  /** The first member brings the topology. */
  initialize(topology: Topology): void {
    const { group, change } = this
    group.setTopology(topology)
    change.onUndo(() => group.setTopology(null))
    change.write(records.topologyRecord(group.id, topology))
  }

  /** A successor in another process does not inherit the tasks that this process holds already. */
  succeedIn(processId: string, old: Member, id: string): void {
    const moved = { ...old, subscription: { ...old.subscription, processId } }
    const assigned = filter(old.current.assigned, (key, partition) => this.group.isFreeFor(moved, key, partition))
    this.succeed({ ...old, current: { ...old.current, assigned } }, id)
  }

  /** Takes a member towards its target. `owned` is what it says it has, or null. */
  reconcile(id: string, owned: Partitions | null): void {
    const member = this.member(id)
    if (!isReconciled(member, this.group.epochs.targetEpoch)) this.assign(id, reconcileTasks(this.group, member, owned))
  }

  protected override basisOf(metadataHash: string): Partial<StreamsGroup['epochs']> {
    const { group } = this
    const { standbyReplicas, requiredTags } = this.#settings
    const isReady = group.topology !== null && group.sized(this.topics, metadataHash).problem === null
    return {
      metadataHash,
      validatedTopologyEpoch: isReady ? group.topology.epoch : -1,
      lastAssignmentConfigs: [
        { key: 'num.standby.replicas', value: `${standbyReplicas}` },
        ...(requiredTags.length > 0 ? [{ key: 'rack.aware.assignment.tags', value: requiredTags.join() }] : []),
      ],
    }
  }

  protected targetsOf(members: readonly Member[]): readonly Partitions[] {
    const { group } = this
    const { taskCounts } = group.sized(this.topics, group.epochs.metadataHash)
    const subtopologies = group.topology!.subtopologies.map(({ subtopologyId: id, stateChangelogTopics }) => ({
      id,
      taskCount: taskCounts.get(id) ?? 0,
      isStateful: stateChangelogTopics.length > 0,
    }))
    const assigned = members.map(({ subscription, target }) => ({ processId: subscription.processId, target }))
    return assignTasks(assigned, subtopologies, this.#settings.standbyReplicas)
  }
}
