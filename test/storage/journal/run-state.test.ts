// The record of a directory's runs: its copy, and the files of earlier releases. `verify releases` opens real ones.
import { expect, test } from 'vitest'
import { checkedJson } from '../../../src/base/lib/checked-json.ts'
import { replaceSmallFile } from '../../../src/base/lib/files.ts'
import { storeNeededRun } from '../../../src/storage/journal/needed-run.ts'
import { changeRunState, readRunState } from '../../../src/storage/journal/run-state.ts'
import { FakeDisk, untilCut } from '../../cluster/raft/fake-disk.ts'
import { seededRandom } from '../../kit/random.ts'

const FILES = ['data/millrace.last-run', 'data/millrace.incarnations']
const RECORD = { brokerEpoch: 17, bootId: 'boot', unsyncedTopics: ['fast'], idleRuns: [], lossMs: 5 }
const SUCCESSION = { incarnations: ['first'], isClean: false }
const KILLED = { runEpoch: 3, neededRun: 3, ...RECORD, ...SUCCESSION }

async function killed(): Promise<FakeDisk> {
  const disk = new FakeDisk()
  await changeRunState(disk, 'data', () => KILLED)
  await storeNeededRun(disk, 'data', 3)
  return disk
}

async function write(disk: FakeDisk, files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) await replaceSmallFile(disk, `data/millrace.${name}`, text)
}

test('no flipped bit and no lost file changes what it says', async () => {
  const disk = await killed()
  for (const path of FILES) {
    const bytes = disk.bytesOf(path)
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      disk.setBytes(path, bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7))))
      expect(await readRunState(disk, 'data'), `${path}, bit ${bit}`).toMatchObject(KILLED)
    }
    disk.drop(path)
    expect(await readRunState(disk, 'data')).toMatchObject(KILLED)
    await changeRunState(disk, 'data', () => ({}))
  }
})

test('without both files the last run is unknown, and its journals are still needed', async () => {
  const disk = await killed()
  for (const path of FILES) disk.setBytes(path, new Uint8Array(9))
  expect(await readRunState(disk, 'data')).toEqual({ runEpoch: 0, neededRun: 3 })
})

test('changes that overlap are both kept', async () => {
  const disk = await killed()
  await Promise.all([{ neededRun: 4 }, { lossMs: 6 }].map((change) => changeRunState(disk, 'data', () => change)))
  expect(await readRunState(disk, 'data')).toMatchObject({ neededRun: 4, lossMs: 6 })
})

test('the files of an earlier release become the record, wherever the power is cut', async () => {
  const stopped = { ...KILLED, bootId: '', unsyncedTopics: [] }
  for (let step = 0, isDone = false; !isDone; step++) {
    const disk = new FakeDisk()
    await write(disk, {
      run: '3\n',
      'last-run': JSON.stringify(RECORD),
      incarnations: checkedJson(SUCCESSION),
      'needed-run': checkedJson({ runEpoch: 3 }),
      'clean-stop': JSON.stringify({ version: 0, brokerEpoch: 17 }),
    })
    disk.operationsLeft = step
    isDone = await untilCut(() => changeRunState(disk, 'data', () => ({})))
    const after = disk.afterPowerCut(seededRandom(step))
    expect(await readRunState(after, 'data'), `step ${step}`).toMatchObject(stopped)
    if (isDone) expect(await after.list('data')).toHaveLength(3)
  }
})

test('a record that an earlier release has left behind is not believed', async () => {
  const disk = await killed()
  await write(disk, { run: '4\n', incarnations: checkedJson({ incarnations: ['first', 'second'], isClean: true }) })
  disk.drop('data/millrace.needed-run')
  expect(await readRunState(disk, 'data')).toMatchObject({ runEpoch: 4, neededRun: 0, isClean: true })
  disk.drop('data/millrace.incarnations')
  expect((await readRunState(disk, 'data')).incarnations).toBeUndefined()
})
