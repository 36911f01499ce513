// Gives one task at a time the index files of a segment: `.index`, `.timeindex` and `.txnindex`. Checkpoints append to
// them, truncations shorten them, and a reader that finds them corrupt rebuilds them.
//
// Owner: the shard of the segment.
//
// Invariants: A task writes nothing if the segment is gone when its turn begins.
//             The files of a segment that is gone are removed or reused only after `indexTurns.whenIdle`.
import { Turns } from '../../../base/lib/turns.ts'
import type { Segment } from './segment.ts'

export const indexTurns = new Turns<Segment>()
