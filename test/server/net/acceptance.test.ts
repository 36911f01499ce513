// The limits on new connections: in total, by address, by rate and by file descriptors.
import { expect, test } from 'vitest'
import { connectionsWithin, segmentFilesWithin } from '../../../src/base/config/limits.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { parseLimit } from '../../../src/base/lib/process-limits.ts'
import { AcceptRate } from '../../../src/server/net/accept-rate.ts'
import { AddressCounts, AddressEnds } from '../../../src/server/net/address-counts.ts'
import { connectionQuota } from '../../../src/server/net/connection-quota.ts'

function counts(slots: number) {
  const memory = new SharedArrayBuffer(slots * 4)
  return { given: new AddressCounts(memory), ends: new AddressEnds(memory) }
}

test('an address counts its accepted connections, minus those that have ended', () => {
  const { given, ends } = counts(4)
  const slot = given.add('10.0.0.1')
  expect(given.add('10.0.0.1')).toBe(slot)
  given.add('10.0.0.2')
  expect([given.openOf('10.0.0.1'), given.openOf('10.0.0.2'), given.openOf('10.0.0.3')]).toEqual([2, 1, 0])
  ends.add(slot)
  ends.add(-1)
  expect([given.openOf('10.0.0.1'), given.openOf('10.0.0.2')]).toEqual([1, 1])
})

test('a slot whose connections have ended goes to another address, one with an open connection does not', () => {
  const { given, ends } = counts(2)
  const first = given.add('a')
  given.add('b')
  expect(given.add('c')).toBe(-1)
  ends.add(first)
  expect(given.add('c')).toBe(first)
  expect([given.openOf('a'), given.openOf('b'), given.openOf('c')]).toEqual([0, 1, 1])
  expect(given.add('a')).toBe(-1)
})

test('counts go on when they wrap around', () => {
  const { given, ends } = counts(1)
  const slot = given.add('a')
  const total = 2 ** 20
  for (let i = 0; i < total; i++) {
    given.add('a')
    ends.add(slot)
  }
  expect(given.openOf('a')).toBe(1)
})

test('one second’s worth is accepted at once, and then the rate applies', () => {
  const rate = new AcceptRate(100, 0)
  const rests = Array.from({ length: 100 }, () => rate.take(0))
  expect(rests.slice(0, 99).every((restMs) => restMs === 0)).toBe(true)
  expect(rests[99]).toBe(10)
  expect(rate.take(10)).toBe(10)
  expect(rate.take(1_000_000)).toBe(0)
})

test('a rate of 0 accepts one connection a second', () => {
  expect(new AcceptRate(0, 0).take(0)).toBe(1000)
})

test('the file descriptor limit is read from the system', () => {
  const limits = 'Limit                     Soft Limit           Hard Limit           Units     \n'
  expect(
    parseLimit(`${limits}Max open files            20000                20000                files`, 'open files'),
  ).toBe(20_000)
  expect(
    parseLimit(`${limits}Max open files            unlimited            unlimited            files`, 'open files'),
  ).toBe(Number.POSITIVE_INFINITY)
  expect(parseLimit('', 'open files')).toBe(Number.POSITIVE_INFINITY)
})

test('file descriptors go first to the shards, and then equally to segments and connections', () => {
  const shares = [64, 256, 1024, 4096, 20_000, Number.POSITIVE_INFINITY].map((descriptors) =>
    [1, 2].flatMap((shards) => [segmentFilesWithin(descriptors, shards), connectionsWithin(descriptors, shards)]),
  )
  expect(shares).toEqual([
    [16, 16, 16, 16],
    [32, 64, 16, 64],
    [416, 416, 192, 384],
    [1024, 2880, 960, 1920],
    [1024, 18_784, 1024, 17_696],
    [1024, Number.POSITIVE_INFINITY, 1024, Number.POSITIVE_INFINITY],
  ])
})

test('logs get their file descriptors before connections', () => {
  expect(connectionsWithin(20_000, 2)).toBeLessThan(20_000 - 2 * 1024)
  expect(connectionsWithin(256, 1)).toBe(64)
  expect(connectionsWithin(Number.POSITIVE_INFINITY, 64)).toBe(Number.POSITIVE_INFINITY)
})

test('overrides are keyed by IP address, even if they name a host', async () => {
  const load = (text: string) => loadSettings({ overrides: [`max.connections.per.ip.overrides=${text}`] }).settings
  const lookUp = async (host: string) => (host === 'localhost' ? '127.0.0.1' : '192.0.2.1')
  const quota = await connectionQuota(load('localhost:3, 10.0.0.7:0,::1:5,fd00::2:6'), 1, 20_000, lookUp)
  expect([...quota.overrides]).toEqual([
    ['127.0.0.1', 3],
    ['10.0.0.7', 0],
    ['::1', 5],
    ['fd00::2', 6],
  ])
  expect(quota.connectionsMax).toBe(connectionsWithin(20_000, 1))
  expect(() => load('nonsense')).toThrow(/max.connections.per.ip.overrides=nonsense \(-o\) is not a list of host:count/)
})
