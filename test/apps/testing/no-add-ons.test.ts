// Plain JavaScript needs no add-on, also none of a dependency.
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics, valuesIn, withClient } from '../../kit/admin.ts'
import { startBroker } from '../../kit/broker-process.ts'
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

test("the command's broker compacts too, with the cleaner's bundle on its own thread", async () => {
  const broker = await startBroker({
    directory: join(directory, 'command'),
    environment: { MILLRACE_NATIVE: 'off' },
    settings: { 'log.cleaner.backoff.ms': 50 },
  })
  onTestFinished(async () => void (await broker.kill()))
  await withClient(broker, async (client) => {
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0.01 }
    await createTopics(client, [{ name: 'latest', partitions: 1, configs }])
    const send = (value: string) => produceRecords(client, 'latest', 0, [{ key: 'key', value }])
    await send('stale')
    // A segment is cleaned only when a later one has begun.
    await expect.poll(() => send('fresh').then(() => valuesIn(client, 'latest', 0))).not.toContain('stale')
  })
})

test.each(['engine-in-memory', 'pino', 'tier', 'cluster'] as const)('%s works there too', LONG, async (use) => {
  expect(await withoutAddons(use)).toEqual({ code: 0, stdout: SEEN[use], stderr: '' })
})

test("the flag holds in another thread than the main one, such as pino's", async () => {
  expect((await withoutAddons('pino', 'on')).stdout).toContain('loading addons is disabled')
})
