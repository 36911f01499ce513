import { expect, test } from 'vitest'
import { type DirectoryFacts, type Facts, findingsOf } from '../../../../src/apps/cli/doctor/findings.ts'
import { hostFindings, interruptsIn } from '../../../../src/apps/cli/doctor/host-findings.ts'

const disk: DirectoryFacts = {
  path: '/data',
  fileSystem: 'ext4',
  mount: { point: '/', type: 'ext4', options: ['rw'] },
  bytesPerSecond: 230e6,
  freeBytes: 50e9,
  totalBytes: 100e9,
  syncsMs: [0.2, 0.1, 9],
  problem: null,
}
const machine: Facts = {
  descriptorsMax: 1_048_576,
  memoryBytes: 16e9,
  clockSource: 'tsc',
  isClockSynced: true,
  congestionControls: ['reno', 'cubic'],
  swappiness: 1,
  governor: 'performance',
  isRingAllowed: true,
  interrupts: [1e6, 1e6, 1e6, 1e6],
  backlogMax: 4096,
  directories: [disk],
}

const wrong = (facts: Partial<Facts>) =>
  findingsOf({ ...machine, ...facts })
    .filter(({ state }) => state !== 'good')
    .map(({ name, state, found }) => `${name} ${state}: ${found}`)

test('a well tuned machine needs nothing', () => {
  expect(wrong({})).toEqual([])
  expect(findingsOf(machine).at(-1)!.found).toBe('0.20 ms, at worst 9.00 ms')
})

test('each problem is reported, with the command that fixes it', () => {
  expect(wrong({ descriptorsMax: 1024 })).toEqual(['descriptors bad: up to 1,024'])
  expect(wrong({ isClockSynced: false })).toEqual(['time of day bad: not synchronized'])
  expect(wrong({ clockSource: 'hpet', swappiness: 60 })).toEqual([
    'clock source slow: hpet',
    'swapping slow: swappiness 60',
  ])
  const mends = findingsOf({ ...machine, isRingAllowed: false }).flatMap(({ mend }) => mend ?? [])
  expect(mends).toEqual(['sysctl -w kernel.io_uring_disabled=0'])
})

test('volatile, remote, full, slow and read-only directories are reported', () => {
  const of = (facts: Partial<DirectoryFacts>) => wrong({ directories: [{ ...disk, ...facts }] })
  expect(of({ fileSystem: 'tmpfs' })).toEqual(['file system of /data bad: tmpfs'])
  expect(of({ fileSystem: 'nfs4' })).toEqual(['file system of /data bad: nfs4'])
  expect(of({ freeBytes: 5e9 })).toEqual(['space in /data bad: 5.0 GB of 100.0 GB free'])
  expect(of({ syncsMs: [12, 14, 11] })).toEqual(['syncs in /data slow: 12.00 ms, at worst 14.00 ms'])
  expect(of({ syncsMs: [], problem: 'EACCES: permission denied' })).toEqual([
    'syncs in /data bad: EACCES: permission denied',
  ])
})

test('a fact that cannot be determined is reported as unknown', () => {
  expect(wrong({ isClockSynced: null })).toEqual(['time of day unknown: cannot be determined here'])
})

test('interrupts, the listen queue and mount options get their commands, and a disk its capacity', () => {
  expect(hostFindings(machine).map(({ state }) => state)).toEqual(Array(4).fill('good'))
  expect(hostFindings(machine).at(-1)!.why).toMatch(/about 200 MB\/s .* or 105 MB\/s/)
  const interrupts = interruptsIn(
    'CPU0 CPU1 CPU2 CPU3\n 24: 9000000 1 2 3 PCI-MSI eth0\nLOC: 1 9000000 9000000 9000000 timer',
  )
  const mount = { point: "/it's", type: 'ext4', options: ['rw', 'discard', 'nobarrier'] }
  const findings = hostFindings({
    ...machine,
    interrupts,
    backlogMax: 128,
    directories: [{ ...disk, mount, bytesPerSecond: null }],
  })
  expect(findings.map(({ state, mend }) => `${state} ${mend}`)).toEqual([
    'slow systemctl enable --now irqbalance',
    'slow sysctl -w net.core.somaxconn=4096',
    "bad mount -o remount,barrier,nodiscard '/it'\\''s'    # and in /etc/fstab",
    'unknown undefined',
  ])
})
