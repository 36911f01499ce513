// Lets one writer at a time make a conditional put in a folder of a `DirectoryStore`.
import { DirectoryInUseError, lockDirectory } from '../../../../base/lib/directory-lock.ts'
import { isLinux } from '../../../../base/lib/platform.ts'
import { realDisk } from '../../../../base/lib/real-env.ts'
import { codeOf } from '../../../../base/lib/real-file.ts'
import type { Native } from '../../../../base/native/contract.ts'

/**
 * Taking the lock never blocks the thread, so a writer polls for it, for about ten seconds in all. Both values were
 * chosen, not measured: the lock is held for one small write, and a holder that hangs should become an error.
 */
const RETRY_MS = 5
const TRIES_MAX = 2000

/** Resolves to a function that releases the lock. */
export type LockFolder = (folder: string) => Promise<() => Promise<void> | void>

/** With `isOwn`, the store belongs to one broker, and no other process writes there. */
export function folderLockOf({ kind, lockFile }: Pick<Native, 'kind' | 'lockFile'>, isOwn: boolean): LockFolder {
  if (kind === 'addon') return (folder) => lockByFile(folder, lockFile)
  if (isOwn || !isLinux) return (folder) => polling(() => lockDirectory(folder, lockFile, '.put'))
  // Nodes with the add-on, and those of other hosts, would not see any lock that plain JavaScript can take on Linux.
  return async (folder) => {
    throw new Error(`${folder} cannot be locked: on Linux, a tier in a folder needs Node and the native add-on`)
  }
}

/** Every host that mounts the folder sees this lock. Closing the file releases it. */
async function lockByFile(folder: string, lockFile: Native['lockFile']): Promise<() => Promise<void>> {
  const file = await realDisk.open(`${folder}/.lock`, 'write')
  try {
    await polling(async () => lockFile(file.descriptor))
    return () => file.close()
  } catch (error) {
    await file.close()
    throw error
  }
}

async function polling<Lock>(tryToLock: () => Promise<Lock>): Promise<Lock> {
  for (let tries = 1; ; tries++) {
    try {
      return await tryToLock()
    } catch (error) {
      const isHeldByAnother = error instanceof DirectoryInUseError || codeOf(error) === 'EAGAIN'
      if (!isHeldByAnother || tries === TRIES_MAX) throw error
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
  }
}
