import { expect, test } from 'vitest'
import { type DirectoryFacts, type Facts, findingsOf } from '../../../src/cli/doctor/findings.ts'

const disk: DirectoryFacts = {
  path: '/data',
  fileSystem: 'ext4',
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
