// Share groups in the command, the console and the metrics.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { GroupResponse, GroupRow, Page } from '../../../src/apps/console/responses.ts'
import { send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { retry } from '../../kit/until.ts'
import { millrace } from './millrace.ts'
import { following } from './records/running.ts'

type Package = typeof import('../../../src/index.ts')
const { Cluster }: Package = await import(new URL('../../../dist/esm/index.js', import.meta.url).href)

let broker: TestBroker
let bootstrap: string
const run = (line: string, ...input: string[]) => millrace(line, bootstrap, { input })
const words = (lines: readonly string[]) => lines.map((line) => line.replace(/ +/g, ' '))
const rowsOf = async (group: string) => words(await run(`group describe ${group}`)).slice(2)
const get = async <Body>(path: string): Promise<Body> =>
  JSON.parse((await send(broker.httpPort, `/console/api/${path}`, { headers: broker.consoleHeaders })).text)

beforeAll(async () => {
  broker = await TestBroker.start({
    'millrace.shards': 2,
    'offsets.topic.num.partitions': 2,
    'share.coordinator.state.topic.num.partitions': 2,
    'millrace.http.listener': '127.0.0.1:0',
  })
  bootstrap = `127.0.0.1:${broker.port}`
  await run('topic create jobs')
  await run('produce jobs', 'a\nb\nc\nd\n')
})

afterAll(() => broker.destroy())

test('a group has configs before it exists', async () => {
  const set = await run('config set --group workers share.auto.offset.reset=earliest')
  expect(set).toEqual(['exit 0', 'workers: set share.auto.offset.reset=earliest'])
  expect(words(await run('config describe --group workers'))).toEqual([
    'exit 0',
    'NAME VALUE SOURCE',
    'share.auto.offset.reset earliest group',
  ])
  expect((await run('config set --group workers share.delivery.count.limit=99'))[0]).toBe('exit 1')
})

test('consume takes exactly its count, and a released record comes again', async () => {
  expect(await run('consume jobs --share workers --count 1')).toEqual(['exit 0', 'a'])
  expect(await run('consume jobs --share workers --count 1 --release')).toEqual(['exit 0', 'b'])
  expect(await run('consume jobs --share workers --count 1 --reject')).toEqual(['exit 0', 'b'])
  await retry(async () => expect(await rowsOf('workers')).toEqual(['workers jobs 0 2 2 0 unknown 1 1']))
  expect(words(await run('group list'))).toContain('workers Empty share share')
  expect((await run('group history workers')).join()).toContain('join')
})

test('the console and the metrics show its lag', async () => {
  expect((await get<Page<GroupRow>>('groups?topic=jobs')).rows).toMatchObject([
    { group: 'workers', type: 'share', lag: 2 },
  ])
  const records = { inFlight: 0, waiting: null, redeliveries: 1, deadLetters: 1 }
  expect(await get<GroupResponse>('group?group=workers')).toMatchObject({
    isShareGroup: true,
    lag: 2,
    committed: 2,
    written: 4,
    offsets: [{ currentOffset: 2, lag: 2, records }],
  })
  expect([await broker.metrics('millrace_group_lag'), await broker.metrics('millrace_share_start_offset')]).toEqual([
    [2],
    [2],
  ])
})

test('a member follows two topics, and blocks changes of the offsets until it leaves', async () => {
  await run('topic create mails --partitions 3')
  const member = following('consume jobs mails --share workers', bootstrap)
  await member.sees('d')
  await run('produce mails', 'e\n')
  await member.sees('e')
  for (const line of [
    'reset-offsets workers --topic jobs --to-earliest',
    'delete-offsets workers --topic jobs',
    'delete workers',
  ])
    expect(await run(`group ${line}`)).toEqual(['exit 1', expect.stringMatching(/members/)])
  expect(words(await run('group describe workers --members'))[2]).toMatch(/^workers Stable .* mails:0,1,2/)
  expect(await member.interrupt()).toEqual(['exit 0', 'c', 'd', 'e'])
})

test('offsets are reset and deleted, and so is the group', async () => {
  expect(words(await run('group reset-offsets workers --topic jobs --shift-by -1')).at(-1)).toBe('jobs 0 4 3')
  expect(await run('consume jobs --share workers --until-end')).toEqual(['exit 0', 'd'])
  expect(await run('group delete-offsets workers --topic mails:0')).toEqual([
    'exit 1',
    expect.stringMatching(/whole topic/),
  ])
  expect((await run('group delete-offsets workers --topic mails --dry-run'))[0]).toBe('exit 0')
  expect(await rowsOf('workers')).toHaveLength(4)
  expect(await run('group delete-offsets workers --topic mails')).toHaveLength(4)
  expect(await rowsOf('workers')).toHaveLength(1)
  expect(await run('group delete workers')).toEqual(['exit 0', 'deleted workers'])
  await retry(async () => expect(await broker.metrics('millrace_group_lag')).toEqual([]))
})

test('a reset creates a share group, but does not turn another group into one', async () => {
  expect((await run('group reset-offsets late --share --topic jobs --to-offset 2'))[0]).toBe('exit 0')
  expect(await run('consume jobs --share late --until-end')).toEqual(['exit 0', 'c', 'd'])
  await run('group reset-offsets readers --topic jobs --to-earliest')
  for (const line of ['group reset-offsets readers --share --topic jobs --to-latest', 'consume jobs --share readers'])
    expect(await run(line)).toEqual(['exit 1', expect.stringMatching(/not a share group/)])
})

test('a member goes on when a node with leaders and coordinators is killed', async () => {
  const cluster = await Cluster.start({ nodes: 3, memory: true, topics: [{ name: 'tasks', partitions: 3 }] })
  onTestFinished(() => cluster.close())
  const all = cluster.brokers.join()
  const produceEach = (value: string) =>
    Promise.all([0, 1, 2].map((at) => millrace(`produce tasks --partition ${at}`, all, { input: [`${value}${at}\n`] })))
  const settled = (offset: number) =>
    retry(async () => {
      const rows = words(await millrace('group describe crew', all)).slice(2)
      expect(rows.map((row) => row.split(' ').slice(3, 6).join())).toEqual(Array(3).fill(`${offset},0,0`))
    })
  await millrace('config set --group crew share.auto.offset.reset=earliest', all)
  await produceEach('before')
  const member = following('consume tasks --share crew', all)
  await settled(1)
  await cluster.kill(await cluster.coordinatorOf('crew'))
  await produceEach('after')
  await settled(2)
  const [exit, ...lines] = (await member.interrupt()).filter((line) => !line.startsWith('! '))
  expect([exit, ...lines.sort()]).toEqual(['exit 0', 'after0', 'after1', 'after2', 'before0', 'before1', 'before2'])
})

test.each([
  ['jobs:0 --share workers', /the group assigns them/],
  ['jobs --share workers --from 3', /with --share, --from takes/],
  ['jobs --reject', /need --share/],
  ['jobs --share workers --group readers', /cannot be used with/],
])('consume %s is refused', async (line, message) => {
  expect(await run(`consume ${line}`)).toEqual(['exit 1', expect.stringMatching(message)])
})
