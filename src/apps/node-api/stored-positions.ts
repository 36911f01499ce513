// The position that a program stores with its results, and how it is read back. Pure.
//
// Its `epoch` is the text `CLUSTER/TOPIC/EPOCH`, of two ids and a leader epoch. The ids say which log the leader epoch
// belongs to: a mirror has the offsets of its source, but epochs of its own.

import { NO_EPOCH } from '../../base/model/ids.ts'
import type { OffsetAndEpoch } from '../../client/consumer/positions.ts'
import { OffsetOutOfRangeError } from '../../client/log/errors.ts'
import type { TopicLeaders } from '../../client/routing/topic-leaders.ts'

/** The fields `next` and `epoch` of the last batch that a program has stored. */
export interface StoredPosition {
  /** The offset to resume at. */
  readonly next: number
  /** The text that came with it. Without it, the offset is checked only if the group has committed the same. */
  readonly epoch: string | null
}

interface Place {
  readonly name: string
  readonly topicId: string
  readonly leaders: TopicLeaders
}

const EPOCH = /^(.*)\/([^/]+)\/(-1|\d{1,10})$/

/** @internal */
export function epochText({ leaders, topicId }: Place, leaderEpoch: number): string {
  return `${leaders.router.clusterId}/${topicId}/${leaderEpoch}`
}

/** @internal Throws if `stored` is no position, or is one in an earlier topic of the same name. */
export function positionOf({ name, leaders, topicId }: Place, stored: unknown): OffsetAndEpoch {
  const isPair = typeof stored === 'object' && stored !== null
  const { next, epoch } = (isPair ? stored : { next: stored, epoch: null }) as Partial<StoredPosition>
  const parts = EPOCH.exec(`${epoch}`)
  // Database drivers return a 64-bit integer as a string or a bigint.
  if (!/^\d{1,15}$/.test(`${next}`) || (parts === null && epoch !== null)) {
    const found = isPair ? `{ next: ${next}, epoch: ${epoch} }` : stored
    const remedy = "return the last stored batch's { next, epoch }, with the epoch null where there is none"
    throw new TypeError(`offsets.load has returned ${found} for ${name}: ${remedy}`)
  }

  const offset = Number(next)
  if (parts === null || parts[1] !== `${leaders.router.clusterId}`) return { offset, epoch: NO_EPOCH }
  if (parts[2] !== topicId) {
    const remedy = 'store the offset to go on at, with the epoch null'
    throw new OffsetOutOfRangeError(`${name} was deleted and created again since its offset was stored: ${remedy}`)
  }
  return { offset, epoch: Number(parts[3]) }
}
