// These are the reasons why a partition stays on its shard or its disk, in words for the operator.

export interface Obstacle {
  readonly reason: string
  /** Another attempt would not help. */
  readonly isFinal: boolean
}

export const GONE: Obstacle = { reason: 'the replica is offline, or no longer on this broker', isFinal: true }
export const LOST: Obstacle = { reason: 'a log directory has failed', isFinal: true }
export const FULL: Obstacle = { reason: 'the disk is full', isFinal: false }
export const DAMAGED: Obstacle = { reason: 'the replica is damaged, and can move after its repair', isFinal: false }
export const BUSY: Obstacle = { reason: 'other work on its files has to end', isFinal: false }
export const WRITING: Obstacle = { reason: 'its transactions or jobs have writes in flight', isFinal: false }
export const GROWING: Obstacle = { reason: 'its topic has to finish growing', isFinal: false }
export const UNSETTLED: Obstacle = { reason: 'its leader or its in-sync replicas are changing, or lag', isFinal: false }
export const UNCOMMITTED: Obstacle = {
  reason: 'its newest records have to reach all in-sync replicas',
  isFinal: false,
}

export function isObstacle<Other extends object>(result: Other | Obstacle): result is Obstacle {
  return 'reason' in result
}
