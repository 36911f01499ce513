// A small file system that a test can fill. It is a tmpfs in the mount namespace of a process that only keeps it, so it
// needs no root, and goes with that process.
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { NodeProcess } from './node-process.ts'

/** A container may not make namespaces. */
export const hasSmallDisks = spawnSync('unshare', ['-Urm', 'true']).status === 0

export class SmallDisk {
  /** Any process of this user reaches the file system here. */
  readonly path: string

  private constructor(path: string) {
    this.path = path
  }

  /** `killNodes` removes it. */
  static async mount(at: string, megabytes: number): Promise<SmallDisk> {
    mkdirSync(at)
    const script = `mount -t tmpfs -o size=${megabytes}m tmpfs "$0" && echo mounted && exec sleep 3600`
    const keeper = new NodeProcess(['unshare', '-Urm', 'sh', '-c', script, at], { stderrPath: `${at}.stderr` })
    await keeper.waitForOutput(/mounted/)
    return new SmallDisk(`/proc/${keeper.pid}/root${at}`)
  }

  /** Takes all space but `leftBytes`, as another program would. */
  fill(leftBytes = 0): void {
    const { bavail, bsize } = statfsSync(this.path)
    try {
      writeFileSync(`${this.path}/filler`, Buffer.alloc(bavail * bsize - leftBytes))
    } catch (error) {
      // Another writer has taken some of the space meanwhile.
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    }
  }

  free(): void {
    rmSync(`${this.path}/filler`)
  }
}
