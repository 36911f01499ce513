// The membership of streams groups: what causes a new epoch.
import { isSameValue } from '../../../../base/lib/same-value.ts'
import { Change } from '../change.ts'
import type { StreamsGroupSettings } from '../contract.ts'
import { rebalanceMember } from '../history.ts'
import { ModernMembership } from '../modern/membership.ts'
import { StreamsEdit } from './edit.ts'
import type { StreamsGroup, Subscription } from './group.ts'
import { StatusCode } from './topology.ts'

const PLACEMENT = ['topologyEpoch', 'rackId', 'clientTags', 'processId'] as const

export class StreamsMembership extends ModernMembership<StreamsGroup, StreamsEdit> {
  edit(group: StreamsGroup, change = new Change()): StreamsEdit {
    return new StreamsEdit(group, this.options, change)
  }

  /**
   * Adds the member if it is new. Whatever a member changes about itself causes an epoch, but a static one may change
   * its address.
   */
  subscribe(edit: StreamsEdit, id: string, subscription: Subscription): void {
    const old = edit.group.members.get(id)?.subscription
    if (old !== undefined && isSameValue(old, subscription)) return
    edit.subscribe(id, subscription)
    if (old?.instanceId && PLACEMENT.every((key) => isSameValue(old[key], subscription[key]))) return
    const member = rebalanceMember(id, subscription)
    edit.causes.push(
      old === undefined
        ? { kind: 'join', member, reason: 'it has joined' }
        : { kind: 'subscription', member, reason: 'its process, endpoint, tags or timeout have changed' },
    )
  }

  /** An application ends when a source topic has been missing for two of the intervals that it is told. */
  protected override mayHurry(group: StreamsGroup): boolean {
    const { problem } = group.sized(this.options.topics, group.epochs.metadataHash)
    return problem?.statusCode !== StatusCode.MissingSourceTopics
  }

  protected settingsOf({ id }: StreamsGroup): StreamsGroupSettings {
    return this.options.settings.streamsGroup(id)
  }
}
