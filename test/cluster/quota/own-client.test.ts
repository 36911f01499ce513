// millrace's own client and command under quotas, with windows of one second. The controller is another node than the
// broker.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { fetchRecords, produceRecords } from '../../../src/client/records.ts'
import { Connections } from '../../../src/client/routing/connections.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { Cluster } from '../../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'

const directory = temporaryDirectory('quotas')
const cluster = new Cluster(directory, {
  ids: [1, 2],
  rolesOf: (id) => (id === 1 ? 'broker' : 'controller'),
  settings: { ...QUICK_SETTINGS, 'quota.window.num': 2, 'controller.quota.window.num': 1 },
})

async function run(line: string): Promise<string[]> {
  const [exit, ...lines] = await millrace(line, cluster.addressOf(1))
  expect(exit, lines.join()).toBe('exit 0')
  return lines
}

beforeAll(async () => {
  await cluster.startAll()
  await run('topic create events --partitions 1 --replication-factor 1')
  await millrace('produce events', cluster.addressOf(1), { input: [`${'x'.repeat(12_000)}\n`] })
})

afterAll(async () => {
  await cluster.close()
  await removeDirectory(directory)
})

test('a fetch that the quota leaves empty is repeated', async () => {
  await run('quota set --default-user consumer_byte_rate=10000')
  for (const _ of [1, 2])
    expect(await cluster.withClient(1, (client) => fetchRecords(client, 'events', 0, 0))).toHaveLength(1)
})

test('a request waits behind a pause that is longer than the timeouts of its connection and its pool', async () => {
  await run('quota set --default-user producer_byte_rate=10000')
  const connections = new Connections({ timeoutMs: 1500 })
  onTestFinished(() => connections.close())
  const address = { host: cluster.hostOf(1), port: cluster.portOf(1) }
  const write = (value: string) =>
    connections.call(address, (client) => produceRecords(client, 'events', 0, [{ value }]), 1500)
  expect(await Promise.all([write('x'.repeat(30_000)), write('y')])).toEqual([1, 2])
})

test('a dry run uses no mutation quota, and topics are created, grown and deleted at its rate', async () => {
  const file = join(directory, 'topics.yaml')
  const apply = (partitions: number, flag: string) => {
    writeFileSync(file, `topics: {a: &same {partitions: ${partitions}, replication-factor: 1}, b: *same}`)
    return run(`apply ${file} ${flag}`)
  }
  await run('quota set --default-user controller_mutation_rate=10')
  await apply(5000, '--dry-run')
  await apply(12, '--yes')
  await apply(13, '--yes')
  expect(await run('topic delete events a')).toHaveLength(2)
  expect(await run('topic list')).toEqual([expect.anything(), expect.stringMatching(/^b +13/)])
})
