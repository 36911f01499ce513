// Gives one task at a time the index files of a segment: `.index`, `.timeindex` and `.txnindex`. Checkpoints add to them, truncations
// cut them, and a reader that finds them damaged writes them anew.
//
// Owner: the shard of the segment.
//
// Invariants: A task writes nothing if the segment is gone when its turn begins.
//             Whoever removes or reuses the files of a segment that is gone waits for `indexTurns.whenIdle` first.
import { Turns } from '../../lib/turns.ts'
import type { Segment } from './segment.ts'

export const indexTurns = new Turns<Segment>()
