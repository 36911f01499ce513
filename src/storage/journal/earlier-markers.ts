// Reads the separate files in which earlier releases described their runs.
//
//   millrace.last-run, millrace.incarnations   each had a part of today's record (run-state.ts)
//   millrace.run                               the number of starts. Every start of such a release writes it first
//   millrace.clean-stop                        the broker epoch of a clean shutdown that left records in the journals
//   millrace.needed-run                        the needed run
//
// The last is still written, because it stands in when both files of the record are damaged.
import { checkedJson, parseCheckedJson } from '../../base/lib/checked-json.ts'
import type { Disk } from '../../base/lib/env.ts'
import { isPresent, readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'
import { join } from '../../base/lib/paths.ts'
import { afterCleanShutdown, type RunState, runRecordIn, successionIn } from './run-state-members.ts'

const COUNT = 'millrace.run'
const CLEAN_STOP = 'millrace.clean-stop'
const NEEDED_RUN = 'millrace.needed-run'

export function hasEarlierCount(disk: Disk, directory: string): Promise<boolean> {
  return isPresent(disk, join(directory, COUNT))
}

/** `lastRun` and `incarnations` are the contents of those two files, or null. */
export async function readEarlierMarkers(
  disk: Disk,
  directory: string,
  lastRun: Partial<RunState> | null,
  incarnations: Partial<RunState> | null,
): Promise<RunState> {
  const read = (name: string) => readSpareFile(disk, join(directory, name))
  const count = Number(/^\d{1,9}$/.exec((await read(COUNT))?.trim() ?? '')?.[0] ?? 0)
  const record = runRecordIn(lastRun)
  const stopEpoch = parseCheckedJson<{ brokerEpoch: number }>(await read(CLEAN_STOP))?.brokerEpoch
  return {
    runEpoch: Math.max(count, lastRun?.runEpoch ?? 0, incarnations?.runEpoch ?? 0),
    neededRun: neededRunIn(await read(NEEDED_RUN)),
    ...(typeof stopEpoch === 'number' ? afterCleanShutdown(record, stopEpoch) : record),
    ...successionIn(incarnations),
  }
}

/** A damaged file still says that a run is needed, the first or a later one. */
function neededRunIn(text: string | null): number {
  if (text === null) return 0
  const runEpoch = parseCheckedJson<{ runEpoch: number }>(text)?.runEpoch
  return Number.isSafeInteger(runEpoch) ? runEpoch! : 1
}

/** It follows the durable write of a record that has what they said. */
export async function removeEarlierMarkers(disk: Disk, directory: string): Promise<void> {
  for (const name of [CLEAN_STOP, COUNT]) {
    const path = join(directory, name)
    if (!(await isPresent(disk, path))) continue
    await disk.remove(path)
    await disk.syncDirectory(directory)
  }
}

/** With 0 the file is removed, and the caller fsyncs the directory. */
export function markNeededRun(disk: Disk, directory: string, runEpoch: number): Promise<void> {
  const path = join(directory, NEEDED_RUN)
  return runEpoch === 0 ? disk.remove(path) : replaceSmallFile(disk, path, checkedJson({ runEpoch }))
}
