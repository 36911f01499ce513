import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { pageCacheId } from '../../../src/base/lib/page-cache-id.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'

test('an unknown boot stays unknown, and a file system without a device has the boot id', () => {
  expect([pageCacheId('', '/'), pageCacheId('boot', '/proc')]).toEqual(['', 'boot'])
})

test.skipIf(process.getuid?.() !== 0)(
  'it changes with a new mount, and not with a bind mount, as a container has one',
  () => {
    const base = temporaryDirectory('page-cache')
    onTestFinished(() => removeDirectory(base))
    const [image, path, bound] = ['image', 'mounted', 'bound'].map((name) => join(base, name)) as [
      string,
      string,
      string,
    ]
    for (const each of [path, bound]) mkdirSync(each)
    execFileSync('mkfs.ext4', ['-q', image, '8M'])
    const whileMounted = <Result>(options: string, from: string, to: string, look: () => Result): Result => {
      execFileSync('mount', ['-o', options, from, to])
      try {
        return look()
      } finally {
        execFileSync('umount', [to])
      }
    }
    const [first, ofBindMount] = whileMounted('loop', image, path, () => [
      pageCacheId('boot', path),
      whileMounted('bind', path, bound, () => pageCacheId('boot', bound)),
    ])
    expect(ofBindMount).toBe(first)
    expect(whileMounted('loop', image, path, () => pageCacheId('boot', path))).not.toBe(first)
  },
)
