// Records in the checkpoints how many shards a log directory has, so that a start notices the loss of one shard's
// files. Pure.
//
// Shards begin and end during a run, so only the directory's first shard has their number in the field `shards` of its
// header. Each later one has its position there, with the highest bit set. A shard is counted after its first
// checkpoint and before its first partition, and no longer counted before its files are removed. So a crash may leave
// more checkpoints than are counted. They are read too.
//
// Earlier releases wrote the number into every header, and read only the first shard's.

import type { PartHeader } from './checkpoint-part.ts'

const IS_LATER = 2 ** 31

/** Returns the field `shards` for the shard at that position among the `count` shards of its directory. */
export function shardsField(position: number, count: number): number {
  return position === 0 ? count : IS_LATER + position
}

/** Returns whether no counted shard is missing. The headers are those of one run, in the order of their shards. */
export function areComplete(headers: readonly Pick<PartHeader, 'shards'>[]): boolean {
  const count = headers[0]!.shards
  const isInPlace = ({ shards }: Pick<PartHeader, 'shards'>, position: number) =>
    shards === count || shards === shardsField(position, count)
  return count <= headers.length && headers.slice(0, count).every(isInPlace)
}
