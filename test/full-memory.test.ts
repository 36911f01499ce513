// Brokers in another process whose /dev/shm is small, as a container's is, and full.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const withOwnMemory = (script: string) =>
  spawnSync('unshare', ['-Urm', 'sh', '-c', `mount -t tmpfs -o size=64m tmpfs /dev/shm && ${script}`], {
    encoding: 'utf8',
  })
// A container may not make namespaces.
const isPossible = withOwnMemory('true').status === 0

test.skipIf(!isPossible)(
  'a start says what mends it; a close resolves, and on disk the records are there after it',
  () => {
    const program = fileURLToPath(new URL('./full-memory-child.mjs', import.meta.url))
    const { status, stdout, stderr } = withOwnMemory(`exec ${process.execPath} ${program}`)
    expect(status, stderr).toBe(0)
    expect(JSON.parse(stdout)).toEqual({
      error: expect.stringMatching(/^\/dev\/shm has 64 MB, of which 0 MB are free, .* needs 15 MB: .*--shm-size/),
      closed: ['memory', 'disk'],
      recordsAfterwards: 3,
    })
  },
)
