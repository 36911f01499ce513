// Reads and writes small whole files, such as checkpoints and properties. A file is replaced atomically, so that a
// crash leaves the old or the new one.

import { type Disk, DiskError, type DiskFile } from './env.ts'
import { dirname } from './paths.ts'
import { readAround } from './read-around.ts'
import { isUnreadable } from './unreadable.ts'

const SMALL_FILE_BYTES_MAX = 16 * 1024 * 1024
const UNREADABLE_TEXT = '(unreadable)'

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

/**
 * Reads a file that has a copy or can be made anew. One that cannot be read at all counts as damaged too: its text is
 * then one that no parser accepts.
 */
export function readSpareFile(disk: Disk, path: string, bytesMax?: number): Promise<string | null> {
  return readSmallFile(disk, path, bytesMax).catch(async (error) => {
    if (!isUnreadable(error)) throw error
    return (await isPresent(disk, path)) ? UNREADABLE_TEXT : null
  })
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
export function replaceSmallFile(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content
  return replaceFile(disk, path, `${path}.tmp`, (file) => file.write(bytes, 0))
}

/**
 * Lets `fill` write the empty file `next`, and renames that to `path`. This is also the way to mend a file: a write in
 * place needs the old file to open, and makes the kernel read the rest of a bad block.
 */
export async function replaceFile(
  disk: Disk,
  path: string,
  next: string,
  fill: (file: DiskFile) => Promise<void>,
): Promise<void> {
  const file = await openToOverwrite(disk, next)
  try {
    await fill(file)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(next, path)
  await disk.syncDirectory(dirname(path))
}

/** Opens a file whose content is not needed any more, and empties it. A new file replaces one that does not open. */
export async function openToOverwrite(disk: Disk, path: string): Promise<DiskFile> {
  const file = await disk.open(path, 'write').catch(async (error) => {
    if (!isUnreadable(error) || !(await isPresent(disk, path))) throw error
    await (await disk.open(`${path}.new`, 'write')).close()
    await disk.rename(`${path}.new`, path)
    return disk.open(path, 'write')
  })
  try {
    await file.truncate(0)
    return file
  } catch (error) {
    await file.close()
    throw error
  }
}
