// The package on a likeness of macOS and of Windows.
import { spawn } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { shellWord } from '../../src/base/lib/shell-word.ts'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { freePort } from '../kit/ports.ts'
import { run } from '../kit/run.ts'

const directory = temporaryDirectory('other-systems')
afterAll(() => removeDirectory(directory))

const cwd = fileURLToPath(new URL('../..', import.meta.url))
const on = (system: string) => ({
  cwd,
  env: {
    OTHER_SYSTEM: system,
    TEMP: tmpdir(),
    NODE_OPTIONS: `--import ${new URL('../kit/other-system.mjs', import.meta.url)}`,
  },
})

const noticeOn = (system: string) =>
  `millrace: on ${system} it runs in plain JavaScript: right for development and tests, but slow\n`

const PROGRAM = `
import { Broker, Cluster } from 'millrace'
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
`

test.each(['darwin', 'win32'])(
  'on %s a broker and a cluster run in memory, with one line that says how',
  async (system) => {
    const { stdout, stderr } = await run([process.execPath, '--input-type=module', '-e', PROGRAM], on(system))
    expect(stderr).toBe(noticeOn(system))
    expect(stdout.trim().split('\n')).toEqual(['alone', 'before', 'before,after'])
  },
)

const KEEPS_DATA = `
import { Engine } from 'millrace'
const engine = await Engine.open({ dir: process.argv[1] })
const { offset } = await (await engine.topic('events')).send({ value: 'a' })
console.log(offset, await Engine.open({ dir: process.argv[1] }).catch((error) => error.name))
process.kill(process.pid, 'SIGKILL')
`

test.each(['darwin', 'win32'])(
  'on %s an engine locks its directory, and keeps its records across a kill',
  async (system) => {
    const dir = temporaryDirectory('engine', directory)
    writeFileSync(`${dir}/${system === 'darwin' ? '.DS_Store' : 'desktop.ini'}`, '')
    const command = [process.execPath, '--input-type=module', '-e', KEEPS_DATA, dir]
    for (const offset of [0, 1]) {
      expect(await run(command, on(system))).toMatchObject({
        stdout: `${offset} DirectoryInUseError\n`,
        stderr: noticeOn(system),
      })
    }
  },
)

