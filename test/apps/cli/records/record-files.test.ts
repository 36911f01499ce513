// The files of `produce --file` are read whole, or refused by their size.
import { truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readFiles } from '../../../../src/apps/cli/records/record-files.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'

const root = temporaryDirectory('files')
afterAll(() => removeDirectory(root))

function fileOf(bytes: number): string {
  const path = join(root, `${bytes}`)
  writeFileSync(path, '')
  truncateSync(path, bytes)
  return path
}

test("a file may be as long as the topic's limit, and the refusal of a longer one names that", async () => {
  expect(await readFiles([fileOf(0), fileOf(10)], 'orders', 10)).toEqual([Buffer.alloc(0), Buffer.alloc(10)])
  await expect(readFiles([fileOf(10), fileOf(11)], 'orders', 10)).rejects.toThrow(
    /11: more than 10 bytes are too many for orders: .*max\.message\.bytes/,
  )
})

test('the files have a limit together', async () => {
  const paths = [fileOf(1), fileOf(256 << 20)]
  await expect(readFiles(paths, 'orders', Number.POSITIVE_INFINITY)).rejects.toThrow('the files exceed 256 MiB')
})
