// The package on a likeness of macOS and of Windows.
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { millraceCommand } from '../kit/broker-process.ts'
import { run } from '../kit/run.ts'

const cwd = fileURLToPath(new URL('../..', import.meta.url))
const on = (system: string) => ({
  cwd,
  env: {
    OTHER_SYSTEM: system,
    TEMP: tmpdir(),
    NODE_OPTIONS: `--import ${new URL('../kit/other-system.mjs', import.meta.url)}`,
  },
})

const PROGRAM = `
import { Broker, Cluster, Engine } from 'millrace'
import { Client, fetchRecords, produceRecords } from 'millrace/client'
async function write(port, value) {
  const client = await Client.connect({ host: '127.0.0.1', port })
  await produceRecords(client, 'orders', 0, [{ value }])
  console.log((await fetchRecords(client, 'orders', 0, 0)).map((record) => Buffer.from(record.value)).join())
  client.close()
}
const broker = await Broker.start({ memory: true, topics: ['orders'] })
await write(broker.port, 'alone')
await broker.close()
const cluster = await Cluster.start({ memory: true, topics: ['orders'], settings: { 'millrace.log.level': 'fatal' } })
const leaderPort = async () => Number(cluster.brokers[(await cluster.leaderOf('orders')) - 1].split(':')[1])
await write(await leaderPort(), 'before')
await cluster.kill(await cluster.leaderOf('orders'))
await write(await leaderPort(), 'after')
await cluster.close()
for (const opening of [Broker.start(), Engine.open({ dir: 'never' })].map((each) => each.catch((error) => error.message))) console.log((await opening).split('.')[0])
`

test.each(['darwin', 'win32'])(
  'on %s a broker and a cluster run in memory, with one line that says how',
  async (system) => {
    const { stdout, stderr } = await run([process.execPath, '--input-type=module', '-e', PROGRAM], on(system))
    expect(stderr).toBe(
      `millrace: on ${system} the broker runs in plain JavaScript, in a temporary directory: right for tests, but slow\n`,
    )
    expect(stdout.trim().split('\n')).toEqual([
      'alone',
      'before',
      'before,after',
      'A broker on disk needs Linux',
      'The engine needs Linux',
    ])
  },
)

test('there the install builds nothing, and the command starts no broker', async () => {
  expect(await run([process.execPath, 'scripts/build-native.mjs', '--force'], on('darwin'))).toEqual({
    code: 0,
    stdout: '',
    stderr: '',
  })
  expect(await run(millraceCommand(['start']), on('darwin'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('A broker on disk needs Linux'),
  })
})
