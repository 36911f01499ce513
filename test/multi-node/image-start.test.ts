// The start script of the container image, with the variables of compose files. Its nodes run on loopback.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, expect, test } from 'vitest'
import { millraceCommand } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import type { Environment } from '../kit/run.ts'
import { CLUSTER_ID } from '../kit/settings.ts'
import { LONG } from '../kit/tier.ts'
import { until } from '../kit/until.ts'

const SCRIPT = fileURLToPath(new URL('../../examples/container/start.sh', import.meta.url))
const SLOW = { ...LONG, timeout: 180_000 }
const IDS = [1, 2, 3]

const directory = temporaryDirectory('image-start')
writeFileSync(join(directory, 'millrace'), `#!/bin/sh\nexec ${millraceCommand([]).join(' ')} "$@"\n`, { mode: 0o755 })
const running: NodeProcess[] = []
const killAll = () => Promise.all(running.splice(0).map((node) => node.kill()))
afterEach(killAll)
afterAll(() => removeDirectory(directory))

const address = async () => `127.0.0.1:${await freePort()}`
const volumeOf = (name: string) => join(directory, name)
const identityOf = (name: string) => readFileSync(join(volumeOf(name), 'meta.properties'), 'utf8')
const clusterIdOf = (name: string) => /^cluster\.id=(.+)$/m.exec(identityOf(name))![1]

function launch(name: string, variables: Environment, ...words: string[]): NodeProcess {
  const environment = {
    PATH: `${directory}:${process.env.PATH}`,
    MILLRACE_IMAGE_LOG_DIRS: volumeOf(name),
    MILLRACE_IMAGE_LISTENERS: 'PLAINTEXT://127.0.0.1:0',
    KAFKA_MILLRACE_SHARDS: '1',
    KAFKA_MILLRACE_JOURNAL_BYTES: `${16 << 20}`,
    ...variables,
  }
  running.push(new NodeProcess(['sh', SCRIPT, ...words], { environment, stderrPath: join(directory, `${name}.log`) }))
  return running.at(-1)!
}

const serving = (...nodes: NodeProcess[]) => Promise.all(nodes.map((node) => node.waitForOutput(/listening on/)))

/** Resolves to a function that launches one of three nodes. `quorumOf` gets the addresses of their controllers. */
async function site(name: string, quorumOf: (controllers: string[]) => Environment) {
  const controllers = await Promise.all(IDS.map(address))
  const brokers = await Promise.all(IDS.map(address))
  return (id: number) =>
    launch(`${name}-${id}`, {
      KAFKA_NODE_ID: `${id}`,
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_LISTENERS: `PLAINTEXT://${brokers[id - 1]},CONTROLLER://${controllers[id - 1]}`,
      ...quorumOf(controllers),
    })
}

const staticQuorum = (controllers: string[]) => ({
  KAFKA_CONTROLLER_QUORUM_VOTERS: controllers.map((each, i) => `${i + 1}@${each}`).join(),
})

test('nodes without a cluster id agree on a random one, which outlasts the volume of its founder', SLOW, async () => {
  const east = await site('east', staticQuorum)
  await serving(...IDS.map(east))
  const clusterId = clusterIdOf('east-1')
  expect(IDS.map((id) => clusterIdOf(`east-${id}`))).toEqual([clusterId, clusterId, clusterId])

  await killAll()
  rmSync(volumeOf('east-1'), { recursive: true })
  const founder = east(1)
  await until(() => founder.log.includes('the cluster may exist already'), 60_000)
  expect(existsSync(volumeOf('east-1'))).toBe(false)
  await serving(founder, east(2), east(3))
  expect(clusterIdOf('east-1')).toBe(clusterId)

  await killAll()
  await serving(...IDS.map(await site('west', staticQuorum)))
  expect(clusterIdOf('west-1')).not.toBe(clusterId)
})

test('STORAGE_FORMAT_ARGS starts a dynamic quorum', SLOW, async () => {
  const directoryIdOf = (id: number) => `${id}L6g3nShT-eMCtK--X86sA`
  const voterOf = (controller: string, i: number) => `${i + 1}@${controller}:${directoryIdOf(i + 1)}`
  const node = await site('dynamic', (controllers) => ({
    KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: controllers.join(),
    STORAGE_FORMAT_ARGS: `--initial-controllers ${controllers.map(voterOf)}`,
  }))
  await serving(...IDS.map(node))
  expect(identityOf('dynamic-2')).toContain(`directory.id=${directoryIdOf(2)}`)
  expect(clusterIdOf('dynamic-3')).toBe(clusterIdOf('dynamic-1'))
})

test.each(['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'])('%s is the id', SLOW, async (variable) => {
  await serving(launch(variable, { [variable]: CLUSTER_ID }))
  expect(clusterIdOf(variable)).toBe(CLUSTER_ID)
})

test("the container's arguments count for the formatting too", SLOW, async () => {
  writeFileSync(join(directory, 'server.properties'), `log.dirs=${volumeOf('of-file')}`)
  await serving(launch('unused', { CLUSTER_ID }, '-o', 'node.id=7', join(directory, 'server.properties')))
  expect([clusterIdOf('of-file'), existsSync(volumeOf('unused'))]).toEqual([CLUSTER_ID, false])
})

test('a single node without an id is left to format itself', SLOW, async () => {
  const node = launch('single', {})
  await serving(node)
  expect(node.log).toContain('was empty, and is formatted now')
})
