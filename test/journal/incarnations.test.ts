// Which broker ran on a data directory last, by the metadata log and `millrace.incarnations`.
import { expect, test } from 'vitest'
import { Incarnations } from '../../src/journal/incarnations.ts'
import { FakeDisk } from '../raft/fake-disk.ts'

const OURS = ['AAAAAAAAAAAAAAAAAAAAAA', 'BBBBBBBBBBBBBBBBBBBBBA', 'CCCCCCCCCCCCCCCCCCCCCA'] as const
const KAFKAS = 'KKKKKKKKKKKKKKKKKKKKKA'

async function make(disk: FakeDisk, name: string): Promise<void> {
  await disk.open(`data/${name}`, 'write')
}
const open = (disk: FakeDisk, registered: string | null) => Incarnations.open(disk, 'data', registered)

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
  await first.end()
  expect((await open(disk, 'LLLLLLLLLLLLLLLLLLLLLA')).isForeign).toBe(true)
  expect((await open(disk, OURS[0])).isForeign).toBe(false)
})

test('journals from before the file existed are not foreign, and a malformed file is an error', async () => {
  const disk = new FakeDisk()
  await make(disk, 'millrace-shard-0.checkpoint-0')
  expect((await open(disk, OURS[0])).isForeign).toBe(false)
  const file = await disk.open('data/millrace.incarnations', 'write')
  await file.write(new TextEncoder().encode('{}'), 0)
  await expect(open(disk, OURS[0])).rejects.toThrow('has no list of incarnations')
})

test('a run that registered and ended before it wrote anything is not foreign', async () => {
  const disk = new FakeDisk()
  const first = await open(disk, null)
  await first.begin(OURS[0])
  await make(disk, 'millrace-shard-0.journal-0')
  await Incarnations.remember(disk, 'data', OURS[1])
  expect((await open(disk, OURS[1])).isForeign).toBe(false)
  await first.end()
  await Incarnations.remember(disk, 'data', OURS[2])
  expect((await open(disk, OURS[2])).isForeign).toBe(false)
})
