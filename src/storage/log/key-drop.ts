// The order to a replica to drop the keys that other partitions of its topic have taken over.
//
// Owner: the shard. A policy of the log gives it, and the cleaners mark their parts as done.
import { hashOfKey, type KeyHash, UNPLACED } from '../../base/model/key-hashes.ts'

export interface KeyDrop {
  readonly keys: MovedKeys
  /** This is `keys.endOffset`, or the log's end if it has lost records before that. */
  readonly endOffset: number
  isDoneOnDisk: boolean
  /** Only the leader changes the tier, and only after its disk, from which it may upload a damaged run again. */
  isDoneInTier: boolean
}

/** The keys before `endOffset` that `hash` places in `partition` among `from` partitions, but not among `to`. */
export interface MovedKeys {
  readonly hash: KeyHash
  readonly from: number
  readonly to: number
  readonly partition: number
  readonly endOffset: number
}

/** Tells whether a record is wanted. A null key has the length -1. */
export type RecordFilter = (bytes: Uint8Array, keyOffset: number, keyLength: number, offset: number) => boolean

/** A key that was in the wrong partition before has been taken over by no other, and so it stays. */
export function withoutMovedKeys({ hash, from, to, partition, endOffset }: MovedKeys): RecordFilter {
  return (bytes, keyOffset, keyLength, offset) => {
    const hashed = offset < endOffset ? hashOfKey(hash, bytes, keyOffset, keyLength) : UNPLACED
    return hashed === UNPLACED || hashed % from !== partition || hashed % to === partition
  }
}
