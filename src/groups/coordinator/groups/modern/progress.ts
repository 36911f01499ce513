// Follows the partitions of a group through a rebalance, for the group's history.
import { rebalanceMember } from '../history.ts'
import type { ModernEdit } from './edit.ts'
import type { ModernGroup } from './group.ts'
import type { ModernMember } from './member.ts'
import { each, filter, has, NO_PARTITIONS, type Partitions, union } from './partitions.ts'

export class Progress {
  /** When each partition without an owner was given up, and by whom. */
  readonly #released = new Map<string, { readonly byId: string; readonly atMs: number }>()
  #hasRevocation = false

  /** The slowest member is the last to give up a partition, or without any such member the last to take one. */
  onEdit({ group, before, successors }: ModernEdit, nowMs: number): void {
    const open = group.home.history.open
    if (open === null) return
    const changes = Array.from(before, ([id, old]) => ({ id, old, member: group.members.get(id) }))
    for (const { id, old, member } of changes) {
      for (const [topicId, partition] of each(heldBy(group, old))) {
        const owner = group.ownerOf(topicId, partition)
        if (owner !== undefined && (owner === id || successors.has(owner))) continue
        if (group.sharersOf(topicId, partition) > 0) continue
        this.#released.set(`${topicId} ${partition}`, { byId: id, atMs: nowMs })
        if (member === undefined && old!.current.revoking.size === 0) continue
        open.slowestMember = rebalanceMember(id, old!.subscription)
        this.#hasRevocation = true
      }
    }
    for (const { id, old, member } of changes.filter(({ id }) => !successors.has(id))) {
      const held = heldBy(group, old)
      for (const [topicId, partition] of each(heldBy(group, member))) {
        if (has(held, topicId, partition)) continue
        const released = this.#released.get(`${topicId} ${partition}`)
        this.#released.delete(`${topicId} ${partition}`)
        if (released?.byId !== id) open.movedPartitions++
        const unownedMs = group.sharersOf(topicId, partition) > 1 ? 0 : nowMs - (released?.atMs ?? open.startMs)
        open.longestUnownedMs = Math.max(open.longestUnownedMs, Math.round(unownedMs))
        if (!this.#hasRevocation) open.slowestMember = rebalanceMember(id, member!.subscription)
      }
    }
  }
}

/** Standby tasks are left out, since nothing waits for them. */
function heldBy(group: ModernGroup, member: ModernMember | undefined): Partitions {
  if (member === undefined) return NO_PARTITIONS
  return filter(union(member.current.assigned, member.current.revoking), (key) => group.claimOf(member, key) === key)
}
