// Caps the writes to a loop device, as a cloud provider caps a volume, with the kernel's block throttle.
//
// The cap has to cover the kernel's own threads, which do write-back and the file system's journal. In version 1 of
// cgroups they are in the root group, so the cap is set there, for this one device. In version 2 the kernel charges
// write-back to the writer's group, so this process and its servers move into a group of their own.
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { deviceOf } from './disk.ts'

export interface Cap {
  megabytesPerSecond?: number | undefined
  writesPerSecond?: number | undefined
}

const wordsOf = (path: string): string[] => readFileSync(path, 'latin1').match(/\S+/g) ?? []
/** It creates no file, so a folder that is no cgroup is an error. */
const set = (group: string, file: string, value: string) => writeFileSync(join(group, file), value, { flag: 'r+' })

/**
 * Caps the device under `directory` for this process and those that it starts. Returns the function that lifts the cap.
 */
export function capDisk(directory: string, { megabytesPerSecond, writesPerSecond }: Cap): () => void {
  const device = wordsOf(join(deviceOf(directory), 'dev'))[0]!
  const bytesPerSecond = megabytesPerSecond && megabytesPerSecond * 1e6
  const groups = readFileSync('/proc/self/cgroup', 'latin1')
  const blkio = /^\d+:blkio:(.*)/m.exec(groups)?.[1]
  if (blkio === undefined) {
    const own = join('/sys/fs/cgroup', /^0::(.*)/m.exec(groups)?.[1] ?? '')
    return capInOwnGroup(own, `${device} wbps=${bytesPerSecond ?? 'max'} wiops=${writesPerSecond ?? 'max'}`)
  }
  if (blkio !== '/') throw new Error(`a cap needs this process in the root of the blkio cgroups, and it is in ${blkio}`)

  const limit = (bytes = 0, writes = 0) => {
    set('/sys/fs/cgroup/blkio', 'blkio.throttle.write_bps_device', `${device} ${bytes}`)
    set('/sys/fs/cgroup/blkio', 'blkio.throttle.write_iops_device', `${device} ${writes}`)
  }
  limit(bytesPerSecond, writesPerSecond)
  return () => limit()
}

/**
 * In version 2, only a cgroup without processes can pass a controller down, so this process must be alone in its own.
 */
function capInOwnGroup(own: string, limit: string): () => void {
  const group = join(own, `millrace-${process.pid}`)
  mkdirSync(group)
  try {
    for (const pid of [process.pid, ...wordsOf('/proc/thread-self/children')]) set(group, 'cgroup.procs', `${pid}`)
    set(own, 'cgroup.subtree_control', '+io')
    set(group, 'io.max', limit)
  } catch (cause) {
    for (const pid of wordsOf(join(group, 'cgroup.procs'))) set(own, 'cgroup.procs', pid)
    rmdirSync(group)
    throw new Error(`a cap needs the cgroup ${own} with the io controller, and without other processes`, { cause })
  }
  // The group goes with the scope that bench/README.md starts for it.
  return () => set(group, 'io.max', `${limit.split(' ')[0]} wbps=max wiops=max`)
}
