// `millrace log` on the files of a stopped and of a killed broker: first intact, then corrupted.
import { createHash } from 'node:crypto'
import { appendFile, cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Codec } from '../../../src/base/model/codec.ts'
import { batchOf } from '../../kit/batches.ts'
import { type Client, createTopic, deleteRecords, produce } from '../../kit/client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { millrace } from './millrace.ts'

const SMALL_SEGMENTS = { 'segment.bytes': 1 << 20 }
const FIRST = '00000000000000000000'
let broker: TestBroker
let scratch: string
/** Copies of the data directory: after a kill, and after a clean stop. */
let killed: string
let stopped: string

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'millrace-log-'))
  broker = await TestBroker.start({ 'millrace.shards': 2 })
  let client = await broker.connect()
  await createTopic(client, 'orders', 2, SMALL_SEGMENTS)
  await createTopic(client, 'trails', 1, { ...SMALL_SEGMENTS, 'millrace.durability': 'os' })
  await createTopic(client, 'idle', 1)
  for (const topic of ['orders', 'trails']) await fill(client, topic, 0, 60)
  await deleteRecords(client, 'orders', [[0, 30]])
  // From here on there is a checkpoint with rows.
  await broker.restart({ 'millrace.shards': 2 })
  client = await broker.connect()
  for (const topic of ['orders', 'trails']) await fill(client, topic, 60, 60)
  await broker.crash()
  killed = await copy(broker.directory, 'killed')
  await broker.start({ 'millrace.shards': 2 })
  await broker.stop()
  stopped = await copy(broker.directory, 'stopped')
})
afterAll(async () => {
  await broker.destroy()
  await rm(scratch, { recursive: true, force: true })
})

async function fill(client: Client, topic: string, from: number, count: number): Promise<void> {
  for (let i = from; i < from + count; i++) {
    const record = { value: `${i}:${'v'.repeat(20_000)}`, timestampMs: 1_000_000 + i }
    const batch = batchOf([record], { producerId: 7, producerEpoch: 0, baseSequence: i })
    expect((await produce(client, topic, 0, batch)).errorCode).toBe(0)
  }
}

async function copy(directory: string, name: string): Promise<string> {
  const target = join(scratch, name)
  await cp(directory, target, { recursive: true })
  return target
}

/** Resolves to the path and hash of every file. */
async function hashes(directory: string): Promise<string[]> {
  const names = await readdir(directory, { recursive: true, withFileTypes: true })
  const files = names.filter((each) => each.isFile()).map((each) => join(each.parentPath, each.name))
  const hash = async (path: string) =>
    createHash('sha1')
      .update(await readFile(path))
      .digest('hex')
  return Promise.all(files.sort().map(async (path) => `${path} ${await hash(path)}`))
}

async function flip(path: string, position: number): Promise<void> {
  const bytes = await readFile(path)
  bytes[position]! ^= 1
  await writeFile(path, bytes)
}

const verdicts = (lines: string[]) => lines.map((line) => line.replace(/^([\w-]+: \w+): .*/, '$1'))

