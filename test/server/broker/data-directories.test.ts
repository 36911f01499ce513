import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { checkedJson } from '../../../src/base/lib/checked-json.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { DataDirectories, partitionsByDirectory } from '../../../src/server/broker/directories/data-directories.ts'
import { partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { imageOf } from '../api/harness.ts'

test('the data of another broker is taken over with all directories, or not at all', async () => {
  const base = await mkdtemp(join(tmpdir(), 'millrace-directories-'))
  const another = 'AAAAAAAAAAAAAAAAAAAAEQ'
  const current = 'AAAAAAAAAAAAAAAAAAAAEg'
  const first = join(base, 'first')
  const second = join(base, 'second')
  try {
    // A file in place of the directory cannot be opened, like a directory on a missing disk.
    await writeFile(second, '')
    const without = await DataDirectories.open(realEnv(), [first, second], 1, loadNative())
    expect(without.all.map(({ failure }) => failure === null)).toEqual([true, false])
    await expect(without.beginRun(another, current)).rejects.toThrow(`needs ${second} too`)
    without.unlock()
    await rm(second)
    await mkdir(second)
    const whole = await DataDirectories.open(realEnv(), [first, second], 1, loadNative())
    expect(await whole.beginRun(another, current)).toEqual([])
    whole.unlock()
  } finally {
    await rm(base, { recursive: true })
  }
})

test('a directory records its format, and one of a later format is refused unchanged', async () => {
  const path = await mkdtemp(join(tmpdir(), 'millrace-directories-'))
  const open = () => DataDirectories.open(realEnv(), [path], 1, loadNative())
  const file = join(path, 'millrace.format')
  try {
    const directories = await open()
    await directories.claim()
    directories.unlock()
    const written = await readFile(file, 'utf8')
    expect(JSON.parse(written).format).toBe(5)
    const later = checkedJson({ format: 6 })
    await writeFile(file, later)
    const names = await readdir(path)
    await expect(open()).rejects.toThrow(`${path} has format 6, and this release knows formats up to 5`)
    expect([await readdir(path), await readFile(file, 'utf8')]).toEqual([names, later])

    // A flipped bit is no later format.
    await writeFile(file, written.replace('5', '7'))
    const mended = await open()
    await mended.claim()
    mended.unlock()
    expect(await readFile(file, 'utf8')).toBe(written)
  } finally {
    await rm(path, { recursive: true })
  }
})

test('a partition is listed in the directory that the metadata names, with or without a log', () => {
  const first = uuid(1)
  const second = uuid(2)
  const gone = uuid(3)
  const { topics } = imageOf(
    topicRecord('spread', 9),
    ...[first, second, gone].map((directory, partitionId) =>
      partitionRecord(9, partitionId, { directories: [directory] }),
    ),
    // This node has the second replica of one partition, and no replica of another.
    partitionRecord(9, 3, { replicas: [2, 1], directories: [second, first] }),
    partitionRecord(9, 4, { replicas: [2], directories: [second] }),
  )
  const sizes = [
    { topic: 'spread', partition: 1, bytes: 100 },
    { topic: 'deleted', partition: 0, bytes: 100 },
  ]
  expect(
    partitionsByDirectory(topics, { metadata: { nodeId: 1 }, ids: [first, second], isAlone: true }, sizes),
  ).toEqual([
    [
      { topic: 'spread', partition: 0, bytes: 0 },
      { topic: 'spread', partition: 3, bytes: 0 },
    ],
    [{ topic: 'spread', partition: 1, bytes: 100 }],
  ])
})
