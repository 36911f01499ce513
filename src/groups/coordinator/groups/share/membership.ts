// The membership of share groups: what causes a new epoch, and how a group comes to be.
import { isSameValue } from '../../../../base/lib/same-value.ts'
import { Change } from '../change.ts'
import type { ShareGroupSettings } from '../contract.ts'
import type { Groups } from '../groups.ts'
import { rebalanceMember } from '../history.ts'
import { ModernMembership } from '../modern/membership.ts'
import { BEING_DELETED, NO_MEMORY, notFound, type Rejection } from '../modern/rejections.ts'
import { ShareEdit } from './edit.ts'
import { ShareGroup, type Subscription } from './group.ts'

export class ShareMembership extends ModernMembership<ShareGroup, ShareEdit> {
  edit(group: ShareGroup, change = new Change()): ShareEdit {
    return new ShareEdit(group, this.options.topics, change)
  }

  /**
   * Finds the group, or creates it as part of `change` if the id is unused. No other kind of group ever becomes a share
   * group.
   */
  admit(groups: Groups, groupId: string, change: Change): ShareGroup | Rejection {
    const known = groups.admit(groupId)
    if (known === undefined) return NO_MEMORY
    if (known.state === 'Dead') return BEING_DELETED
    if (!known.isBlank) return groups.findShare(groupId) ?? notFound(groups, groupId, 'share')
    const group = new ShareGroup(known.home, this.options.topics)
    change.onUndo(() => groups.forgetIfBlank(known))
    groups.replace(known, group, change)
    return group
  }

  /** Adds the member if it is new. Only other topics cause an epoch. */
  subscribe(edit: ShareEdit, id: string, subscription: Subscription): void {
    const old = edit.group.members.get(id)?.subscription
    if (old !== undefined && isSameValue(old, subscription)) return
    edit.subscribe(id, subscription)
    const member = rebalanceMember(id, subscription)
    if (old === undefined) edit.causes.push({ kind: 'join', member, reason: 'it has joined' })
    else if (!isSameValue(old.subscribedTopicNames, subscription.subscribedTopicNames))
      edit.causes.push({ kind: 'subscription', member, reason: 'its subscription has changed' })
  }

  protected settingsOf({ id }: ShareGroup): ShareGroupSettings {
    return this.options.settings.shareGroup(id)
  }
}