describe('check', () => {
  test.each(['killed', 'stopped'])('a %s node has lost nothing, and nothing is changed', async (name) => {
    const directory = join(scratch, name)
    const before = await hashes(directory)
    const lines = await millrace(`log check ${directory}`)
    expect(await hashes(directory)).toEqual(before)
    expect(lines[0], lines.join('\n')).toBe('exit 0')
    expect(lines.at(-1)).toMatch(/^\d+ (whole|torn)/)
    expect(lines.join('\n')).toMatch(/^orders-0: \w+: /m)
    const journal = lines.find((line) => line.startsWith('journal: whole'))
    expect(Number(/whole: (\d+)/.exec(journal!)?.[1]) > 0).toBe(name === 'killed')
  })

  test('an intact log is reported with its start and end offsets', async () => {
    const lines = await millrace(`log check ${stopped}`)
    expect(lines).toContainEqual(
      expect.stringMatching(/^orders-0: whole: offsets 30 to 120, \d+ bytes in \d+ segments$/),
    )
    expect(lines).toContainEqual(expect.stringMatching(/^trails-0: whole: offsets 0 to 120, /))
    expect(lines).toContainEqual('idle-0: whole: offsets 0 to 0, 0 bytes in 1 segment')
  })

  // These bytes are in a batch's offset, leader epoch, CRC and records. The CRC protects only the last two.
  test.each([7, 15, 17, 5000])('byte %i of a sealed segment is flipped: damaged', async (position) => {
    const directory = await copy(stopped, `flipped-${position}`)
    await flip(join(directory, 'trails-0', `${FIRST}.log`), position)
    const lines = await millrace(`log check ${directory}`)
    expect(lines[0]).toBe('exit 1')
    expect(lines).toContainEqual(
      expect.stringMatching(new RegExp(`^trails-0: damaged: ${FIRST}.log: corrupt at byte \\d+ of`)),
    )
    expect(verdicts(lines)).toContain('orders-0: whole')
  })

  test('wrong indexes and missing segments are damage; a directory without a topic is a stray', async () => {
    const directory = await copy(stopped, 'several')
    await flip(join(directory, 'trails-0', `${FIRST}.index`), 15)
    await mkdir(join(directory, 'old-3'))
    await writeFile(join(directory, 'old-3', 'partition.metadata'), 'version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAw')
    const segments = (await readdir(join(directory, 'orders-0'))).filter((name) => name.endsWith('.log'))
    await rm(join(directory, 'orders-0', segments[1]!))
    const lines = await millrace(`log check ${directory}`)
    expect(lines[0]).toBe('exit 1')
    expect(lines).toContainEqual(expect.stringMatching(/^trails-0: damaged: .*the offset index points to byte \d+/))
    expect(lines).toContainEqual(expect.stringMatching(/^orders-0: damaged: \d+\.log: the file is missing/))
    expect(lines).toContainEqual(expect.stringMatching(/^old-3: stray: /))
  })

  test('a checkpoint that is corrupt in both of its files is reported', async () => {
    const directory = await copy(killed, 'checkpoint')
    for (const number of [1, 3]) await flip(join(directory, `millrace-shard-0.checkpoint-${number}`), 50)
    const lines = await millrace(`log check ${directory}`)
    expect(lines[0]).toBe('exit 1')
    expect(lines).toContainEqual(
      expect.stringMatching(/^journal: damaged: .* has a journal of run 2, whose checkpoints cannot all be read$/),
    )
  })

  test('a journal that is corrupt before its end is reported', async () => {
    const directory = await copy(killed, 'journal')
    for (const shard of [0, 1]) {
      const path = join(directory, `millrace-shard-${shard}.journal-0`)
      // The byte is in the first entry, because a journal write may have only one.
      await flip(path, 70)
    }
    const lines = await millrace(`log check ${directory} --json`)
    expect(lines[0]).toBe('exit 1')
    const journal = lines
      .slice(1)
      .map((line) => JSON.parse(line))
      .find(({ log }) => log === 'journal')
    expect(journal.verdict).toBe('damaged')
    expect(journal.detail).toMatch(
      /journal-0: its first write is not intact; the next start recovers only its intact records/,
    )
  })

  test('each of several directories is checked for its partitions, with the metadata from the first', async () => {
    const [first, second] = ['first', 'second'].map((name) => join(scratch, name))
    const several = await TestBroker.start({
      'log.dirs': `${first},${second}`,
      'millrace.shards': 2,
      'millrace.journal.bytes': 4 << 20,
      'message.max.bytes': 400_000,
    })
    await createTopic(await several.connect(), 'spread', 4)
    await several.stop()
    expect(await millrace(`log check ${second}`)).toEqual([
      'exit 1',
      expect.stringMatching(/second has no metadata log: .* --first/),
    ])
    const partitions = async (line: string) => {
      const lines = await millrace(`log check ${line}`)
      expect(lines[0]).toBe('exit 0')
      return verdicts(lines).filter((verdict) => verdict.startsWith('spread'))
    }
    const ofFirst = await partitions(first!)
    const ofSecond = await partitions(`${second} --first ${first}`)
    expect([ofFirst.length, ofSecond.length]).toEqual([2, 2])
    expect([...ofFirst, ...ofSecond].sort()).toEqual([0, 1, 2, 3].map((partition) => `spread-${partition}: whole`))
    await several.destroy()
  })

  test('a batch whose CRC is right and whose records cannot be read is damage', async () => {
    const trusting = await TestBroker.start({ 'millrace.shards': 1, 'millrace.records.check': 'header' })
    const client = await trusting.connect()
    await createTopic(client, 'believed', 1)
    expect((await produce(client, 'believed', 0, batchOf([{ value: 'fine' }]))).errorCode).toBe(0)
    const noise = Buffer.from(batchOf([{ value: 'no gzip' }], { attributes: Codec.Gzip }))
    expect((await produce(client, 'believed', 0, noise)).errorCode).toBe(0)
    await trusting.stop()
    const lines = await millrace(`log check ${trusting.directory}`)
    expect(lines[0]).toBe('exit 1')
    expect(lines).toContainEqual(
      expect.stringMatching(/^believed-0: damaged: .* the batch at offset 1: unreadable records: gzip: /),
    )
    await trusting.destroy()
  })

  test('bytes behind the end of a cleanly stopped log are announced, and a start sets them aside', async () => {
    const node = await TestBroker.start({ 'millrace.shards': 1 })
    onTestFinished(() => node.destroy())
    const client = await node.connect()
    await createTopic(client, 'grown', 1)
    await produce(client, 'grown', 0, batchOf([{ value: 'known' }]))
    await node.stop()
    const first = join(node.directory, 'grown-0', `${FIRST}.log`)
    const knownBytes = (await readFile(first)).length
    const behind = batchOf([{ value: 'behind the end' }])
    const later = batchOf([{ value: 'in a later segment' }])
    await appendFile(first, behind)
    await writeFile(join(node.directory, 'grown-0', '00000000000000000002.log'), later)

    expect(await millrace(`log check ${node.directory}`)).toContainEqual(
      `grown-0: torn: 00000000000000000002.log: the next start truncates ${later.length} bytes from byte 0 on; ` +
        `${FIRST}.log: the next start truncates ${behind.length} bytes from byte ${knownBytes} on`,
    )

    await node.start({ 'millrace.shards': 1 })
    await node.stop()
    const kept = await hashes(node.directory)
    for (const batch of [behind, later]) expect(kept.join()).toContain(createHash('sha1').update(batch).digest('hex'))
    expect(await millrace(`log check ${node.directory}`)).toContainEqual(expect.stringMatching(/^grown-0: whole: /))
  })

  test('a directory without meta.properties, and one that is in use, are rejected', async () => {
    expect(await millrace(`log check ${scratch}`)).toEqual([
      'exit 1',
      expect.stringMatching(/^! millrace: .* is not a log directory/),
    ])
    await broker.start({ 'millrace.shards': 1 })
    expect((await millrace(`log check ${broker.directory}`))[1]).toMatch(/in use by another process/)
    await broker.stop()
  })
})

