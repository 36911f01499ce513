// Each log directory has threads of its own for file calls, which do what Node's do.
import { execFileSync } from 'node:child_process'
import { closeSync, constants, mkdirSync, openSync, symlinkSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { type FileCalls, nodeFiles } from '../../../src/base/lib/file-calls.ts'
import { DirectoryFiles } from '../../../src/base/native/directory-files.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'

function twoDirectories() {
  const root = temporaryDirectory('directory-files')
  const paths = [`${root}/data`, `${root}/data2`] as const
  for (const path of paths) mkdirSync(path)
  const files = new DirectoryFiles(paths, loadNative({ ...process.env, MILLRACE_NATIVE: 'on' }))
  onTestFinished(async () => {
    files.close()
    await removeDirectory(root)
  })
  return { root, paths, files }
}

/** Makes every call, and resolves to the results and the codes of the errors. */
async function historyIn(path: string, calls: FileCalls): Promise<unknown[]> {
  const codeOf = (call: Promise<unknown>) =>
    call.then(
      () => 'none',
      ({ code }) => code,
    )
  await calls.mkdir(`${path}/tópic-0`)
  const file = await calls.open(`${path}/tópic-0/a`, 'wx+', 0o600)
  const written = await calls.write(file, Buffer.from('records'), 3)
  await calls.fdatasync(file)
  await calls.ftruncate(file, 8)
  await calls.fsync(file)
  const bytes = Buffer.alloc(12, '-')
  const read = await calls.read(file, bytes.subarray(1), 3)
  const { size, mode, nlink } = await calls.fstat(file)
  await calls.close(file)
  await calls.rename(`${path}/tópic-0/a`, `${path}/tópic-0/b`)
  mkdirSync(`${path}/kept/inside`, { recursive: true })
  symlinkSync(`${path}/kept`, `${path}/tópic-0/link`)
  return [
    [written, read, bytes.toString(), size, mode, nlink],
    (await calls.readdir(`${path}/tópic-0`)).sort(),
    (await calls.stat(`${path}/tópic-0/link`)).mode & constants.S_IFMT,
    (await calls.lstat(`${path}/tópic-0/link`)).mode & constants.S_IFMT,
    (await calls.statfs(path)).blocks,
    await codeOf(calls.open(`${path}/tópic-0/b`, 'wx+', 0o600)),
    await codeOf(calls.open(`${path}/tópic-0/a`, 'r')),
    await codeOf(calls.mkdir(`${path}/tópic-0`)),
    await codeOf(calls.readdir(`${path}/tópic-0/b`)),
    await codeOf(calls.remove(`${path}/tópic-0`)),
    await codeOf(calls.remove(`${path}/tópic-0`)),
    await calls.readdir(path),
    await calls.readdir(`${path}/kept`),
  ]
}

test("the calls have the results and the errors of Node's, and a removal follows no link", async () => {
  const { paths, files } = twoDirectories()
  const history = await historyIn(paths[0], files.callsFor(paths[0]))
  expect(history).toEqual(await historyIn(paths[1], nodeFiles))
  expect(history.at(-1)).toEqual(['inside'])
})

test("a path belongs to the directory that it is in, and any other to Node's threads", () => {
  const { root, paths, files } = twoDirectories()
  expect(files.callsFor(`${paths[1]}/t-0`)).toBe(files.callsFor(paths[1]))
  expect(files.callsFor(paths[1])).not.toBe(files.callsFor(paths[0]))
  expect(files.callsFor(`${root}/data3`)).toBe(nodeFiles)
})

test("calls that hang in one directory delay none in another, and none of Node's", async () => {
  const { root, paths, files } = twoDirectories()
  const pipe = `${paths[0]}/pipe`
  execFileSync('mkfifo', [pipe])
  const slow = files.callsFor(paths[0])
  const hanging = Array.from({ length: 16 }, () => slow.open(pipe, 'r'))

  expect(await files.callsFor(paths[1]).readdir(paths[1])).toEqual([])
  expect(await nodeFiles.readdir(root)).toHaveLength(2)

  const writer = openSync(pipe, 'r+')
  for (const descriptor of await Promise.all(hanging)) await slow.close(descriptor)
  closeSync(writer)
})
