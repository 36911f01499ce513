// A log directory that is empty at a start is formatted only if it cannot be an unmounted disk.
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { missingMountOf } from '../../../src/base/lib/mounts.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { metadataDirectory } from '../../../src/cluster/raft/store/metadata-log.ts'
import { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'
import { formatNode } from '../../../src/server/broker/directories/formatting.ts'

let base: string
let clusterId: string
const at = (name: string) => join(base, name)

/** Resolves to what became of each directory: `new`, `kept`, or why it is offline. */
async function start(names: readonly string[], isAlone = true): Promise<string[]> {
  const directories = await DataDirectories.open(realEnv(), names.map(at), 1, loadNative(), isAlone)
  await directories.claim()
  directories.unlock()
  clusterId = directories.metadata.clusterId
  await mkdir(metadataDirectory(directories.firstPath), { recursive: true })
  return directories.all.map(({ isNew, failure }) => failure?.message ?? (isNew ? 'new' : 'kept'))
}

async function unmount(name: string): Promise<void> {
  await rename(at(name), at(`${name}-disk`))
  await mkdir(at(name))
}

const OFFLINE = expect.stringMatching(/has no meta.properties.*mount it.*millrace format --ignore-formatted/)

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), 'millrace-known-'))
  expect(await start(['a', 'b'])).toEqual(['new', 'new'])
})
afterEach(() => rm(base, { recursive: true }))

test.each([true, false])(
  'a disk that is not mounted stays offline and untouched until it is (alone: %s)',
  async (isAlone) => {
    await unmount('b')
    expect(await start(['a', 'b'], isAlone)).toEqual(['kept', OFFLINE])
    expect(await start(['a', 'b'], isAlone)).toEqual(['kept', OFFLINE])
    expect(await readdir(at('b'))).toEqual([])
    await rename(at('b-disk'), at('b'))
    expect(await start(['a', 'b'], isAlone)).toEqual(['kept', 'kept'])
  },
)

test('a replaced disk is online after the command that the error names', async () => {
  await unmount('b')
  expect((await start(['a', 'b']))[1]).toContain(`--ignore-formatted --cluster-id ${clusterId}`)
  await formatNode({ overrides: [`log.dirs=${at('a')},${at('b')}`] }, { clusterId, ignoreFormatted: true })
  expect(await start(['a', 'b'])).toEqual(['kept', 'kept'])
  expect(await start(['a', 'b', 'c'])).toEqual(['kept', 'kept', 'new'])
})

test('a directory is added only while all others are there, or were taken out of the settings', async () => {
  expect(await start(['a', 'b', 'c'])).toEqual(['kept', 'kept', 'new'])
  expect(await start(['a', 'b', 'd'])).toEqual(['kept', 'kept', OFFLINE])
  await start(['a', 'b'])
  expect(await start(['a', 'b', 'd'])).toEqual(['kept', 'kept', 'new'])
})

test('data of an earlier release does not record its directories, so none counts as new', async () => {
  await rm(at('a/millrace.log-dirs'))
  await unmount('b')
  expect(await start(['a', 'b'])).toEqual(['kept', OFFLINE])
  expect(await start(['a', 'b'])).toEqual(['kept', OFFLINE])
})

test('without its first disk a node does not start, and writes nothing', async () => {
  await unmount('a')
  await expect(start(['a', 'b'])).rejects.toThrow('If its disk is not mounted, mount it')
  expect(await readdir(at('a'))).toEqual([])
})

test('a filesystem of fstab is missing for the paths on it until it is mounted', () => {
  const root = '/dev/vda / ext4 rw 0 0\n'
  const data = '/dev/vdb /no/such\\040disk xfs nofail 0 0\n'
  const fstab = `# /dev/vdc /no ext4\n${root}/swap none swap sw 0 0\n${data}`
  expect(missingMountOf('/no/such disk/kafka', fstab, root)).toBe('/no/such disk')
  expect(missingMountOf('/no/such disk', fstab, root)).toBe('/no/such disk')
  expect(missingMountOf('/no/such disk/kafka', fstab, root + data)).toBeNull()
  expect(missingMountOf('/no/such disks', fstab, root)).toBeNull()
  expect(missingMountOf('/no/such disk', fstab, '')).toBeNull()
})
