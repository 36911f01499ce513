// Follows the partitions of a consumer group through a rebalance, for the group's history.
import { rebalanceMember } from '../history.ts'
import type { Edit } from './edit.ts'
import type { Member } from './member.ts'
import { each, has, NO_PARTITIONS, type Partitions, union } from './partitions.ts'

export class Progress {
  /** When each partition without an owner was given up, and by whom. */
  readonly #released = new Map<string, { readonly byId: string; readonly atMs: number }>()
  #hasRevocation = false

  /** The slowest member is the last to give up a partition, or without any such member the last to take one. */
  onEdit({ group, before, successors }: Edit, nowMs: number): void {
    const open = group.home.history.open
    if (open === null) return
    const changes = Array.from(before, ([id, old]) => ({ id, old, member: group.members.get(id) }))
    for (const { id, old, member } of changes) {
      for (const [topicId, partition] of each(heldBy(old))) {
        const owner = group.ownerOf(topicId, partition)
        if (owner !== undefined && (owner === id || successors.has(owner))) continue
        this.#released.set(`${topicId} ${partition}`, { byId: id, atMs: nowMs })
        if (member === undefined && old!.current.revoking.size === 0) continue
        open.slowestMember = rebalanceMember(id, old!.subscription)
        this.#hasRevocation = true
      }
    }
    for (const { id, old, member } of changes.filter(({ id }) => !successors.has(id))) {
      const held = heldBy(old)
      for (const [topicId, partition] of each(member?.current.assigned ?? NO_PARTITIONS)) {
        if (has(held, topicId, partition)) continue
        const released = this.#released.get(`${topicId} ${partition}`)
        this.#released.delete(`${topicId} ${partition}`)
        if (released?.byId !== id) open.movedPartitions++
        open.longestUnownedMs = Math.max(open.longestUnownedMs, Math.round(nowMs - (released?.atMs ?? open.startMs)))
        if (!this.#hasRevocation) open.slowestMember = rebalanceMember(id, member!.subscription)
      }
    }
  }
}

function heldBy(member: Member | undefined): Partitions {
  return member === undefined ? NO_PARTITIONS : union(member.current.assigned, member.current.revoking)
}
