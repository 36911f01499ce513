// Does a broker run in a small container on a large host? It has one CPU and 512 MB, and the host has 2 cores, then 32.
// 100 MB are produced and consumed, and it must stop cleanly.
//
//   npm run verify -- container [--cgroup DIRECTORY,…] [--memory 512] [--small]
//
// With `--cgroup` the broker runs in a new cgroup below that directory (version 2), or below one directory for each
// controller (version 1). That needs root. Without it Node.js only reports that much memory, and the script measures
// what the process takes.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { killNodes } from '../kit/node-process.ts'
import { append, createTopic, readPartition, recordBatch } from './lib/records.ts'
import { residentBytes } from './lib/usage.ts'
import { megabytes, verify } from './lib/verify.ts'

const PERIOD_MICROS = 100_000
const PARTITIONS = 6
const BATCH_BYTES = 900_000
const BATCH_RECORDS = 100
const FAKE_MACHINE = fileURLToPath(new URL('./container/fake-machine.cjs', import.meta.url))

const OPTIONS = { cgroup: { type: 'string' }, memory: { type: 'string', default: '512' } } as const

await verify('container', OPTIONS, async ({ small, cgroup, memory }, { directory, say, check }) => {
  const memoryBytes = Number(memory) * 2 ** 20
  const batches = Math.ceil((small ? 20e6 : 100e6) / BATCH_BYTES)
  for (const cores of [2, 32]) {
    const groups = cgroup?.split(',').map((parent) => createGroup(parent, memoryBytes)) ?? []
    try {
      await runIn(groups, cores)
    } finally {
      await killNodes()
      for (const group of groups) rmdirSync(group)
    }
  }

  async function runIn(groups: string[], cores: number): Promise<void> {
    const filesNamed = (...names: string[]) =>
      groups.flatMap((group) => names.map((name) => join(group, name))).filter(existsSync)
    const isLimited = filesNamed('memory.max', 'memory.limit_in_bytes').length > 0
    const broker = await startBroker({
      directory: join(directory, `${cores}`),
      shards: null,
      nodeArguments: ['--require', FAKE_MACHINE],
      environment: { VERIFY_CORES: `${cores}`, ...(!isLimited && { VERIFY_MEMORY_BYTES: `${memoryBytes}` }) },
      tracer: ['sh', '-c', `${groups.map((group) => `echo $$ > ${group}/cgroup.procs && `).join('')}exec "$0" "$@"`],
    })
    say(
      `${cores} cores, ${groups.join(' and ') || 'fake limits'}: ${/"msg":"(\d+ shards? [^"]*)/.exec(broker.log)?.[1]}`,
    )
    const client = await Client.connect(broker.port)
    await createTopic(client, 'records', PARTITIONS)
    const batch = recordBatch(new Array(BATCH_RECORDS).fill('x'.repeat(BATCH_BYTES / BATCH_RECORDS)))
    await Promise.all(Array.from({ length: batches }, (_, i) => append(client, 'records', [[i % PARTITIONS, batch]])))
    let records = 0
    for (let i = 0; i < PARTITIONS; i++) await readPartition(client, 'records', i, () => records++)
    check(records === batches * BATCH_RECORDS, `${megabytes(batches * BATCH_BYTES)} produced and consumed`)
    const resident = residentBytes(broker.pid, 'VmHWM')
    check(resident < memoryBytes, `at most ${megabytes(resident)} resident`)
    for (const peak of filesNamed('memory.peak', 'memory.max_usage_in_bytes'))
      say(`at most ${megabytes(Number(readFileSync(peak, 'utf8')))} in the cgroup, including the page cache`)
    check((await broker.stop()) === 0, 'it stops cleanly')
  }
})

/** Creates a cgroup with all limits that its hierarchy supports. */
function createGroup(parent: string, memoryBytes: number): string {
  const controllers = join(parent, 'cgroup.subtree_control')
  if (existsSync(controllers)) writeFileSync(controllers, '+cpu +memory')
  const group = join(parent, `millrace-verify-${process.pid}`)
  mkdirSync(group)
  const limits = {
    'memory.max': memoryBytes,
    'memory.swap.max': 0,
    'memory.limit_in_bytes': memoryBytes,
    'cpu.max': `${PERIOD_MICROS} ${PERIOD_MICROS}`,
    'cpu.cfs_quota_us': PERIOD_MICROS,
  }
  for (const [name, limit] of Object.entries(limits)) {
    if (existsSync(join(group, name))) writeFileSync(join(group, name), `${limit}`)
  }
  return group
}
