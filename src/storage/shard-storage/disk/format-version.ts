// Records the format of a log directory in `millrace.format`, so that a release refuses a directory that a later one
// has written instead of misreading it.
//
// Thread: control. Formats 1 to 4 have no such file. The changelog gives the format of each release.
import { checkedJson, parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'

export const FORMAT_VERSION = 5
const FILE = 'millrace.format'

/**
 * Resolves to the recorded format, or to 0 if the file is missing or damaged. Throws if this release cannot read the
 * directory.
 */
export async function requireKnownFormat(disk: Disk, directory: string): Promise<number> {
  const stored = parseCheckedJson<{ format: number }>(await readSpareFile(disk, join(directory, FILE)))
  const version = Number.isInteger(stored?.format) ? stored!.format! : 0
  if (version <= FORMAT_VERSION) return version
  throw new Error(
    `${directory} has format ${version}, and this release knows formats up to ${FORMAT_VERSION}. ` +
      'Start the release that last used the directory, or a later one',
  )
}

/** Comes before anything that an earlier format lacks is written to the directory. */
export async function claimFormat(disk: Disk, directory: string): Promise<void> {
  if ((await requireKnownFormat(disk, directory)) === FORMAT_VERSION) return
  await replaceSmallFile(disk, join(directory, FILE), `${checkedJson({ format: FORMAT_VERSION })}\n`)
}
