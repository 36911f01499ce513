// The kit's likenesses of Windows and macOS have those systems' rules for files.
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { run } from '../kit/run.ts'
import { ON_WINDOWS } from './file-rules.ts'

async function outcomesOn(system: string): Promise<unknown> {
  const directory = temporaryDirectory('likeness')
  onTestFinished(() => removeDirectory(directory))
  const preload = new URL('../kit/other-system.mjs', import.meta.url).href
  const program = fileURLToPath(new URL('file-rules.mjs', import.meta.url))
  const command = [process.execPath, '--import', preload, program, directory]
  return JSON.parse((await run(command, { env: { OTHER_SYSTEM: system } })).stdout)
}

test('that of Windows guards open files, and refuses some names', async () => {
  expect(await outcomesOn('win32')).toEqual(ON_WINDOWS)
})

test('that of macOS ignores case, and bounds a path', async () => {
  expect(await outcomesOn('darwin')).toMatchObject({
    'replace an open file': 'works',
    'find a name in another case': true,
    'make a name in another case': 'EEXIST',
    'make a path of 1,200 characters': 'ENAMETOOLONG',
  })
})