describe('dump', () => {
  const rowsOf = async (line: string) =>
    (await millrace(`log dump ${line} --json`)).slice(1).map((each) => JSON.parse(each))

  test('batches are dumped, and their records with --records', async () => {
    const path = join(stopped, 'trails-0', `${FIRST}.log`)
    const [file, first, second] = await rowsOf(path)
    expect(file).toEqual({ file: path })
    expect(first).toMatchObject({
      position: 0,
      baseOffset: 0,
      lastOffset: 0,
      records: 1,
      producerId: 7,
      isIntact: true,
    })
    expect(second.position).toBe(first.bytes)
    const [, , record] = await rowsOf(`${path} --records`)
    expect(record).toMatchObject({ offset: 0, timestamp: 1_000_000, key: null, value: expect.stringMatching(/^0:v+$/) })
    expect((await millrace(`log dump ${path}`))[2]).toMatch(/^position: 0 baseOffset: 0 lastOffset: 0 /)
  })

  test('a directory is dumped with its segments, indexes and text files', async () => {
    const rows = await rowsOf(join(stopped, 'trails-0'))
    const files = rows.flatMap(({ file }) => (file === undefined ? [] : [file.slice(file.lastIndexOf('/') + 1)]))
    expect(files).toEqual((await readdir(join(stopped, 'trails-0'))).sort())
    expect(rows).toContainEqual({ offset: expect.any(Number), position: expect.any(Number) })
    expect(rows).toContainEqual({ timestamp: expect.any(Number), offset: expect.any(Number) })
    expect(rows).toContainEqual({ text: 'version: 0' })
  })

  test('journals, checkpoints and the metadata log are dumped', async () => {
    const names = (await readdir(killed)).filter((name) => /^millrace-shard-\d\.(journal|checkpoint)/.test(name))
    const rows = await rowsOf(`${names.map((name) => join(killed, name)).join(' ')} --records`)
    expect(rows).toContainEqual(expect.objectContaining({ kind: 'append', baseOffset: 60, records: 1, isIntact: true }))
    expect(rows).toContainEqual(expect.objectContaining({ offset: 60, value: expect.stringMatching(/^60:v+$/) }))
    expect(rows).toContainEqual(expect.objectContaining({ part: 'base', generation: expect.any(Number) }))
    expect(rows).toContainEqual(expect.objectContaining({ drainedOffset: 60, logStartOffset: 30 }))
    const metadata = await rowsOf(`${join(killed, '__cluster_metadata-0')} --records`)
    const records = metadata.flatMap(({ record }) => record ?? [])
    expect(records).toContainEqual(expect.objectContaining({ type: 'TopicRecord', name: 'orders' }))
    expect(metadata).toContainEqual(expect.objectContaining({ control: 'LeaderChange' }))
  })

  test('a corrupt file is reported with exit code 1, and a huge length allocates nothing', async () => {
    const path = join(scratch, `${FIRST}.log`)
    const bytes = await readFile(join(stopped, 'trails-0', `${FIRST}.log`))
    const second = bytes.readInt32BE(8) + 12
    bytes.writeInt32BE(0x7fffff00, second + 8)
    await writeFile(path, bytes)
    expect(await millrace(`log dump ${path}`)).toEqual([
      'exit 1',
      expect.stringContaining('file'),
      expect.stringContaining('baseOffset: 0'),
      `! millrace: ${path}: ${bytes.length - second} bytes from byte ${second} on are not a complete batch`,
    ])
    await writeFile(join(scratch, `${FIRST}.snapshot`), bytes)
    expect((await millrace(`log dump ${join(scratch, `${FIRST}.snapshot`)}`))[0]).toBe('exit 1')
    expect((await millrace(`log dump ${join(scratch, 'nothing.log')}`))[1]).toMatch(/^! millrace: ENOENT/)
    expect((await millrace(`log dump ${join(stopped, 'nothing')}`))[0]).toBe('exit 1')
  })
})