test('there the install builds nothing, and the command starts a broker on disk', async () => {
  expect(await run([process.execPath, 'scripts/build-native.mjs', '--force'], on('darwin'))).toEqual({
    code: 0,
    stdout: '',
    stderr: '',
  })
  expect(await run(millraceCommand(['build-addon']), on('darwin'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('on darwin there is no add-on to build'),
  })
  const broker = await startBroker({ directory: `${directory}/broker`, shards: null, environment: on('darwin').env })
  expect(broker.log).toContain(noticeOn('darwin'))
  await broker.stop()
})

const COUNTS_LINES = `
import { Engine } from 'millrace'
const engine = await Engine.open({ dir: process.argv[1] })
let count = 0
for await (const batch of (await engine.topic('lines')).read(1)) for (const _ of batch) count++
await engine.close()
console.log(count)
`

test.each(['darwin', 'win32'])('on %s three processes log to one directory at once, after a kill', async (system) => {
  const dir = `${directory}/pino-${system}`
  const node = (...words: string[]) => run([process.execPath, ...words, dir], on(system))
  await node('--input-type=module', '-e', KEEPS_DATA)
  const loggers = await Promise.all([1, 2, 3].map(() => node('test/apps/engine/logger.mjs')))
  expect(loggers.map(({ code }) => code)).toEqual([0, 0, 0])
  // Each logs a thousand lines, and a long one that takes twelve parts.
  expect((await node('--input-type=module', '-e', COUNTS_LINES)).stdout).toBe('3036\n')
})

const LOSES_ITS_SOCKET = `
import { readdirSync, rmSync } from 'node:fs'
import { Engine } from 'millrace'
await Engine.open({ dir: process.argv[1] })
for (const name of readdirSync(process.env.TMPDIR)) rmSync(process.env.TMPDIR + '/' + name)
console.log(await Engine.open({ dir: process.argv[1] }).catch((error) => error.name))
process.exit(0)
`

test('on macOS a directory stays locked when the temporary files are cleaned up', async () => {
  const env = { ...on('darwin').env, TMPDIR: temporaryDirectory('t', directory) }
  const command = [process.execPath, '--input-type=module', '-e', LOSES_ITS_SOCKET, `${directory}/cleaned-up`]
  expect((await run(command, { cwd, env })).stdout).toBe('DirectoryInUseError\n')
})

test.each(['C:\\kafka\\data', '.\\temp', 'C:\\temp\\', 'C:\\users', 'logs\\kafka', 'C:/one,D:\\two'])(
  'on Windows, log.dirs=%s in a settings file is refused with advice',
  async (path) => {
    const file = `${temporaryDirectory('settings', directory)}/server.properties`
    writeFileSync(file, `log.dirs=${path}\nnum.partitions=3\n`)
    const { code, stderr } = await run(millraceCommand(['start', file]), on('win32'))
    expect(code).not.toBe(0)
    expect(stderr).toContain(
      `${file}:1: has a single backslash, which begins an escape: write a path as C:/data or C:\\\\data`,
    )
  },
)

test('on Windows, the commands that `tls init` prints have the quotes of cmd', async () => {
  const dir = `${directory}/with a blank`
  const { stdout } = await run(millraceCommand(['tls', 'init', 'localhost', '--dir', dir]), on('win32'))
  expect(stdout).toContain(`--command-config "${dir}/admin.properties"`)
})

const TWO_CASES = `
import { Engine } from 'millrace'
const engine = await Engine.open({ dir: process.argv[1] })
for (const name of ['Orders', 'orders']) await (await engine.topic(name)).send({ value: name })
process.kill(process.pid, 'SIGKILL')
`

test('a directory from Linux whose topics differ only in case does not open where case is ignored', async () => {
  const command = [process.execPath, '--input-type=module', '-e', TWO_CASES, `${directory}/two-cases`]
  expect((await run(command, { cwd })).stderr).toBe('')
  expect((await run(command, on('darwin'))).stderr).toContain('the topics Orders and orders would share their files')
})

const NEVER_CLOSES = `
import { Broker } from 'millrace'
import { connect } from 'millrace/client'
const { bootstrap } = await Broker.start({ memory: true })
await (await (await connect({ bootstrap })).topic('orders')).send({ value: 'a kettle' })
process.exit(0)
`

test('on Windows, a test that does not close its broker leaves no data', async () => {
  const env = { ...on('win32').env, TEMP: temporaryDirectory('t', directory) }
  const temporary = { ...env, TMPDIR: env.TEMP }
  expect((await run([process.execPath, '--input-type=module', '-e', NEVER_CLOSES], { cwd, env: temporary })).code).toBe(
    0,
  )
  const entries = readdirSync(env.TEMP, { recursive: true, withFileTypes: true })
  expect(entries.filter((entry) => entry.isFile()).map(({ name }) => name)).toEqual([])
})

test.each(['darwin', 'win32'])('on %s `cluster try` runs in a terminal, and stops a node cleanly', async (system) => {
  const data = `${directory}/tried-${system}`
  const ports = ['--nodes', '1', '--port', `${await freePort()}`]
  const command = millraceCommand(['cluster', 'try', '--data', data, ...ports]).map(shellWord)
  const terminal = spawn('script', ['--quiet', '--command', command.join(' '), '/dev/null'], {
    env: { ...process.env, ...on(system).env },
  })
  onTestFinished(() => void terminal.kill())
  let output = ''
  terminal.stdout.on('data', (bytes) => (output += bytes))
  await expect.poll(() => output).toContain('type stop N')
  terminal.stdin.write('stop 1\n')
  await expect.poll(() => output).toContain('node 1 has exited')
  expect(readdirSync(data, { recursive: true })).toContainEqual(expect.stringMatching(/\.kafka_cleanshutdown$/))
})
