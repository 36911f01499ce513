// Gives nodes of a cluster small file systems of their own.
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { killNodes } from '../../kit/node-process.ts'
import { LoopDisk } from '../lib/loop-disk.ts'

/** The action starts the cluster in `directory`. Afterwards all nodes are killed, and the disks removed. */
export async function withDisks(
  directory: string,
  ids: readonly number[],
  bytes: number,
  action: (disks: LoopDisk[]) => Promise<void>,
): Promise<void> {
  const disks: LoopDisk[] = []
  try {
    for (const id of ids) {
      disks.push(new LoopDisk(join(directory, `disk-${id}`), 'ext4', bytes))
      const data = join(disks.at(-1)!.path, 'data')
      mkdirSync(data)
      symlinkSync(data, join(directory, `node-${id}`))
    }
    await action(disks)
  } finally {
    await killNodes()
    for (const disk of disks) await disk.remove()
  }
}
