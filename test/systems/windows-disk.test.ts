// The disk of Windows, on that system's likeness: changes of open files, and a crash at each of their steps.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { beforeEach, describe, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { become } from './become.ts'

await become('win32')

/** After this many changes every other one fails, as if the process had ended. */
let changesLeft = Number.POSITIVE_INFINITY
/** A virus scanner makes this many changes fail. */
let blockedCount = 0
const nextFailure = () => (changesLeft-- <= 0 ? 'ECANCELED' : blockedCount-- > 0 ? 'EBUSY' : null)
const promised = fs.promises as unknown as Record<string, (...given: unknown[]) => Promise<unknown>>
for (const name of ['mkdir', 'rename', 'rm', 'rmdir']) {
  const original = promised[name]!
  promised[name] = (...given) => {
    const code = nextFailure()
    return code === null ? original(...given) : Promise.reject({ code })
  }
}
const write = fs.write as (...given: unknown[]) => void
const failingWrite = (...given: unknown[]) => {
  const code = nextFailure()
  if (code === null) write(...given)
  else (given.at(-1) as (error: unknown) => void)({ code })
}
Object.assign(fs, { write: Object.defineProperties(failingWrite, Object.getOwnPropertyDescriptors(write)) })
syncBuiltinESMExports()
const { realDisk: disk } = await import('../../src/base/lib/real-env.ts')
const { lockDirectory } = await import('../../src/base/lib/directory-lock.ts')

let home: string
beforeEach(() => {
  const root = temporaryDirectory('windows-disk')
  home = `${root}/data`
  return () => removeDirectory(root)
})

const BEFORE = { 'meta.properties': '', 'a-0/0.log': 'old', 'a-0/0.swap': 'new', 'a-0/1.log': 'next' }

function fill(): void {
  fs.rmSync(home, { recursive: true, force: true })
  fs.mkdirSync(`${home}/a-0`, { recursive: true })
  for (const [name, text] of Object.entries(BEFORE)) fs.writeFileSync(`${home}/${name}`, text)
}

/** Returns the text of each file, and null for an empty folder. */
function contents(): Record<string, string | null> {
  const names = fs.readdirSync(home, { recursive: true, encoding: 'utf8' }).filter((name) => name !== '.lock')
  const leaves = names.filter((name) => !names.some((other) => other.startsWith(`${name}/`)))
  const textOf = (path: string) => (fs.statSync(path).isFile() ? fs.readFileSync(path, 'utf8') : null)
  return Object.fromEntries(leaves.map((name) => [name, textOf(`${home}/${name}`)]))
}

async function start(): Promise<void> {
  const unlock = await lockDirectory(home, () => undefined)
  unlock()
}

describe.each([
  {
    what: 'an open segment is replaced',
    change: () => disk.rename(`${home}/a-0/0.swap`, `${home}/a-0/0.log`),
    after: { 'meta.properties': '', 'a-0/0.log': 'new', 'a-0/1.log': 'next' },
  },
  {
    what: 'a folder with an open segment is renamed',
    change: () => disk.rename(`${home}/a-0`, `${home}/b-0`),
    after: { 'meta.properties': '', 'b-0/0.log': 'old', 'b-0/0.swap': 'new', 'b-0/1.log': 'next' },
  },
  {
    what: 'an open segment is removed',
    change: () => disk.remove(`${home}/a-0/0.log`),
    after: { 'meta.properties': '', 'a-0/0.swap': 'new', 'a-0/1.log': 'next' },
  },
])('when $what', ({ change, after }) => {
  test('a crash at any step leaves all of it or nothing, and its reader goes on', async () => {
    for (let steps = 0, isDone = false; !isDone; steps++) {
      fill()
      const reader = fs.openSync(`${home}/a-0/0.log`, 'r')
      changesLeft = steps
      isDone = await change().then(
        () => true,
        (error) => (error.code === 'ECANCELED' ? false : Promise.reject(error)),
      )
      changesLeft = Number.POSITIVE_INFINITY
      expect(fs.readFileSync(reader, 'utf8')).toBe('old')
      expect((await disk.list(home)).filter((name) => name.startsWith('.'))).toEqual([])
      fs.closeSync(reader)
      if (!isDone) await start()
      expect(isDone ? [after] : [BEFORE, after], `after ${steps} steps`).toContainEqual(contents())
      expect(isDone && steps < 2).toBe(false)
    }
  })

  test('a virus scanner only delays it', async () => {
    fill()
    blockedCount = 1
    await change()
    expect(contents()).toEqual(after)
  })
})

test('a folder is not merged into another', async () => {
  fill()
  fs.mkdirSync(`${home}/b-0`)
  fs.writeFileSync(`${home}/b-0/0.log`, 'other')
  await expect(disk.rename(`${home}/a-0`, `${home}/b-0`)).rejects.toMatchObject({ code: 'ENOTEMPTY' })
  expect(contents()).toEqual({ ...BEFORE, 'b-0/0.log': 'other' })
})

test('a small file is replaced as soon as its reader has closed it', async () => {
  fill()
  const reader = await disk.open(`${home}/meta.properties`, 'read')
  const renamed = disk.rename(`${home}/a-0/0.swap`, `${home}/meta.properties`)
  await reader.sync()
  expect(contents()).toEqual(BEFORE)
  await reader.close()
  await renamed
  expect(contents()['meta.properties']).toBe('new')
})

test('a damaged note moves nothing out of its directory', async () => {
  fill()
  fs.writeFileSync(`${home}/.millrace~renaming-1`, 'a-0\n../a-0\n')
  await expect(start()).rejects.toThrow('.millrace~renaming-1: EINVAL')
  expect(contents()).toMatchObject(BEFORE)
})
