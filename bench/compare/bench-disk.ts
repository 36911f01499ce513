// The disk that a comparison runs on: the one under a directory, or a new file system in a loop device, which may be
// capped.
import { execFileSync } from 'node:child_process'
import { rmSync, statfsSync } from 'node:fs'
import { temporaryDirectory } from '../../test/kit/directories.ts'
import { LoopDisk } from '../../test/verify/lib/loop-disk.ts'
import { type Cap, capDisk } from './disk-cap.ts'

const TMPFS_MAGIC = 0x01021994

export interface DiskChoice extends Cap {
  /** The directory for the data, or for the loop device's image. */
  parent: string
  /** `xfs` or `ext4`. Without it the parent's own file system is used. */
  fileSystem?: string | undefined
  gigabytes?: number | undefined
}

export interface BenchDisk {
  directory: string
  /**
   * It tells results on different disks apart, as in `xfs-in-memory-125-MB`. It is empty for the parent's own file
   * system.
   */
  name: string
}

/** Everything is removed when this process exits. */
export function openDisk(choice: DiskChoice): BenchDisk {
  const { parent, fileSystem, gigabytes = 12, megabytesPerSecond, writesPerSecond } = choice
  const isCapped = megabytesPerSecond !== undefined || writesPerSecond !== undefined
  if (isCapped && fileSystem === undefined) throw new Error('a cap needs --disk, so that it slows nothing else down')
  if (fileSystem !== undefined && !['xfs', 'ext4'].includes(fileSystem)) throw new Error('--disk is xfs or ext4')

  const folder = temporaryDirectory('compare', parent)
  // The retries are for servers that still write while they are being killed.
  const undo = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 })]
  process.once('exit', () => {
    for (const step of undo.reverse()) step()
  })
  if (fileSystem === undefined) return { directory: folder, name: '' }

  const disk = new LoopDisk(folder, fileSystem, gigabytes * 2 ** 30)
  undo.push(() => disk.removeLazily())
  // Otherwise the first samples would pay for the image's blocks.
  execFileSync('fallocate', ['--length', `${gigabytes}GiB`, disk.image])
  if (isCapped) undo.push(capDisk(disk.path, choice))
  const words = [
    fileSystem,
    statfsSync(parent).type === TMPFS_MAGIC && 'in-memory',
    megabytesPerSecond && `${megabytesPerSecond}-MB`,
    writesPerSecond && `${writesPerSecond}-writes`,
  ]
  return { directory: disk.path, name: words.filter(Boolean).join('-') }
}
