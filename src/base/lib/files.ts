// Reads and writes small whole files, such as checkpoints and properties. A file is replaced atomically, so that a
// crash leaves the old or the new one.

import { type Disk, DiskError } from './env.ts'
import { dirname } from './paths.ts'
import { readAround } from './read-around.ts'
import { isUnreadable } from './unreadable.ts'

const SMALL_FILE_BYTES_MAX = 16 * 1024 * 1024

/** Returns null if the file does not exist. A bad block makes the text malformed, as other damage does. */
export async function readSmallFile(disk: Disk, path: string, bytesMax = SMALL_FILE_BYTES_MAX): Promise<string | null> {
  if (!(await disk.exists(path))) return null
  const file = await disk.open(path, 'read')
  try {
    const size = await file.size()
    if (size > bytesMax) throw new DiskError('read', path, 'EFBIG')
    const bytes = new Uint8Array(size)
    return new TextDecoder().decode(bytes.subarray(0, await readAround(file, bytes, 0)))
  } finally {
    await file.close()
  }
}

/** Whether the file exists, for a file that says something by that alone. If its inode is damaged, its name counts. */
export async function isPresent(disk: Disk, path: string): Promise<boolean> {
  try {
    return await disk.exists(path)
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return (await disk.list(dirname(path))).includes(path.slice(path.lastIndexOf('/') + 1))
  }
}

/** The name and the content are durable when the promise resolves. */
export async function replaceSmallFile(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const next = `${path}.tmp`
  const file = await disk.open(next, 'write')
  try {
    await file.truncate(0)
    await file.write(typeof content === 'string' ? new TextEncoder().encode(content) : content, 0)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(next, path)
  await disk.syncDirectory(dirname(path))
}
