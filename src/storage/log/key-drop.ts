// The order to one replica of a grown topic's parent to drop the keys that have moved to its children.
//
// Owner: the shard. features/growth/shard/moves/parent-drop.ts gives it, and the cleaners mark their parts as done.
import type { MovedKeys } from '../../features/growth/model/key-moves.ts'

export interface KeyDrop {
  readonly keys: MovedKeys
  /** This is the cut, or the log's end if it has lost records before the cut. */
  readonly endOffset: number
  isDoneOnDisk: boolean
  /** Only the leader changes the tier, and only after its disk, from which it may upload a damaged run again. */
  isDoneInTier: boolean
}
