// The loads of `millrace perf` that use many connections or the Node API, against a cluster in memory and an engine.
import { readdirSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { millrace as run } from './millrace.ts'

type Package = typeof import('../../../src/index.ts')
const { Cluster } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package
const cluster = await Cluster.start({ memory: true })
const directory = temporaryDirectory('perf')
afterAll(() => Promise.all([cluster.close(), removeDirectory(directory)]))

const millrace = (line: string) => run(line, cluster.bootstrap)
const printed = async (line: string) => (await millrace(line)).slice(1).filter((each) => !each.startsWith('! '))
const jsonOf = async (line: string) => JSON.parse((await printed(`${line} --json`)).join(''))

test('many connections share one count of records', async () => {
  const line = 'perf produce shared --connections 20 --in-flight 1 --records 2001 --record-bytes 10 --batch-bytes 300'
  expect(await jsonOf(line)).toMatchObject({ records: 2001 })
  expect(await jsonOf('perf consume shared')).toMatchObject({ records: 2001 })
})

test('perf send stores what it counts, under its keys, and spares a topic in use', async () => {
  const sent = await jsonOf('perf send keyed --records 90 --keys 3 --record-bytes 7 --partitions 2')
  expect(sent).toMatchObject({ records: 90, bytes: 630, latencyOf: 'send' })
  const keys = await printed('consume keyed --until-end --format %k\\n')
  expect(Object.values(Object.groupBy(keys, (key) => key)).map((all) => all!.length)).toEqual([30, 30, 30])
  expect(await millrace('perf send keyed')).toEqual(['exit 1', expect.stringMatching(/has had records.*--force/)])
})

test('perf queue counts the jobs that its worker has run', async () => {
  expect(await jsonOf('perf queue jobs --records 50 --concurrency 4')).toMatchObject({ records: 50, latencyOf: 'job' })
  expect(await jsonOf('group describe perf-jobs')).toMatchObject([{ offsets: [{ currentOffset: 50, lag: 0 }] }])
})

test("perf queue passes a topic's earlier records, and holds none", async () => {
  await millrace('perf produce used --records 100000 --record-bytes 1')
  expect(await jsonOf('perf queue used --force --records 3')).toMatchObject({ records: 3 })
  expect((await millrace('config describe --group perf-used')).join()).toMatch(/^exit 0(?!.*hold)/)
})

test('calls that stay unacknowledged end the run as a failure', async () => {
  await millrace('topic create stuck')
  await cluster.delayNext('Produce', 20_000)
  expect((await millrace('perf send stuck --seconds 1'))[0]).toBe('exit 1')
})

test('perf table stores each update, also of one row', async () => {
  expect(await jsonOf('perf table rows --records 20 --keys 1')).toMatchObject({ records: 20, latencyOf: 'update' })
  expect(await printed('get rows key-0 --history')).toHaveLength(20)
})

test.each(['send', 'queue', 'table'])('perf %s uses an engine, and removes its data', async (load) => {
  expect(await jsonOf(`perf ${load} inside --records 10 --engine ${directory}`)).toMatchObject({ records: 10 })
  expect(readdirSync(directory)).toEqual([])
  expect(await printed('topic list')).not.toContainEqual(expect.stringContaining('inside'))
})

test("the library's refusals end the command with a line", async () => {
  const tooLong = await millrace('perf send long --record-bytes 5000000')
  expect(tooLong).toEqual([
    'exit 1',
    '! millrace: long is a new topic',
    expect.stringContaining('exceeds max.message.bytes'),
  ])
  const noFolder = await millrace(`perf send inside --engine ${directory}/absent`)
  expect(noFolder).toEqual(['exit 1', expect.stringContaining('--engine needs a folder that exists')])
})
