// Consecutive runs on the same directories: what each reports to the controllers about the previous one.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import type { Log } from '../../../src/base/observe/log.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { BrokerRun } from '../../../src/server/broker/directories/broker-run.ts'
import { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'
import { lastRunOf } from '../../../src/server/broker/registration.ts'
import { changeRunState } from '../../../src/storage/journal/run-state.ts'
import type { LastRun } from '../../../src/storage/shard-storage/recovery/last-run.ts'
import { brokerRecord, configRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'

const log = { info: () => undefined, warn: () => undefined } as unknown as Log
const durability = (topic: string, value: string) => configRecord(topic, 'millrace.durability', value)

let base: string
let paths: string[]
let image: MetadataImage
/** The value that the latest run found. */
let lastRun: LastRun
let latest: BrokerRun
/** The error of the wall clock. */
let aheadMs = 0

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), 'millrace-run-'))
  paths = [join(base, 'first'), join(base, 'second')]
  image = new MetadataImage()
  aheadMs = 0
  // The nodes of a cluster need formatted directories.
  const directories = await DataDirectories.open(realEnv(), paths, 1, loadNative())
  directories.unlock()
})
afterEach(() => rm(base, { recursive: true }))

/** Returns what the run reports about the previous one. `logsLeft` is null for a run that is killed. */
async function run(brokerEpoch: number, logsLeft: number | null, ...meanwhile: MetadataRecord[]) {
  const directories = await DataDirectories.open(realEnv(), paths, 1, loadNative(), false)
  const clock = { ...realEnv().clock, wallMs: () => Date.now() + aheadMs }
  const one = new BrokerRun({ ...realEnv(), clock }, { 'node.id': 1, given: {} }, directories, log)
  latest = one
  const apply = (...records: MetadataRecord[]) => {
    image.apply({ offset: image.offset + records.length, epoch: 1, records })
    one.onMetadata(image, records)
  }
  await one.announce()
  apply(brokerRecord(1, { brokerEpoch, incarnationId: one.incarnationId }))
  await one.begin(image)
  await one.recovered(image)
  if (meanwhile.length > 0) apply(...meanwhile)
  // No background write is in flight after this.
  await one.begin(image)
  if (logsLeft !== null) await one.end([{ shardIndex: 0, ends: [], logsLeft }], brokerEpoch)
  directories.unlock()
  lastRun = one.last
  const { previousBrokerEpoch, incompleteBrokerEpoch, unprovenTopics } = lastRunOf(lastRun)
  return unprovenTopics.length > 0 ? [incompleteBrokerEpoch, ...unprovenTopics] : previousBrokerEpoch
}

/** Simulates a reboot since the last run. */
async function startMachineAgain(): Promise<void> {
  for (const path of paths) await changeRunState(realEnv().disk, path, () => ({ bootId: 'another' }))
}

test('a clean shutdown lost nothing, even if journals have records that no segment has', async () => {
  expect(await run(10, 0)).toBe(-1)
  expect(await run(20, 3)).toBe(10)
  expect(await run(30, 0)).toBe(20)
})

test('a run that was killed lost nothing', async () => {
  await run(10, null, topicRecord('fast', 1), durability('fast', 'os'))
  expect(await run(20, null)).toBe(10)
  expect(await run(30, null)).toBe(20)
})

test('a power cut may have lost records of topics that are not durable, and of no others', async () => {
  await run(10, null, topicRecord('safe', 1), topicRecord('__consumer_offsets', 2))
  await startMachineAgain()
  expect(await run(20, null, topicRecord('fast', 3), durability('fast', 'os'))).toBe(10)
  await startMachineAgain()
  expect(await run(30, null)).toEqual([20, uuid(3)])
})

test('a run that ended before it opened a log lost nothing', async () => {
  await run(10, null)
  const directories = await DataDirectories.open(realEnv(), paths, 1, loadNative(), false)
  const idle = new BrokerRun(realEnv(), { 'node.id': 1, given: {} }, directories, log)
  await idle.announce()
  directories.unlock()
  expect(await run(20, null)).toBe(10)
  expect(lastRun.idleRuns).toEqual([idle.incarnationId])
  await run(30, 0)
  expect(lastRun.idleRuns).toEqual([])
})

test('the time of the last loss is kept, however many runs follow the power cut', async () => {
  await run(10, null, topicRecord('fast', 1), durability('fast', 'os'))
  expect(lastRun.lossMs).toBe(-1)
  await startMachineAgain()
  const cutMs = Date.now()
  await run(20, null)
  const { lossMs } = lastRun
  expect(lossMs).toBeGreaterThanOrEqual(cutMs)
  await run(30, 0)
  await run(40, null)
  await run(50, null)
  expect(lastRun.lossMs).toBe(lossMs)
})

test.each([8, -8])('a clock that is %i hours off at the boot after a power cut is not trusted later', async (hours) => {
  await run(10, null, topicRecord('fast', 1), durability('fast', 'os'))
  await startMachineAgain()
  aheadMs = hours * 3_600_000
  await run(20, 0)
  aheadMs = 0
  expect(Math.abs(Date.now() - latest.lossMs)).toBeLessThan(600_000)
  await run(30, 0)
  expect(lastRun.lossMs).toBeLessThanOrEqual(Date.now())
})

test('a topic that becomes durable counts as unsynced until the next start', async () => {
  await run(10, null, topicRecord('moving', 1), durability('moving', 'os'))
  await run(20, null, durability('moving', 'durable'))
  await startMachineAgain()
  expect(await run(30, null)).toEqual([20, uuid(1)])
  await startMachineAgain()
  expect(await run(40, null)).toBe(30)
})

test('the loss of a run is unknown if one of the directories has missed that run', async () => {
  await run(10, null)
  for (const name of ['millrace.last-run', 'millrace.incarnations']) await rm(join(paths[1]!, name))
  expect(await run(20, 0)).toBe(-1)
})
