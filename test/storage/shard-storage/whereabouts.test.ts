// What a start makes of the partition t-0, wherever its files are. Its home is the log directory a.
import { expect, test } from 'vitest'
import { replaceSmallFile } from '../../../src/base/lib/files.ts'
import { RelocationNotes } from '../../../src/storage/shard-storage/relocation/notes.ts'
import {
  findPartitions,
  settleRelocations,
  type WhereaboutsOptions,
} from '../../../src/storage/shard-storage/relocation/whereabouts.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const topicId = uuid(0x01010101)
const NOTE = { topic: 't', topicId, partition: 0, from: 'a', to: 'b' }

/** Each directory's id is its name. */
async function nodeWith(holders: string, note?: { isSwitched: boolean }) {
  const disk = new FakeDisk()
  for (const path of holders) await replaceSmallFile(disk, `${path}/t-0/partition.metadata`, `topic_id: ${topicId}`)
  if (note !== undefined) await (await RelocationNotes.read(disk, 'first')).replace(null, { ...NOTE, ...note })
  let home = 'a'

  async function start(offline = '') {
    const roots = [...'abc'].map((path) => ({ path, id: offline.includes(path) ? '' : path }))
    const options: WhereaboutsOptions = {
      disk,
      crc32c,
      roots,
      each: async (action) => {
        for (const [number, root] of roots.entries()) if (root.id !== '') await action(root, number)
      },
      homes: {
        topicIdOf: (topic) => (topic === 't' ? topicId : undefined),
        homeOf: () => home,
        place: async (replicas) => {
          home = replicas[0]?.directoryId ?? home
        },
      },
    }
    const notes = await RelocationNotes.read(disk, 'first')
    await settleRelocations(options, notes)
    const { displaced, warnings } = await findPartitions(options)
    const left = [...'abc'].filter((path) => disk.hasFile(`${path}/t-0/partition.metadata`)).join('')
    return { home, left, foundIn: displaced[0]?.path, warning: warnings[0], noteCount: notes.all.length }
  }

  return { disk, start }
}

test.each([
  ['a', '', undefined, undefined],
  ['b', '', 'b/t-0', undefined],
  ['ab', '', undefined, expect.stringMatching(/served from a\/t-0, and has other files in b\/t-0/)],
  ['bc', '', undefined, expect.stringMatching(/is in b\/t-0 and in c\/t-0, and nothing says which/)],
  ['b', 'a', undefined, expect.stringMatching(/has files in b\/t-0, but belongs to a log directory that is offline/)],
])(
  'without a note nothing is removed: files in "%s", with "%s" offline',
  async (holders, offline, foundIn, warning) => {
    const { start } = await nodeWith(holders)
    expect(await start(offline)).toEqual({ home: 'a', left: holders, foundIn, warning, noteCount: 0 })
  },
)

test('a note says which of two copies goes, and waits for a directory that is offline', async () => {
  expect(await (await nodeWith('ab', { isSwitched: false })).start()).toEqual({ home: 'a', left: 'a', noteCount: 0 })
  const { start } = await nodeWith('ab', { isSwitched: true })
  expect(await start('b')).toMatchObject({ home: 'b', left: 'ab', foundIn: undefined, noteCount: 1 })
  expect(await start('a')).toMatchObject({ home: 'b', left: 'ab', noteCount: 1 })
  expect(await start()).toEqual({ home: 'b', left: 'b', noteCount: 0 })
})

test('the spare copy stays if an operator has made it the only one', async () => {
  const { start } = await nodeWith('b', { isSwitched: false })
  expect(await start()).toEqual({ home: 'a', left: 'b', foundIn: 'b/t-0', noteCount: 0 })
})

test('a damaged note keeps the node from starting', async () => {
  const { disk, start } = await nodeWith('ab', { isSwitched: true })
  const text = Buffer.from(disk.bytesOf('first/millrace.relocations')).toString()
  disk.setBytes('first/millrace.relocations', Buffer.from(text.replace('"b"', '"c"')))
  await expect(start()).rejects.toThrow('only this file says which copy is right')
})
