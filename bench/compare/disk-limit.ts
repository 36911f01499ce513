// Limits a server's writes to a disk, with a cgroup below the one that this process runs in.
import { existsSync, mkdirSync, readFileSync, realpathSync, rmdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { deviceOf } from './disk.ts'

const wordsOf = (path: string): string[] => readFileSync(path, 'latin1').match(/\S+/g) ?? []
/** It creates no file, so a folder that is no cgroup is an error. */
const set = (group: string, file: string, value: string) => writeFileSync(join(group, file), value, { flag: 'r+' })

export function ownCgroup() {
  const groups = readFileSync('/proc/self/cgroup', 'latin1')
  const blkio = /^\d+:blkio:(.*)/m.exec(groups)?.[1]
  if (blkio !== undefined) return { version: 1, path: join('/sys/fs/cgroup/blkio', blkio) }
  return { version: 2, path: join('/sys/fs/cgroup', /^0::(.*)/m.exec(groups)?.[1] ?? '') }
}

/** Returns the function that puts everything back. It also runs if this process exits first. */
export function limitDisk(pids: readonly number[], directory: string, bytesPerSecond: number): () => void {
  const disk = wholeDiskOf(directory)
  const { version, path } = ownCgroup()
  const undo: (() => void)[] = []
  const lift = () => {
    process.off('exit', lift)
    while (undo.length > 0) {
      try {
        undo.pop()!()
      } catch (error) {
        console.error(`a cgroup below ${path} could not be removed: ${error}`)
      }
    }
  }
  const groupOf = (name: string, members: readonly (number | string)[]) => {
    const group = join(path, `millrace-${process.pid}-${name}`)
    mkdirSync(group)
    undo.push(() => {
      for (const pid of wordsOf(join(group, 'cgroup.procs'))) set(path, 'cgroup.procs', pid)
      rmdirSync(group)
    })
    for (const pid of members) set(group, 'cgroup.procs', `${pid}`)
    return group
  }
  // A dying process cannot leave its cgroup, so this runs before the servers are killed.
  process.prependListener('exit', lift)
  try {
    const lacksIo = version === 2 && !wordsOf(join(path, 'cgroup.subtree_control')).includes('io')
    // In version 2, only a cgroup without processes of its own can pass a controller down.
    if (lacksIo) groupOf('driver', [process.pid, ...wordsOf('/proc/thread-self/children')])
    const group = groupOf('broker', pids)
    if (lacksIo) {
      set(path, 'cgroup.subtree_control', '+io')
      undo.push(() => set(path, 'cgroup.subtree_control', '-io'))
    }
    if (version === 1) set(group, 'blkio.throttle.write_bps_device', `${disk} ${bytesPerSecond}`)
    else set(group, 'io.max', `${disk} wbps=${bytesPerSecond}`)
    return lift
  } catch (cause) {
    lift()
    const alone = version === 2 ? ', which must have the io controller and no other process' : ''
    throw new Error(`limiting the disk needs permission to write to the cgroup ${path}${alone}: see bench/README.md`, {
      cause,
    })
  }
}

/** The kernel limits disks, not their partitions. */
function wholeDiskOf(directory: string): string {
  if (!existsSync(deviceOf(directory))) throw new Error(`${directory} has no block device to limit: use --directory`)
  const device = realpathSync(deviceOf(directory))
  return wordsOf(join(existsSync(join(device, 'partition')) ? dirname(device) : device, 'dev'))[0]!
}
