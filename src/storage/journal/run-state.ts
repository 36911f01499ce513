// All that a log directory knows about the runs of its node, as one record with a checksum and a copy.
//
// The two files have the same bytes. Earlier releases wrote separate parts of the record under the same two names,
// which earlier-markers.ts reads.
//
// Thread: control changes the record, one change at a time. Shards read it while they recover.
// Invariant: nothing relies on a change until both files have it. So after a crash either file may be believed.
import { checkedJson, parseCheckedJson } from '../../base/lib/checked-json.ts'
import type { Disk } from '../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'
import { join } from '../../base/lib/paths.ts'
import { Turns } from '../../base/lib/turns.ts'
import { hasEarlierCount, readEarlierMarkers, removeEarlierMarkers } from './earlier-markers.ts'
import type { RunState } from './run-state-members.ts'

const FILES = ['millrace.last-run', 'millrace.incarnations'] as const
/** Earlier releases write no such member. */
const VERSION = 1

type Stored = Partial<RunState & { version: number }> | null

const changes = new Turns<Disk>()

export async function readRunState(disk: Disk, directory: string): Promise<RunState> {
  return (await read(disk, directory)).state
}

/** Resolves when the change is durable. A member that `change` sets to undefined is removed. */
export function changeRunState(
  disk: Disk,
  directory: string,
  change: (state: RunState) => Partial<RunState>,
): Promise<void> {
  return changes.run(disk, async () => {
    const { state, isEarlier } = await read(disk, directory)
    const text = `${checkedJson({ version: VERSION, ...state, ...change(state) })}\n`
    const writes = FILES.map((name) => replaceSmallFile(disk, join(directory, name), text))
    // No write may be in flight when the turn ends.
    await Promise.allSettled(writes)
    await Promise.all(writes)
    if (isEarlier) await removeEarlierMarkers(disk, directory)
  })
}

/** The record is stale if an earlier release has run since, because that rewrites only some of the files. */
async function read(disk: Disk, directory: string): Promise<{ state: RunState; isEarlier: boolean }> {
  const files: Stored[] = []
  for (const name of FILES) files.push(parseCheckedJson(await readSpareFile(disk, join(directory, name))))
  const intact = files.filter((file) => file !== null)
  const isCurrent = intact.every(({ version }) => version === VERSION) && !(await hasEarlierCount(disk, directory))
  if (isCurrent && intact.length > 0) return { state: intact[0] as RunState, isEarlier: false }
  return { state: await readEarlierMarkers(disk, directory, files[0]!, files[1]!), isEarlier: true }
}
