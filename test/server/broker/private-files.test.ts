// No other user of the host can read a file that has records or SCRAM keys, whatever the umask is.

import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { batchOf } from '../../kit/batches.ts'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { Client, createTopic, produce } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { runToEnd } from '../../kit/run.ts'
import { setScramPassword } from '../../kit/security.ts'
import { CLUSTER_ID, soleController } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'

const USER = 'a-user-with-keys'
const WITHOUT_UMASK = ['sh', '-c', 'umask 0 && exec "$@"', 'sh']

test('the format step, the log, its copies and its snapshots are private, and so become those of an earlier release', async () => {
  const base = temporaryDirectory('private-files')
  onTestFinished(() => removeDirectory(base))
  const directory = join(base, 'a')
  const settings = {
    ...(await soleController()),
    'log.dirs': `${directory},${join(base, 'b')}`,
  }
  const withKeys = () =>
    (readdirSync(base, { recursive: true }) as string[])
      .filter((name) => /checkpoint(\.copy)?$|__cluster_metadata-0\/.*\.log/.test(name))
      .filter((name) => readFileSync(join(base, name)).includes(USER))
  const readable = () => withKeys().filter((name) => (statSync(join(base, name)).mode & 0o077) !== 0)

  const format = [
    'format',
    '-t',
    CLUSTER_ID,
    '-c',
    '/dev/null',
    '--add-scram',
    `SCRAM-SHA-256=[name=${USER},password=p]`,
  ]
  await runToEnd(millraceCommand(format, settings, { tracer: WITHOUT_UMASK }))
  expect([withKeys(), readable()]).toEqual([expect.arrayContaining(['b/bootstrap.checkpoint']), []])

  let broker = await startBroker({ directory, shards: 2, settings, tracer: WITHOUT_UMASK })
  onTestFinished(() => broker.kill())
  await setScramPassword(await Client.connect(broker.port), USER, 'another')
  await broker.stop()
  expect(withKeys().join()).toMatch(/\.log\.copy/)
  expect(readable()).toEqual([])

  // A snapshot may replace the log that has the keys, so it gets a run of its own.
  const withSnapshots = { ...settings, 'metadata.log.max.record.bytes.between.snapshots': 1 }
  broker = await startBroker({ directory, shards: 2, settings: withSnapshots, tracer: WITHOUT_UMASK })
  await setScramPassword(await Client.connect(broker.port), USER, 'a third')
  await until(() =>
    readdirSync(join(directory, '__cluster_metadata-0')).some((name) => /[1-9]-.*checkpoint$/.test(name)),
  )
  await broker.stop()
  expect(withKeys().join()).toMatch(/[1-9]\d*-\d+\.checkpoint/)
  expect(readable()).toEqual([])

  for (const name of withKeys()) chmodSync(join(base, name), 0o644)
  chmodSync(join(directory, '__cluster_metadata-0'), 0o755)
  broker = await startBroker({ directory, shards: 2, settings })
  await broker.stop()
  expect([readable(), statSync(join(directory, '__cluster_metadata-0')).mode & 0o777]).toEqual([[], 0o700])
})

test('all that a broker creates is private, and a start restricts what an earlier release has created', async () => {
  const base = temporaryDirectory('private-records')
  onTestFinished(() => removeDirectory(base))
  const directory = join(base, 'new/data')
  const tier = join(base, 'tier')
  mkdirSync(tier)
  mkdirSync(join(base, 'logs'))
  const settings = {
    'log.dirs': directory,
    'millrace.tier.url': `file://${tier}`,
    'millrace.tier.roll.ms': 1000,
    'remote.log.manager.task.interval.ms': 100,
  }
  const start = () => startBroker({ directory: join(base, 'logs/node'), settings, tracer: WITHOUT_UMASK })
  const below = (path: string) => (readdirSync(path, { recursive: true }) as string[]).map((name) => join(path, name))
  const isShared = (path: string) => (statSync(path).mode & 0o077) !== 0

  let broker = await start()
  onTestFinished(() => broker.kill())
  const client = await Client.connect(broker.port)
  await createTopic(client, 'cards', 1, { 'remote.storage.enable': 'true' })
  await produce(client, 'cards', 0, batchOf([{ value: 'a card', timestampMs: Date.now() }]))
  await until(() => below(tier).some((path) => path.endsWith('.index')))
  await broker.stop()
  expect([join(base, 'new'), ...below(join(base, 'new')), ...below(tier)].filter(isShared)).toEqual([])

  writeFileSync(join(directory, 'notes.txt'), "the operator's own")
  for (const path of [directory, ...below(directory)]) chmodSync(path, 0o755)
  broker = await start()
  await broker.stop()
  expect(readdirSync(directory).filter((name) => isShared(join(directory, name)))).toEqual(['.lock', 'notes.txt'])
  expect(isShared(directory)).toBe(true)

  rmSync(join(directory, 'notes.txt'))
  broker = await start()
  await broker.stop()
  expect(isShared(directory)).toBe(false)
})
