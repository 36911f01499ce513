// Groups that Apache Kafka has left in the log, of kinds that millrace does not coordinate.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { Bench, bytes, SETTINGS } from './harness.ts'

const SHARE_GROUP_KEY = 11
const LONG_MS = 10 * SETTINGS.offsetsRetentionMs

/** Logs the record that makes the group `g`, with epoch 1, or its tombstone. */
function logGroup(bench: Bench, exists = true): void {
  bench.log.push({ key: bytes(0, SHARE_GROUP_KEY, 0, 1, 0x67), value: exists ? bytes(0, 0, 0, 0, 0, 1, 0) : null })
  bench.restart()
}

test('a share group is neither expired nor deleted', () => {
  const bench = new Bench()
  bench.commit({ 0: 5 })
  logGroup(bench)
  const logged = bench.log.length
  bench.pass(LONG_MS)
  expect(bench.request(42, 2, { groupsNames: ['g'] }).results[0].errorCode).toBe(ErrorCode.NonEmptyGroup)
  expect([bench.committed(0), bench.log.length]).toEqual([5, logged])

  logGroup(bench, false)
  bench.pass(LONG_MS)
  expect([bench.committed(0), bench.memory.heldBytes]).toEqual([-1, 0])
})

test('classic consumers cannot take the id of a share group', () => {
  const bench = new Bench()
  logGroup(bench)
  expect(bench.response(bench.join()).errorCode).toBe(ErrorCode.InconsistentGroupProtocol)
})
