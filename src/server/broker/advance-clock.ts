// Lets a test skip the waits of queues, on a broker or an engine in memory. Thread: the control thread.
import { checkWholeNumber } from '../../base/config/options.ts'
import { NodeTime } from '../../base/lib/node-time.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { DAY_MS } from '../../base/lib/units.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'

/** No wait is nearly so long, and the sum of all skips stays far below `CHOSEN`. */
const SKIP_MS_MAX = 3650 * DAY_MS

/** Stored waits go by the advanced clock, so a broker on disk would keep them too long after a restart. */
export async function advanceClock(shared: SharedMemory, isInMemory: boolean, ms: number): Promise<void> {
  if (!isInMemory) throw new TypeError('advanceClock needs the option memory')
  checkWholeNumber('advanceClock: the time', ms, 0, SKIP_MS_MAX)
  await new NodeTime(realClock, shared.time).skipped.add(ms, realClock)
}
