// Tests what a host program may do with the engine: import or require it, exit without closing it, run it in a worker
// thread, or open two. The programs run from dist, in processes of their own, as those that depend on the package do.
import { type ExecFileException, execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'

type Package = typeof import('../../../src/index.ts')
const { Broker, DirectoryInUseError, Engine } = (await import(
  new URL('../../../dist/esm/index.js', import.meta.url).href
)) as Package

const root = fileURLToPath(new URL('../../..', import.meta.url))
const settings = { 'millrace.journal.bytes': 12 << 20 }
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'millrace-host-'))
})

afterEach(() => rmSync(directory, { recursive: true }))

/** Runs a program whose first argument is the directory. `import 'millrace'` is this package. */
function run(program: string, type: 'module' | 'commonjs' = 'module', flags: string[] = []) {
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const words = [...flags, `--input-type=${type}`, '--eval', program, '--', directory]
    execFile(
      process.execPath,
      words,
      { cwd: root, timeout: 120_000 },
      (error: ExecFileException | null, stdout, stderr) => {
        resolve({ code: error === null ? 0 : (error.code ?? error.signal), stdout, stderr })
      },
    )
  })
}

async function recordsThere(dir = directory): Promise<string[]> {
  const engine = await Engine.open({ dir, settings })
  try {
    const values: string[] = []
    for await (const batch of (await engine.topic('events')).read(0)) {
      for (const { value } of batch) values.push(`${value}`)
    }
    return values
  } finally {
    await engine.close()
  }
}

const open = `const engine = await Engine.open({ dir: process.argv[1], settings: ${JSON.stringify(settings)} })
  const log = await engine.topic('events', { durability: 'os' })
  log.append(0, { value: 'flushed' })
  await log.flush()`

test('a CommonJS program requires it, and ends by itself when the engine is closed', async () => {
  const program = `const { Engine } = require('millrace')
    async function main() { ${open}; await engine.close() }
    main()`
  expect(await run(program, 'commonjs')).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(await recordsThere()).toEqual(['flushed'])
})

test.each([
  ['an append', `log.append(0, { value: 'more' })`, 1],
  [
    'a send over the network',
    `void (await (await connect({ bootstrap: engine.bootstrap })).topic('t')).send({ value: 'a' })`,
    1,
  ],
  ['a put', `void (await engine.table('rows')).put('a', 'b')`, 1],
  [
    'a commit',
    `await engine.topic('t'); await engine.transaction('t', (tx) => tx.send('t', { value: 'a' }).then(() => process.exit(0)))`,
    1,
  ],
  ['nothing', `await (await engine.topic('t')).send({ value: 'a' })`, 0],
])('process.exit tells by its code whether %s is left behind', async (_, last, code) => {
  const program = `import { Engine } from 'millrace'
    import { connect } from 'millrace/client'
    const settings = { 'transaction.state.log.num.partitions': 1 }
    const engine = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0', settings })
    const log = await engine.topic('lines')
    ${last}
    process.exit()`
  const stderr = code === 0 ? '' : expect.stringContaining('1 record was not acknowledged')
  expect(await run(program)).toEqual({ code, stdout: '', stderr })
})

test('a program that exits without a word to the engine exits as it says, and keeps what was flushed', async () => {
  expect(
    await run(`import { Engine } from 'millrace'; ${open}; log.append(0, { value: 'more' }); process.exit(7)`),
  ).toEqual({
    code: 7,
    stdout: '',
    stderr: 'millrace: the process exits, and 1 record was not acknowledged: await close() or flush() first\n',
  })
  const thrown = await run(
    `import { Engine } from 'millrace'; ${open}; setImmediate(() => { throw new Error('a bug') })`,
  )
  expect(thrown.code).toBe(1)
  expect(thrown.stderr).toMatch(/Error: a bug/)
  expect((await recordsThere()).filter((value) => value === 'flushed')).toHaveLength(2)
})

