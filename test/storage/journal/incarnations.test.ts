// Which broker ran on a data directory last, by the metadata log and `millrace.incarnations`.
import { expect, test } from 'vitest'
import { Incarnations, incarnationFilesIn } from '../../../src/storage/journal/incarnations.ts'
import { storeNeededRun } from '../../../src/storage/journal/needed-run.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const OURS = ['AAAAAAAAAAAAAAAAAAAAAA', 'BBBBBBBBBBBBBBBBBBBBBA', 'CCCCCCCCCCCCCCCCCCCCCA'] as const
const KAFKAS = 'KKKKKKKKKKKKKKKKKKKKKA'

async function make(disk: FakeDisk, name: string): Promise<void> {
  await disk.open(`data/${name}`, 'write')
}
const open = (disk: FakeDisk, registered: string | null, paths = ['data']) =>
  Incarnations.open(incarnationFilesIn(disk, paths), registered)
const remember = (disk: FakeDisk, next: string, cleanEpoch: number | null) =>
  Incarnations.remember(incarnationFilesIn(disk, ['data']), next, cleanEpoch)

test('consecutive runs are not foreign, whether they were killed before or after they registered', async () => {
  const disk = new FakeDisk()
  const first = await open(disk, null)
  expect(first.isForeign).toBe(false)
  await first.begin(OURS[0])
  await make(disk, 'millrace-shard-0.journal-0')
  const second = await open(disk, OURS[0])
  expect(second.isForeign).toBe(false)
  await second.begin(OURS[1])
  // Killed before its registration was in the log.
  const third = await open(disk, OURS[0])
  expect(third.isForeign).toBe(false)
  await third.begin(OURS[2])
  expect((await open(disk, OURS[2])).isForeign).toBe(false)
})

test('another broker may follow a clean shutdown, but after a kill neither can continue', async () => {
  const disk = new FakeDisk()
  // Kafka ran before millrace's first run.
  const first = await open(disk, KAFKAS)
  expect(first.isForeign).toBe(true)
  await first.begin(OURS[0])
  await make(disk, 'millrace-shard-0.journal-0')
  // A start failed or was killed while it recovered the other broker's logs, so they are still foreign.
  for (const registered of [KAFKAS, 'LLLLLLLLLLLLLLLLLLLLLA']) {
    expect((await open(disk, registered)).isForeign).toBe(true)
  }
  await first.takenOver()
  expect((await open(disk, KAFKAS)).isForeign).toBe(false)
  await expect(open(disk, 'LLLLLLLLLLLLLLLLLLLLLA')).rejects.toThrow('after millrace had been killed')
  await first.end(7)
  expect((await open(disk, 'LLLLLLLLLLLLLLLLLLLLLA')).isForeign).toBe(true)
  expect((await open(disk, OURS[0])).isForeign).toBe(false)
})

test('journals from before the file existed are not foreign, and a malformed file counts as none', async () => {
  const disk = new FakeDisk()
  await make(disk, 'millrace-shard-0.checkpoint-0')
  expect((await open(disk, OURS[0])).isForeign).toBe(false)
  const file = await disk.open('data/millrace.incarnations', 'write')
  await file.write(new TextEncoder().encode('{}'), 0)
  expect((await open(disk, OURS[0])).isForeign).toBe(false)
})

test('a run that registered and ended before it wrote anything is not foreign', async () => {
  const disk = new FakeDisk()
  const first = await open(disk, null)
  await first.begin(OURS[0])
  await make(disk, 'millrace-shard-0.journal-0')
  await remember(disk, OURS[1], null)
  expect((await open(disk, OURS[1])).isForeign).toBe(false)
  await first.end(7)
  await remember(disk, OURS[2], 7)
  expect((await open(disk, OURS[2])).isForeign).toBe(false)
})

test.each([9, null])(
  "a run that registered and ended does not hide Kafka's, which left the clean epoch %s",
  async (epoch) => {
    const disk = new FakeDisk()
    const first = await open(disk, null)
    await first.begin(OURS[0])
    await first.end(7)
    await remember(disk, OURS[1], epoch)
    await remember(disk, OURS[2], epoch)
    expect((await open(disk, OURS[2])).isForeign).toBe(true)
  },
)

test('the first directory may be replaced by an empty one', async () => {
  const disk = new FakeDisk()
  await (await open(disk, null, ['old', 'data'])).begin(OURS[0])
  expect((await open(disk, OURS[0], ['new', 'data'])).isForeign).toBe(false)
})

test('another broker may not follow a shutdown that a directory has missed', async () => {
  const disk = new FakeDisk()
  await (await open(disk, null, ['data', 'second'])).begin(OURS[0])
  await storeNeededRun(disk, 'second', 1)
  await (await open(disk, OURS[0])).end(7)
  await expect(open(disk, KAFKAS, ['data', 'second'])).rejects.toThrow('second: another broker has run here after')
})
