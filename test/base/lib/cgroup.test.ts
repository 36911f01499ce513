// Tests the limits as containers and services see them, with both versions of cgroups.
import { expect, test } from 'vitest'
import { cpuOf } from '../../../src/base/lib/allowed-cpus.ts'
import { cgroupLimits } from '../../../src/base/lib/cgroup.ts'
import { threadLimit } from '../../../src/base/lib/thread-limit.ts'

const MIB = 2 ** 20
const NONE = Number.POSITIVE_INFINITY
const NO_LIMIT = { cpus: NONE, memoryBytes: NONE, tasksLeft: NONE }

const limitsIn = (files: Readonly<Record<string, string>>) => cgroupLimits((path) => files[path] ?? null)

test('version 2: the smallest limit on the way up counts, whichever group has it', () => {
  const tree = {
    '/proc/self/mountinfo': '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n',
    '/proc/self/cgroup': '0::/pods/one/broker\n',
    '/sys/fs/cgroup/pods/memory.max': `${2048 * MIB}\n`,
    '/sys/fs/cgroup/pods/cpu.max': 'max 100000\n',
    '/sys/fs/cgroup/pods/one/memory.max': `${512 * MIB}\n`,
    '/sys/fs/cgroup/pods/one/cpu.max': '150000 100000\n',
    '/sys/fs/cgroup/pods/one/broker/memory.max': 'max\n',
    '/sys/fs/cgroup/pods/one/broker/cpu.max': '400000 100000\n',
  }
  expect(limitsIn(tree)).toEqual({ ...NO_LIMIT, cpus: 1.5, memoryBytes: 512 * MIB })
  const high = { ...tree, '/sys/fs/cgroup/pods/one/broker/memory.high': `${256 * MIB}\n` }
  expect(limitsIn(high).memoryBytes).toBe(256 * MIB)
})

test('version 2 in a namespace of its own: the group is the root that can be seen', () => {
  const tree = {
    '/proc/self/mountinfo': '900 880 0:26 / /sys/fs/cgroup ro - cgroup2 cgroup rw\n',
    '/proc/self/cgroup': '0::/\n',
    '/sys/fs/cgroup/memory.max': `${512 * MIB}\n`,
    '/sys/fs/cgroup/cpu.max': '50000 100000\n',
  }
  expect(limitsIn(tree)).toEqual({ ...NO_LIMIT, cpus: 0.5, memoryBytes: 512 * MIB })
  expect(limitsIn({ ...tree, '/proc/self/cgroup': '0::/../elsewhere\n' }).memoryBytes).toBe(512 * MIB)
})

test('version 1: a tree for each kind, which a container sees from its own group on', () => {
  const tree = {
    '/proc/self/mountinfo': [
      '31 30 0:27 /docker/ab /sys/fs/cgroup/cpu,cpuacct ro master:11 - cgroup cgroup rw,cpu,cpuacct',
      '32 30 0:28 /docker/ab /sys/fs/cgroup/memory ro master:12 - cgroup cgroup rw,memory',
      '33 30 0:29 / /sys/fs/cgroup/unified ro - cgroup2 cgroup2 rw',
    ].join('\n'),
    '/proc/self/cgroup': '4:memory:/docker/ab/inner\n3:cpu,cpuacct:/docker/ab\n0::/\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': '200000\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us': '100000\n',
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': `${512 * MIB}\n`,
    '/sys/fs/cgroup/memory/inner/memory.limit_in_bytes': '9223372036854771712\n',
  }
  expect(limitsIn(tree)).toEqual({ ...NO_LIMIT, cpus: 2, memoryBytes: 512 * MIB })
  expect(limitsIn({ ...tree, '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': '-1\n' }).cpus).toBe(NO_LIMIT.cpus)
})

test('no cgroups, or files that say something else, are no limit', () => {
  expect(limitsIn({})).toEqual(NO_LIMIT)
  expect(limitsIn({ '/proc/self/mountinfo': 'x - cgroup2\n\n - ', '/proc/self/cgroup': '0::\nnonsense' })).toEqual(
    NO_LIMIT,
  )
})

test('the threads that a process may have are its own and those that every group above it has left', () => {
  const { tasksLeft } = limitsIn({
    '/proc/self/mountinfo': '30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n',
    '/proc/self/cgroup': '0::/pods/broker\n',
    '/sys/fs/cgroup/pods/pids.max': '500\n',
    '/sys/fs/cgroup/pods/pids.current': '420\n',
    '/sys/fs/cgroup/pods/broker/pids.max': '200\n',
    '/sys/fs/cgroup/pods/broker/pids.current': '20\n',
  })
  const asUser = (uid: number) => (path: string) =>
    path.endsWith('status')
      ? `Uid:\t${uid}\t${uid}\nThreads:\t20\n`
      : 'Max processes             90     4000   processes\n'
  expect([threadLimit(tasksLeft, asUser(0)), threadLimit(tasksLeft, asUser(1000))]).toEqual([100, 90])
})

test('shards are pinned to CPUs that the process may use, and to the siblings of cores last', () => {
  const pinned = (allowed: string, siblingsOf: (cpu: number) => string | null) => {
    const read = (path: string) =>
      path.endsWith('status')
        ? `Cpus_allowed:\tf3\nCpus_allowed_list:\t${allowed}\n`
        : siblingsOf(Number(/cpu(\d+)/.exec(path)![1]))
    return [0, 1, 2, 3].map((shard) => cpuOf(shard, read))
  }
  expect(pinned('4-5,8', () => null)).toEqual([4, 5, 8, 4])
  expect(pinned('0-3', (cpu) => (cpu < 2 ? '0-1\n' : '2-3\n'))).toEqual([0, 2, 1, 3])
  expect(pinned('1-3', (cpu) => (cpu < 2 ? '0-1\n' : '2-3\n'))).toEqual([1, 2, 3, 1])
  expect(pinned('0-3', (cpu) => (cpu % 2 === 0 ? '0,2\n' : '1,3\n'))).toEqual([0, 1, 2, 3])
})
