// Relieves a broker's full disk by its other disks, on the ladder of disks.ts. Pure. The broker plans this itself,
// before it reports its disks, and reports them as they will be afterwards. So the controller's planner uses the
// network only for what remains.
import { LOAD_MOVE_MARGIN, RELIEVED_MARGIN, REPLICA_SHARE_MIN, TARGET_MARGIN } from './disks.ts'

export interface OwnDisk<Replica> {
  readonly totalBytes: number
  /** This includes the effect of the moves that are under way. */
  readonly usedBytes: number
  readonly isCordoned: boolean
  /** These are the replicas that may move. */
  readonly replicas: readonly Replica[]
}

export interface OwnMove<Replica> {
  readonly replica: Replica
  /** These are indexes of disks. */
  readonly from: number
  readonly to: number
}

export function relieveOwnDisks<Replica extends { readonly bytes: number }>(
  disks: readonly OwnDisk<Replica>[],
  diskShare: number,
): OwnMove<Replica>[] {
  const usedBytes = disks.map((disk) => disk.usedBytes)
  const shareWith = (disk: number, bytes: number) => (usedBytes[disk]! + bytes) / disks[disk]!.totalBytes
  const targetFor = (bytes: number) =>
    [...disks.keys()]
      .filter((disk) => !disks[disk]!.isCordoned && shareWith(disk, bytes) <= diskShare - TARGET_MARGIN)
      .sort((a, b) => shareWith(a, bytes) - shareWith(b, bytes))[0]

  const moves: OwnMove<Replica>[] = []
  for (const [from, { totalBytes, replicas }] of disks.entries()) {
    if (shareWith(from, 0) <= diskShare) continue
    const left = new Set(
      replicas.filter(({ bytes }) => bytes >= REPLICA_SHARE_MIN * totalBytes).sort((a, b) => b.bytes - a.bytes),
    )
    const moveIfNeeded = (replica: Replica) => {
      const to = shareWith(from, 0) > diskShare - RELIEVED_MARGIN ? targetFor(replica.bytes) : undefined
      if (to === undefined || to === from) return
      usedBytes[from]! -= replica.bytes
      usedBytes[to]! += replica.bytes
      left.delete(replica)
      moves.push({ replica, from, to })
    }
    // The order is that of disks.ts: the largest that are not needlessly large, and then the smallest of the others.
    for (const replica of left)
      if (shareWith(from, -replica.bytes) >= diskShare - LOAD_MOVE_MARGIN) moveIfNeeded(replica)
    for (const replica of [...left].reverse()) moveIfNeeded(replica)
  }
  return moves
}
