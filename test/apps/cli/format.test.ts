// `millrace format`: the files that it writes are those that a start reads.
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { realDisk } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { readBootstrapCheckpoint } from '../../../src/cluster/raft/store/bootstrap-checkpoint.ts'
import { recoverMetadata } from '../../../src/cluster/raft/store/recovery.ts'
import { millrace } from './millrace.ts'

const CLUSTER = '5L6g3nShT-eMCtK--X86sw'
const { crc32c } = loadNative()
let directory: string
let made = 0

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'millrace-formatting-'))
})
afterAll(() => rm(directory, { recursive: true, force: true }))

/** Writes a controller's settings file, with two fresh log directories. */
async function settingsFile(...lines: string[]): Promise<{ file: string; first: string; second: string }> {
  const name = join(directory, `${++made}`)
  const file = `${name}.properties`
  const first = `${name}-a`
  const second = `${name}-b`
  const defaults = [
    'node.id=1',
    'process.roles=broker,controller',
    'listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
    'controller.listener.names=CONTROLLER',
    `log.dirs=${first},${second}`,
    'controller.quorum.bootstrap.servers=127.0.0.1:9093,127.0.0.1:9193',
  ]
  const given = new Set(lines.map((line) => line.split('=')[0]))
  await writeFile(file, [...defaults.filter((line) => !given.has(line.split('=')[0])), ...lines].join('\n'))
  return { file, first, second }
}

const votersIn = async (logDirectory: string) => {
  const { log, firstVoters } = await recoverMetadata({ disk: realDisk, logDirectory, crc32c })
  await log.close()
  return firstVoters
}

test('with --standalone, the directory and the first voter have the same id', async () => {
  const { file, first, second } = await settingsFile()
  expect(await millrace(`format -t ${CLUSTER} -c ${file} --standalone`)).toEqual([
    'exit 0',
    `formatted ${first}: directory <id>`,
    `formatted ${second}: directory <id>`,
  ])
  const properties = await readFile(join(first, 'meta.properties'), 'utf8')
  const [, directoryId] = /directory\.id=(.*)/.exec(properties)!
  expect(properties).toContain(`cluster.id=${CLUSTER}\nnode.id=1\n`)
  expect(await votersIn(first)).toEqual([
    { id: 1, directoryId, endpoints: [{ name: 'CONTROLLER', host: '127.0.0.1', port: 9093 }] },
  ])
  expect(await readdir(second)).toEqual(['bootstrap.checkpoint', 'meta.properties'])
})

test('features and SCRAM credentials are the bootstrap records, without the password', async () => {
  const { file, first } = await settingsFile()
  const user = 'SCRAM-SHA-256=[name=alice,password=alice-secret]'
  const options = `--standalone -r 4.1 --feature group.version=1 --feature share.version=0 --add-scram ${user}`
  expect((await millrace(`format -t ${CLUSTER} -c ${file} ${options}`))[0]).toBe('exit 0')
  const records = await readBootstrapCheckpoint(realDisk, first, crc32c)
  expect(records).toMatchObject([
    { type: 'FeatureLevelRecord', name: 'metadata.version', featureLevel: 27 },
    { type: 'FeatureLevelRecord', name: 'eligible.leader.replicas.version', featureLevel: 1 },
    { type: 'FeatureLevelRecord', name: 'group.version', featureLevel: 1 },
    { type: 'FeatureLevelRecord', name: 'streams.version', featureLevel: 1 },
    { type: 'FeatureLevelRecord', name: 'transaction.version', featureLevel: 2 },
    { type: 'UserScramCredentialRecord', name: 'alice' },
  ])
  expect(await readFile(join(first, 'bootstrap.checkpoint'), 'latin1')).not.toContain('alice-secret')
})

test('--initial-controllers sets the voters and the directory id, also with IPv6', async () => {
  const { file, first } = await settingsFile()
  const ids = ['JEXY6aqzQY-32P5TStzaFg', 'MvDxzVmcRsaTz33bUuRU6A']
  const voters = `1@10.0.0.1:9093:${ids[0]},2@[::1]:9093:${ids[1]}`
  expect((await millrace(`format -t ${CLUSTER} -c ${file} --initial-controllers ${voters}`))[0]).toBe('exit 0')
  expect(await readFile(join(first, 'meta.properties'), 'utf8')).toContain(`directory.id=${ids[0]}`)
  expect((await votersIn(first))!.map(({ id, endpoints }) => [id, endpoints[0]!.host])).toEqual([
    [1, '10.0.0.1'],
    [2, '::1'],
  ])
})

test('formatted directories are kept, and another cluster id is rejected', async () => {
  const { file, first, second } = await settingsFile(
    'controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9193',
    'controller.quorum.bootstrap.servers=',
  )
  const format = `format -t ${CLUSTER} -c ${file}`
  expect((await millrace(format))[0]).toBe('exit 0')
  expect(await votersIn(first)).toBeNull()
  expect(await millrace(format)).toEqual([
    'exit 1',
    `! millrace: ${first} is formatted already: --ignore-formatted keeps it, and formats the others`,
  ])
  await rm(second, { recursive: true })
  expect(await millrace(`${format} -g`)).toEqual([
    'exit 0',
    `kept ${first}: directory <id>`,
    `formatted ${second}: directory <id>`,
  ])
  expect(await millrace(`format -t other -c ${file} -g`)).toEqual([
    'exit 1',
    `! millrace: ${first} belongs to node 1 of cluster <id>`,
  ])
})

test('an interrupted format is repeated, and a directory with foreign data is rejected', async () => {
  const { file, first } = await settingsFile()
  const format = `format -t ${CLUSTER} -c ${file} --standalone`
  expect((await millrace(format))[0]).toBe('exit 0')
  await rm(join(first, 'meta.properties'))
  expect((await millrace(`${format} -g`))[0]).toBe('exit 0')
  await rm(join(first, 'meta.properties'))
  await writeFile(join(first, '__cluster_metadata-0', '00000000000000000000.log'), 'x')
  expect(await millrace(`${format} -g`)).toEqual([
    'exit 1',
    `! millrace: ${first} has no meta.properties, but is not empty: it holds __cluster_metadata-0`,
  ])
})

test('missing, conflicting and invalid options are rejected before anything is written', async () => {
  const { file, first } = await settingsFile()
  const errorOf = async (options: string) =>
    (await millrace(`format -t ${CLUSTER} -c ${file} ${options}`.trim())).at(-1)
  expect(await errorOf('')).toContain('the initial controllers are not specified')
  expect(await errorOf('--standalone --feature kraft.version=0')).toContain('kraft.version must be 1')
  expect(await errorOf('--no-initial-controllers --feature kraft.version=1')).toContain('kraft.version can only be 1')
  expect(await errorOf('--initial-controllers 1@a:1:x')).toContain('1@a:1:x is not id@host:port:directory')
  expect(await errorOf('--standalone -r 3.9')).toContain('--release-version 3.9 is not one of 4.0-IV3, 4.1-IV0')
  expect(await errorOf('--standalone --feature nonsense=1')).toContain(
    '--feature nonsense is not one of metadata.version',
  )
  expect(await realDisk.exists(first)).toBe(false)
})
