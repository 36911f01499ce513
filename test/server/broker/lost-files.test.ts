// A real broker that has lost one of its own files has every record, names what it may lack, or refuses to start.
import { cpSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { isOnlyMemory } from '../../../src/base/lib/memory-files.ts'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { killNodes } from '../../kit/node-process.ts'
import { run } from '../../kit/run.ts'
import { append, createTopic, readWhole, recordBatch } from '../../verify/lib/records.ts'

let base: string
let directory: string

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), 'millrace-lost-files-'))
  directory = join(base, 'data')
})

afterEach(async () => {
  await killNodes()
  await rm(base, { recursive: true })
})

/** Starts the broker, appends one record, and ends it. Resolves to the log end offset before that record. */
async function runOnce(end: 'stop' | 'kill'): Promise<number> {
  const isNew = readdirSync(base).length === 0
  const broker = await startBroker({ directory })
  const client = await Client.connect(broker.port)
  if (isNew) await createTopic(client, 'events', 1)
  const found = await readWhole(client, 'events', 0, () => () => undefined)
  await append(client, 'events', [[0, recordBatch(['x'])]])
  await broker[end]()
  return found.end
}

function remove(pattern: RegExp): void {
  for (const name of readdirSync(directory)) if (pattern.test(name)) rmSync(join(directory, name))
}

/** It flips a bit of the last byte, unless `position` names another. */
function flipBit(name: string, position?: number): void {
  const bytes = readFileSync(join(directory, name))
  bytes[position ?? bytes.length - 1]! ^= 1
  writeFileSync(join(directory, name), bytes)
}

async function checkLog(): Promise<string> {
  return (await run(millraceCommand(['log', 'check', directory]))).stdout
}

/** A link to itself fails `stat` and `open`, even for root. */
function makeUnreadable(pattern: RegExp): void {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => pattern.test(name))
  for (const path of names.map((name) => join(directory, name))) {
    rmSync(path)
    symlinkSync(path, path)
  }
}

test.for([
  ['originals', 'kill', /^meta\.properties|manifest|checkpoint-[01]$|^__.*(\.log|state|metadata)$|last-run|format/],
  ['copies', 'kill', /identity|checkpoint-[23]$|\.copy$|incarnations|log-dirs/],
  ['markers', 'stop', /^(millrace\.|\.kafka|.*-offset-checkpoint)/],
] as const)(
  'it starts and has every record when the %s cannot be opened, and replaces them',
  async ([, end, files]) => {
    await runOnce(end)
    makeUnreadable(files)
    expect([await runOnce('kill'), await runOnce('stop')]).toEqual([1, 2])
    const left = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((each) =>
      each.isSymbolicLink(),
    )
    expect(left.map(({ name }) => name)).toEqual([])
  },
)

test('it names the error, and replaces nothing, if neither a file nor its copy can be opened', async () => {
  await runOnce('kill')
  makeUnreadable(/checkpoint-\d$/)
  await expect(runOnce('stop')).rejects.toThrow(/checkpoint-\d: ELOOP/)
})

test('a journal that a copy has made sparse gets its blocks again, and loses nothing', async () => {
  await runOnce('kill')
  const journal = join(directory, 'millrace-shard-0.journal-0')
  const isSparse = () => statSync(journal).blocks * 512 < statSync(journal).size
  await run(['fallocate', '--dig-holes', journal])
  expect(isSparse()).toBe(true)
  expect(await runOnce('stop')).toBe(1)
  expect(isSparse()).toBe(isOnlyMemory(directory))
})

test('a damaged manifest is named by the check and by the start', async () => {
  await runOnce('kill')
  flipBit('millrace-shard-0.manifest')
  expect(await checkLog()).toMatch(/millrace-shard-0.manifest.*cannot tell whether the journal is complete/)
  const broker = await startBroker({ directory })
  await broker.stop()
  expect(broker.log).toContain('manifest is torn or damaged')
})

test('a bad last batch of the metadata log is named by the check and by the start', async () => {
  await runOnce('stop')
  flipBit('__cluster_metadata-0/00000000000000000000.log')
  expect(await checkLog()).toMatch(/__cluster_metadata.*damaged.*The next start mends that from its copy/)
  const broker = await startBroker({ directory })
  await broker.stop()
  expect(broker.log).toMatch(/__cluster_metadata-0.*is made anew/)
  expect(await runOnce('stop')).toBe(1)
})

