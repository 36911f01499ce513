// Writes a partition's files that can be made anew: indexes, sums and snapshots.
//
// They are changed in place, which needs a file that can be opened, and whose last block can be read. If that fails,
// a new file takes the name. So a bad sector or a wrong owner there costs nothing.
import { type Disk, DiskError, type DiskFile } from '../../../base/lib/env.ts'
import { replaceSmallFile } from '../../../base/lib/files.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'

/** `content` returns all that the file must have afterwards. */
export async function changeSpareFile(
  disk: Disk,
  path: string,
  change: (file: DiskFile) => Promise<void>,
  content: () => Uint8Array,
): Promise<void> {
  try {
    await withFile(disk, path, change, 'write')
  } catch (error) {
    const isBadBlock = error instanceof DiskError && error.operation === 'write' && (await hasBadBlock(disk, path))
    if (!isUnreadable(error) && !isBadBlock) throw error
    await replaceSmallFile(disk, path, content())
  }
}

/** Gives the file this content, without an fsync. */
export function writeSpareFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const overwrite = async (file: DiskFile) => {
    await file.truncate(0)
    await file.write(bytes, 0)
  }
  return changeSpareFile(disk, path, overwrite, () => bytes)
}

/** Resolves to null if the file is there, and cannot be read in full. A missing file counts as empty. */
export async function readSpareBytes(disk: Disk, path: string): Promise<Uint8Array | null> {
  try {
    const bytes = new Uint8Array(Math.max(0, await disk.sizeOf(path)))
    return bytes.length === 0 ? bytes : bytes.subarray(0, await withFile(disk, path, (file) => file.read(bytes, 0)))
  } catch (error) {
    if (isUnreadable(error)) return null
    throw error
  }
}

/** A write of part of a block fails if the kernel cannot read the rest. Any other failed write is the disk's. */
async function hasBadBlock(disk: Disk, path: string): Promise<boolean> {
  return (await readSpareBytes(disk, path)) === null
}
