// A file system in a file, mounted through a loop device, that can be filled or have a power cut.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { retry } from '../../kit/until.ts'
import { requirePrograms, requireRoot } from './verify.ts'

const MKFS_FLAGS: Readonly<Record<string, readonly string[]>> = {
  ext4: ['-q', '-F', '-E', 'lazy_itable_init=1,lazy_journal_init=1,nodiscard'],
  xfs: ['-q', '-f', '-K'],
}
/**
 * Calls FS_IOC_SHUTDOWN with NOLOGFLUSH, since Node.js has no ioctl. The arguments are pairs of a path and a delay in
 * milliseconds.
 */
const CUT_POWER = `
import fcntl, os, struct, sys, time
cuts = sorted((float(ms) / 1000, os.open(path, os.O_RDONLY)) for path, ms in zip(sys.argv[1::2], sys.argv[2::2]))
start = time.monotonic()
for seconds, file in cuts:
  time.sleep(max(0, start + seconds - time.monotonic()))
  fcntl.ioctl(file, 0x8004587d, struct.pack('I', 2))`

export class LoopDisk {
  /** The mount point, `${directory}/disk`. */
  readonly path: string
  readonly image: string
  readonly #device: string
  #isMounted = false

  /** The file system is 'ext4' or 'xfs', which needs 300 MB. Throws if this machine cannot mount one. */
  constructor(directory: string, filesystem: string, bytes: number) {
    requireRoot('it mounts a file system')
    requirePrograms(`mkfs.${filesystem}`, 'losetup')
    if (!existsSync('/dev/loop-control')) throw new Error('this script needs loop devices')
    this.path = join(directory, 'disk')
    mkdirSync(this.path, { recursive: true })
    const image = join(directory, `${filesystem}.image`)
    this.image = image
    writeFileSync(image, '')
    truncateSync(image, bytes)
    execFileSync(`mkfs.${filesystem}`, [...(MKFS_FLAGS[filesystem] ?? []), image])
    this.#device = execFileSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).trim()
    this.mount()
  }

  mount(): void {
    execFileSync('mount', [this.#device, this.path])
    this.#isMounted = true
  }

  /** Drops every byte that was not fsynced, and fails all later writes. */
  cut(): void {
    cutTogether([this], [0])
  }

  /** Whether it has had a power cut since it was mounted. */
  get isOff(): boolean {
    try {
      rmSync(mkdtempSync(join(this.path, 'on-')), { recursive: true })
      return false
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EIO') return true
      throw error
    }
  }

  /** Retries until the last process with open files there has gone. */
  async unmount(): Promise<void> {
    await retry(async () => execFileSync('umount', [this.path], { stdio: 'pipe' }))
    this.#isMounted = false
  }

  async remove(): Promise<void> {
    if (this.#isMounted) await this.unmount()
    execFileSync('losetup', ['--detach', this.#device])
  }

  /** For a process that is exiting. The kernel finishes the removal when the last open file is closed. */
  removeLazily(): void {
    execFileSync('umount', ['--lazy', this.path])
    execFileSync('losetup', ['--detach', this.#device])
  }
}

/** Cuts the power of each disk after its delay. */
export function cutTogether(disks: readonly LoopDisk[], delaysMs: readonly number[]): void {
  execFileSync('python3', ['-c', CUT_POWER, ...disks.flatMap(({ path }, i) => [path, `${delaysMs[i]}`])])
}

/** Appends to a file until its disk is full. */
export function fillDisk(path: string): void {
  for (const chunk of [Buffer.alloc(1 << 20, 1), Buffer.alloc(4096, 1)]) {
    try {
      for (;;) writeFileSync(path, chunk, { flag: 'a' })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    }
  }
}