test('a damaged topic id does not make a stray of a partition with records', async () => {
  await runOnce('stop')
  flipBit('events-0/partition.metadata', 'version: 0\ntopic_id: '.length)
  expect(await checkLog()).toMatch(/events-0\/partition.metadata: damaged: it names no intact topic id/)

  // The second batch begins a new segment, whose directory is prepared first.
  const broker = await startBroker({ directory, settings: { 'log.segment.bytes': 1 << 20 } })
  const client = await Client.connect(broker.port)
  for (let i = 0; i < 2; i++) await append(client, 'events', [[0, recordBatch(['x'.repeat(700_000)])]])
  await broker.stop()
  expect(readdirSync(directory).filter((name) => name.endsWith('-stray'))).toEqual([])
  expect(await checkLog()).not.toContain('partition.metadata')
  expect(await runOnce('stop')).toBe(3)
})

test('without the count of its runs, it keeps the records of later runs', async () => {
  for (let run = 0; run < 3; run++) await runOnce('stop')
  remove(/^millrace\.(last-run|incarnations)$/)
  await runOnce('stop')
  expect(await runOnce('stop')).toBe(4)
})

test('it needs its journals after a kill, but not after a clean shutdown', async () => {
  await runOnce('stop')
  remove(/^millrace-shard-/)
  expect(await runOnce('kill')).toBe(1)
  remove(/journal-|manifest/)
  expect(await checkLog()).toMatch(/events-0: damaged: it may lack records/)
  remove(/^millrace-shard-/)
  await expect(runOnce('stop')).rejects.toThrow('millrace-shard-* of the last run are missing')
})

test('with a damaged record of the needed run, it has every record', async () => {
  await runOnce('kill')
  for (const name of ['last-run', 'incarnations', 'needed-run'])
    writeFileSync(join(directory, `millrace.${name}`), Buffer.alloc(2))
  expect(await runOnce('stop')).toBe(1)
})

test('after its journal was made much smaller, it starts with the memory that it asks for', async () => {
  const first = await startBroker({ directory, settings: { 'millrace.journal.bytes': 2 ** 28 } })
  const client = await Client.connect(first.port)
  await createTopic(client, 'events', 1)
  await append(client, 'events', [[0, recordBatch(['x'])]])
  await first.kill()

  const small = {
    'millrace.arena.bytes': 2 ** 25,
    'socket.request.max.bytes': 2 ** 23,
    'millrace.journal.bytes': 2 ** 24,
  }
  await expect(startBroker({ directory, settings: small })).rejects.toThrow(`millrace.arena.bytes=${2 ** 28}`)
  await (await startBroker({ directory, settings: { ...small, 'millrace.arena.bytes': 2 ** 28 } })).stop()
  const last = await Client.connect((await startBroker({ directory, settings: small })).port)
  expect((await readWhole(last, 'events', 0, () => () => undefined)).end).toBe(1)
})

test('with an older metadata log, a partition that was written once becomes one whole stray', async () => {
  const metadata = join(directory, '__cluster_metadata-0')
  const replaceMetadata = (copy: string) => {
    rmSync(metadata, { recursive: true })
    cpSync(join(base, copy), metadata, { recursive: true })
  }
  await runOnce('stop')
  cpSync(metadata, join(base, 'older'), { recursive: true })

  const broker = await startBroker({ directory, settings: { 'millrace.write.once.bytes': 50_000 } })
  const client = await Client.connect(broker.port)
  await createTopic(client, 'later', 1)
  for (let i = 0; i < 30; i++) await append(client, 'later', [[0, recordBatch(['x'.repeat(100_000)])]])
  await broker.kill()
  cpSync(metadata, join(base, 'newer'), { recursive: true })

  replaceMetadata('older')
  await (await startBroker({ directory })).stop()
  expect(readdirSync(directory).filter((name) => name.endsWith('-stray'))).toHaveLength(1)
  replaceMetadata('newer')
  const restored = await Client.connect((await startBroker({ directory })).port)
  expect((await readWhole(restored, 'later', 0, () => () => undefined)).end).toBe(30)
})
