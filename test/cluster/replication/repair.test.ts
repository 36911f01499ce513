// The disk corrupts one replica's records, and the other replica repairs them. The test is the controller of both
// brokers.
import { existsSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { fetch, produce } from '../../kit/client.ts'
import { until } from '../../kit/until.ts'
import { configRecord } from '../metadata/records.ts'
import { TwoShards } from './two-shards.ts'

const SEGMENT = '00000000000000000000'
let one: TwoShards
let two: TwoShards
beforeAll(async () => {
  const often = 'millrace.scrub.interval.ms=200'
  ;[one, two] = await Promise.all([TwoShards.start(often), TwoShards.startAs(2, often)])
  await one.join(two)
})
afterAll(() => Promise.all([one.close(), two.close()]))

/** Its first segment is intact and sealed on both brokers. */
async function written() {
  const { topic, near, change } = await one.partition({}, 'os')
  const configs: [string, string][] = [
    ['segment.bytes', '100000'],
    ['flush.messages', '1'],
  ]
  await one.apply(...configs.map(([name, value]) => configRecord(topic, name, value)))
  const values = Array.from({ length: 9 }, (_, i) => `${i}`.repeat(15_000))
  for (const value of values) {
    expect((await produce(near, topic, 0, batchOf([value]))).errorCode).toBe(ErrorCode.None)
  }
  const pathsOf = (node: TwoShards) => join(node.directory, `${topic}-0`, SEGMENT)
  const ofLeader = pathsOf(one)
  const ofFollower = pathsOf(two)
  await until(() => [ofLeader, ofFollower].every((path) => existsSync(`${path}.checksums`)))
  return { topic, near, change, values, ofLeader: `${ofLeader}.log`, ofFollower: `${ofFollower}.log` }
}

/**
 * Corrupts the file as a disk does, keeping its modification time. With `isNoted` the time changes, which invalidates
 * the checksums.
 */
function damage(path: string, from: number, to: number, isNoted: boolean): Buffer {
  const whole = readFileSync(path)
  const changed = Buffer.from(whole)
  changed.fill(0x55, from, to)
  const seconds = (Math.floor(statSync(path).mtimeMs) + 0.5) / 1000
  writeFileSync(path, changed)
  if (!isNoted) utimesSync(path, seconds, seconds)
  return whole
}

test.each([
  ['the leader, in the middle of a batch', 'ofLeader', 20_000, 20_100, false],
  ['the leader, in many batches', 'ofLeader', 0, 70_000, false],
  ['the leader, without checksums', 'ofLeader', 20_000, 20_100, true],
  ['a follower', 'ofFollower', 50_000, 50_001, false],
] as const)('%s gets the damaged bytes back', async (_, which, from, to, isNoted) => {
  const { topic, near, values, ...paths } = await written()
  const path = paths[which]
  const whole = damage(path, from, to, isNoted)
  await until(() => readFileSync(path).equals(whole))
  // The leader serves the segment again when the bytes are fsynced, too.
  await until(async () => (await fetch(near, topic, 0, 0)).errorCode === ErrorCode.None)
  const { bytes } = await fetch(near, topic, 0, 0)
  expect(recordsIn(bytes)[0]!.value).toBe(values[0])
})
