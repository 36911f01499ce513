// Plain JavaScript needs no add-on, also none of a dependency.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { run } from '../../kit/run.ts'
import { LONG } from '../../kit/tier.ts'
import { SEEN, USES_PROGRAM } from '../../verify/node-api/uses.ts'

const directory = temporaryDirectory('no-add-ons')
afterAll(() => removeDirectory(directory))

/** The flag makes `process.dlopen` throw. Unlike a preload, it reaches every thread. */
function withoutAddons(use: string, native = 'off') {
  const env = { MILLRACE_NATIVE: native, NODE_OPTIONS: '--no-addons' }
  return run([process.execPath, USES_PROGRAM, use, join(directory, `${use}-${native}`)], { env })
}

test('a broker has groups, queues, transactions, codecs and compaction where no add-on loads', async () => {
  expect(await withoutAddons('broker-on-disk')).toEqual({ code: 0, stdout: SEEN['broker-on-disk'], stderr: '' })
})

test.each(['engine-in-memory', 'pino', 'tier', 'cluster'] as const)('%s works there too', LONG, async (use) => {
  expect(await withoutAddons(use)).toEqual({ code: 0, stdout: SEEN[use], stderr: '' })
})

test("the flag holds in another thread than the main one, such as pino's", async () => {
  expect((await withoutAddons('pino', 'on')).stdout).toContain('loading addons is disabled')
})
