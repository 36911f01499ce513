// Nothing in a scratch directory waits for a disk. strace sees every thread, and the add-on's calls too.
import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { isScratch } from '../../src/base/lib/scratch-paths.ts'
import { ScratchDirectory } from '../../src/server/broker/directories/scratch-directory.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { hasProgram, runToEnd } from '../kit/run.ts'

const directory = temporaryDirectory('flushes')
afterAll(() => removeDirectory(directory))

const cwd = fileURLToPath(new URL('../..', import.meta.url))
const CALLS = 'fsync,fdatasync,sync_file_range,io_submit,openat'
const WAITING = /^\d+ +(?:(?:fsync|fdatasync|sync_file_range|io_submit)\(|openat\(.*O_DIRECT\b).*/gm
const AS_MACOS = { NODE_OPTIONS: `--import ${new URL('../kit/other-system.mjs', import.meta.url)}` }

const USE = `
import { Broker, Cluster, Engine } from 'millrace'
import { connect } from 'millrace/client'
async function use(log) {
  const topic = await log.topic('orders')
  for (const bytes of [1, 100, 900_000, 900_000, 900_000, 1]) await topic.send({ value: Buffer.alloc(bytes) })
  await log.close()
}
const topics = [{ name: 'orders', config: { 'segment.bytes': 1 << 20 } }]
`
const IN_SCRATCH = `${USE}
await use(await Engine.open({ memory: true }))
for (const shards of [0, 1]) {
  await using broker = await Broker.start({ memory: true, shards, topics })
  await use(await connect({ bootstrap: broker.bootstrap }))
}
await using cluster = await Cluster.start({ topics })
await cluster.restart(await cluster.leaderOf('orders'))
await use(await connect({ bootstrap: cluster.bootstrap }))
`

async function waitsOf(program: string, env = {}): Promise<string[]> {
  const trace = `${directory}/trace`
  const strace = ['strace', '--follow-forks', '--seccomp-bpf', '-y', '-e', `trace=${CALLS}`, '-o', trace]
  await runToEnd([...strace, process.execPath, '--input-type=module', '-e', program], { cwd, env })
  return readFileSync(trace, 'utf8').match(WAITING) ?? []
}

test.skipIf(!hasProgram('strace')).each([
  ['Linux', {}],
  ['a likeness of macOS', AS_MACOS],
])('on %s an engine, a broker and a cluster flush no scratch directory, and an engine its own', async (system, env) => {
  expect(await waitsOf(IN_SCRATCH, env)).toEqual([])
  expect(await waitsOf(`${USE} await use(await Engine.open({ dir: '${directory}/${system}' }))`, env)).not.toEqual([])
})

test('only the scratch directories of this process go without flushes', async () => {
  const scratch = await ScratchDirectory.make(false)
  const { path } = scratch
  await scratch.remove()
  for (const own of [path, `${path}/node-1/journal`, `${path}\\orders-0`]) expect(isScratch(own), own).toBe(true)
  const others = [tmpdir(), `${path}-copy`, path.replace(`-${process.pid}-`, `-${process.pid + 1}-`)]
  for (const other of others) expect(isScratch(other), other).toBe(false)
})
