// With metadata.log.dir, the metadata log is separate from the partitions, and every command finds it there.

import { cp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { batchOf } from '../kit/batches.ts'
import { createTopic, produce, readAll } from '../kit/client.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { freePort } from '../kit/ports.ts'
import { soleController } from '../kit/settings.ts'
import { TestBroker } from '../kit/test-broker.ts'

const LOG = '__cluster_metadata-0'
let root: string
let data: string
let apart: string

beforeEach(async () => {
  root = temporaryDirectory('metadata-directory')
  data = join(root, 'data')
  apart = join(root, 'metadata')
})
afterEach(() => rm(root, { recursive: true }))

type Options = Record<string, string | number>

/** Leaves a stopped node with one record. */
async function stoppedWithRecord(options: Options): Promise<TestBroker> {
  const broker = await TestBroker.start(options, 'here')
  onTestFinished(() => broker.destroy())
  const client = await broker.connect()
  await createTopic(client, 'kept', 1)
  await produce(client, 'kept', 0, batchOf(['a record']))
  await broker.stop()
  return broker
}

async function expectRecord(broker: TestBroker, options: Options): Promise<void> {
  await broker.start(options)
  expect(await readAll(await broker.connect(), 'kept', 0)).toEqual(['a record'])
  await broker.stop()
}

test('a single node keeps its metadata there, and does not start without it', async () => {
  const options = { 'log.dirs': data, 'metadata.log.dir': apart }
  const broker = await stoppedWithRecord(options)
  expect((await readdir(apart)).filter((name) => name !== '.lock').sort()).toEqual([
    LOG,
    'meta.properties',
    'millrace.format',
    'millrace.identity',
  ])
  const before = await readdir(data)
  expect(before).not.toContain(LOG)

  await expect(broker.start({ 'log.dirs': data })).rejects.toThrow('Is metadata.log.dir not set')
  await expect(broker.start({ 'log.dirs': data, ...(await soleController()) })).rejects.toThrow(
    'Is metadata.log.dir not set',
  )
  await rename(apart, `${apart}-unmounted`)
  await expect(broker.start(options)).rejects.toThrow('is its disk missing')
  await rename(`${apart}-unmounted`, apart)
  await expect(broker.start({ ...options, 'log.dirs': `${data}-empty` })).rejects.toThrow('Is its disk missing')
  expect(await readdir(data)).toEqual(before)

  expect((await millrace(`log check ${data}`)).join()).toMatch(/^exit 1.*--metadata/)
  expect((await millrace(`log check ${data} --metadata ${apart}`)).join()).toMatch(/^exit 0.*kept-0: whole/)
  await expectRecord(broker, options)
})

test('the log of a version that ignored the setting stays in use, and two logs are rejected', async () => {
  const broker = await stoppedWithRecord({ 'log.dirs': data })
  const options = { 'log.dirs': data, 'metadata.log.dir': apart }
  await expectRecord(broker, options)
  await cp(join(data, LOG), join(apart, LOG), { recursive: true })
  await expect(broker.start(options)).rejects.toThrow('there are two metadata logs')
})

test('a node of a cluster is formatted, started and rescued with it, and no empty cluster takes its partitions', async () => {
  const controller = `127.0.0.1:${await freePort()}`
  const without = {
    'log.dirs': data,
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': `${controller},127.0.0.1:${await freePort()}`,
  }
  const options = { ...without, 'metadata.log.dir': apart }
  const file = join(root, 'server.properties')
  const write = (settings: Options) =>
    writeFile(
      file,
      Object.entries(settings).map((entry) => `${entry.join('=')}\n`),
    )
  await write(options)
  const format = `format -t 5L6g3nShT-eMCtK--X86sw -c ${file} --standalone`
  expect(await millrace(format)).toEqual([
    'exit 0',
    `formatted ${apart}: directory <id>`,
    `formatted ${data}: directory <id>`,
  ])
  const broker = await stoppedWithRecord(options)
  expect((await millrace(`cluster rescue ${file}`)).join()).toMatch(/^exit 0/)
  await expectRecord(broker, options)

  const other = { ...options, 'metadata.log.dir': `${apart}-new` }
  await write(other)
  expect((await millrace(`${format} --ignore-formatted`))[0]).toBe('exit 0')
  await expect(broker.start(other)).rejects.toThrow('has run before')
  await expectRecord(broker, options)
})
