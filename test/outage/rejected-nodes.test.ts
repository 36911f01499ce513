// A node that its cluster rejects gives the reason in its last line. A cluster without eligible leader replicas
// (KIP-966) gets advice.

import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import type { BrokerProcess } from '../kit/broker-process.ts'
import { startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { type NodeSettings, nodeSettings } from '../kit/settings.ts'

const ELR = 'eligible.leader.replicas.version'
const OTHER_CLUSTER = 'AAAAAAAAAAAAAAAAAAAAqw'
const SOON = { timeout: 60_000, interval: 100 }

let base: string
let voters: string
let brokers: BrokerProcess[]

const brokerSettings = (id: number, more: NodeSettings = {}) =>
  nodeSettings(base, id, voters, { 'process.roles': 'broker', listeners: 'PLAINTEXT://127.0.0.1:0', ...more })

beforeAll(async () => {
  base = temporaryDirectory('rejected')
  const port = await freePort()
  voters = `1@127.0.0.1:${port}`
  const controller = nodeSettings(base, 1, voters, {
    'process.roles': 'controller',
    listeners: `CONTROLLER://127.0.0.1:${port}`,
  })
  await startNode(
    base,
    { ...controller, 'broker.session.timeout.ms': 60_000 },
    { formatting: ['--feature', `${ELR}=0`] },
  )
  brokers = await Promise.all([2, 3].map((id) => startNode(base, brokerSettings(id))))
})

afterAll(async () => {
  await killNodes()
  await removeDirectory(base)
})

/** The node gets its own directory, since it may have the id of another. */
async function lastLineOf(name: string, id: number, clusterId?: string): Promise<string | undefined> {
  const home = join(base, name)
  const settings = brokerSettings(id, {
    'log.dirs': join(home, 'data'),
    'initial.broker.registration.timeout.ms': 3000,
  })
  const started = startNode(home, settings, clusterId === undefined ? {} : { clusterId })
  return started.then(
    () => 'it has started',
    ({ message }: Error) => message.trimEnd().split('\n').at(-1),
  )
}

test('a broker of another cluster, and one with the id of a running broker, exit with the reason', async () => {
  const [stranger, twin] = await Promise.all([lastLineOf('stranger', 4, OTHER_CLUSTER), lastLineOf('twin', 2)])
  expect(stranger).toContain(
    `belongs to another cluster, and this node is formatted with the cluster id ${OTHER_CLUSTER}`,
  )
  expect(twin).toMatch(/another running broker has this node.id.*\(DUPLICATE_BROKER_REGISTRATION\)/)
})

test('status and doctor advise eligible leader replicas until they are on, with unchanged exit codes', async () => {
  const bootstrap = `127.0.0.1:${brokers[0]!.port}`
  const overrides = Object.entries(brokerSettings(2)).map(([key, value]) => `-o ${key}=${value}`)
  const status = async () => (await millrace('status', bootstrap)).join('\n')
  const doctor = async () => (await millrace(`doctor ${overrides.join(' ')}`)).join('\n')
  const command = `feature set ${ELR}=1`
  await vi.waitFor(
    async () => expect(await status()).toMatch(new RegExp(`^exit 0\n[^]*advice: .* millrace ${command}$`)),
    SOON,
  )
  const before = await doctor()
  expect(before).toMatch(new RegExp(`eligible leader replicas +advice +off\n[^]* millrace ${command}$`))
  expect(await millrace(command, bootstrap)).toContain('exit 0')
  await vi.waitFor(async () => expect(await status()).toMatch(/^exit 0\n(?![\s\S]*advice)/), SOON)
  const after = await doctor()
  expect(after).toMatch(/eligible leader replicas +good +on/)
  expect(after.split('\n')[0]).toBe(before.split('\n')[0])
})
