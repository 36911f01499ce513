// Keeps a copy of `meta.properties`. Kafka's format has no checksum, and with one wrong character in the directory id a
// node would take itself for one with a new disk.
//
// Apache Kafka and operators may rewrite the file. So it counts as damaged only if it is missing, unreadable or
// malformed, or differs from the copy in a single character, as after a flipped bit.
import { checkedJson, parseCheckedJson } from '../../../../base/lib/checked-json.ts'
import { type Disk, DiskError } from '../../../../base/lib/env.ts'
import { readSmallFile, readSpareFile, replaceSmallFile } from '../../../../base/lib/files.ts'
import { join } from '../../../../base/lib/paths.ts'
import { isUnreadable } from '../../../../base/lib/unreadable.ts'
import { LogDirectoryError, META_PROPERTIES, readLogDirectory } from '../log-directory.ts'

const FILE = 'millrace.identity'

/** It follows a start that has accepted the file. */
export async function copyIdentity(disk: Disk, directory: string): Promise<void> {
  const text = await readSmallFile(disk, join(directory, META_PROPERTIES))
  if (text !== null && text !== (await readCopy(disk, directory))) {
    await replaceSmallFile(disk, join(directory, FILE), `${checkedJson({ text })}\n`)
  }
}

/**
 * Resolves to the paths of the files that it has mended. `nodeId` is that of the settings, or null if they are unknown.
 */
export async function mendIdentities(
  disk: Disk,
  directories: readonly string[],
  nodeId: number | null,
): Promise<string[]> {
  const mended: string[] = []
  for (const directory of new Set(directories)) {
    try {
      if (await mendIdentity(disk, directory, nodeId)) mended.push(join(directory, META_PROPERTIES))
    } catch (error) {
      // A directory that has failed is reported when it is opened.
      if (!(error instanceof DiskError)) throw error
    }
  }
  return mended
}

async function mendIdentity(disk: Disk, directory: string, nodeId: number | null): Promise<boolean> {
  const path = join(directory, META_PROPERTIES)
  const copy = await readCopy(disk, directory)
  const text = await readSpareFile(disk, path)
  if (copy === null || text === copy) return false

  const found = await readLogDirectory(disk, directory).catch((error) => {
    if (error instanceof LogDirectoryError || isUnreadable(error)) return null
    throw error
  })
  const isRenumbered = found !== null && found.nodeId === nodeId && !copy.includes(`node.id=${nodeId}\n`)
  if (found !== null && (isRenumbered || !differsInOneCharacter(text!, copy))) return false
  await replaceSmallFile(disk, path, copy)
  return true
}

async function readCopy(disk: Disk, directory: string): Promise<string | null> {
  const text = parseCheckedJson<{ text: string }>(await readSpareFile(disk, join(directory, FILE)))?.text
  return typeof text === 'string' ? text : null
}

function differsInOneCharacter(text: string, other: string): boolean {
  return text.length === other.length && text.split('').filter((character, i) => character !== other[i]).length === 1
}
