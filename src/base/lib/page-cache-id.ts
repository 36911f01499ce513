// Names the page cache of a directory's file system. While the name stays the same, so do writes without an fsync.
//
// The boot id alone does not show that: a file system that shuts down after an error drops its dirty pages, and can be
// mounted again. Linux makes a directory in sysfs for each mounted ext4, XFS, F2FS and btrfs, with a new inode number
// each time. Unlike a mount id, that number is the same in every container. Other file systems have only the boot id.
import { readdirSync, readlinkSync, statfsSync, statSync } from 'node:fs'
import { basename } from 'node:path'

const BY_DEVICE = ['ext4', 'xfs', 'f2fs']
const BTRFS_MAGIC = 0x9123683e

/** Returns '' if `bootId` is '', which stands for unknown. */
export function pageCacheId(bootId: string, directory: string): string {
  if (bootId === '') return ''
  try {
    const inodes = sysfsPathsOf(directory).flatMap((path) => statSync(path, { throwIfNoEntry: false })?.ino ?? [])
    return [bootId, ...inodes].join('/')
  } catch {
    return bootId
  }
}

function sysfsPathsOf(directory: string): string[] {
  // Nothing that a container sees leads from a path to its btrfs, so a new mount of any btrfs counts.
  if (statfsSync(directory).type === BTRFS_MAGIC)
    return readdirSync('/sys/fs/btrfs').map((name) => `/sys/fs/btrfs/${name}`)
  // This is how Linux packs a device's numbers: see makedev(3).
  const { dev } = statSync(directory)
  const major = (dev >>> 8) & 0xfff
  const minor = (dev & 0xff) | ((dev >>> 12) & 0xfff00)
  const device = basename(readlinkSync(`/sys/dev/block/${major}:${minor}`))
  return BY_DEVICE.map((type) => `/sys/fs/${type}/${device}`)
}