test.each([0, 1])('with a directory that is gone, close says so and the program ends, %i threads', async (shards) => {
  const program = `import { renameSync, writeFileSync } from 'node:fs'
    import { Engine } from 'millrace'
    const dir = process.argv[1] + '/data'
    const engine = await Engine.open({ dir, shards: ${shards}, settings: ${JSON.stringify(settings)} })
    await (await engine.topic('events')).appendDurable(0, { value: 'a' })
    renameSync(dir, dir + '-elsewhere')
    writeFileSync(dir, '')
    console.log(await engine.close().catch(({ name }) => name))`
  expect(await run(program)).toMatchObject({ code: 0, stdout: 'LogDirectoryError\n' })
})

test.each([0, 1])('a worker thread has it, with %i threads of its own, and may be terminated', async (shards) => {
  const program = `import { Worker } from 'node:worker_threads'
    const inWorker = \`(async () => {
      const { Engine } = await import('millrace')
      const { parentPort, workerData: dir } = await import('node:worker_threads')
      const engine = await Engine.open({ dir, shards: ${shards}, settings: ${JSON.stringify(settings)} })
      const log = await engine.topic('events')
      parentPort.postMessage(await log.appendDurable(0, { value: 'from a worker' }))
    })()\`
    for (const expected of [0, 1]) {
      const worker = new Worker(inWorker, { eval: true, workerData: process.argv[1] })
      const offset = await new Promise((resolve, reject) => worker.on('message', resolve).on('error', reject))
      if (offset !== expected) throw new Error('offset ' + offset)
      await worker.terminate()
    }`
  expect(await run(program)).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(await recordsThere()).toEqual(['from a worker', 'from a worker'])
})

test('two engines and a broker in one process know nothing of each other', async () => {
  const directories = [join(directory, 'a'), join(directory, 'b')]
  const [one, other] = await Promise.all(directories.map((dir) => Engine.open({ dir, settings })))
  const broker = await Broker.start({ memory: true })
  const logs = await Promise.all([one!.topic('events'), other!.topic('events')])
  await Promise.all(logs.map((log, i) => log.appendDurable(0, { value: `${i}` })))
  await one!.close()
  expect(await logs[1].appendDurable(0, { value: 'goes on' })).toBe(1)
  await other!.close()
  await broker.close()
  expect(await Promise.all(directories.map(recordsThere))).toEqual([['0'], ['1', 'goes on']])
})

test('a directory that a broker has open is rejected by name, until the broker is gone', async () => {
  const broker = await Broker.start({ shards: 0, settings: { ...settings, 'log.dirs': directory } })
  const refused = Engine.open({ dir: directory, settings })
  await expect(refused).rejects.toThrow(DirectoryInUseError)
  await expect(refused).rejects.toThrow(directory)
  await broker.close()
  await (await Engine.open({ dir: directory, settings })).close()
})

test('a closed engine gives its shared memory back', async () => {
  const program = `import { setTimeout } from 'node:timers/promises'
    import { Engine } from 'millrace'
    async function round() { ${open}; await engine.close() }
    for (let i = 0; i < 3; i++) await round()
    // One engine has hundreds of megabytes, and a collection frees them a moment later.
    for (let i = 0; i < 100 && process.memoryUsage().arrayBuffers > 50e6; i++) await setTimeout(50, gc())
    console.log(process.memoryUsage().arrayBuffers < 50e6)`
  expect(await run(program, 'module', ['--expose-gc'])).toMatchObject({ stdout: 'true\n' })
})

test("a program's preload does not run again in the engine's threads", async () => {
  const agent = `${directory}.cjs`
  writeFileSync(agent, `if (!require('node:worker_threads').isMainThread) throw new Error('the agent runs twice')`)
  onTestFinished(() => rmSync(agent))
  const program = `import { Engine } from 'millrace'\n${open}; await engine.close()`
  expect(await run(program, 'module', ['--require', agent])).toMatchObject({ code: 0, stderr: '' })
  expect(await recordsThere()).toEqual(['flushed'])
})
