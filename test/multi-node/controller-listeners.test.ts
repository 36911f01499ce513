// A controller with a plaintext and a TLS listener, as while a cluster is being secured. Each broker must stay on the
// one that it uses.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { formatMillrace, startBroker } from '../kit/broker-process.ts'
import { TestAuthority } from '../kit/certificates.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import type { NodeSettings } from '../kit/settings.ts'

const authority = new TestAuthority()

afterAll(async () => {
  await killNodes()
  await authority.remove()
})

test('a broker on each listener finds the active controller', async () => {
  const plain = `127.0.0.1:${await freePort()}`
  const secure = `127.0.0.1:${await freePort()}`
  const start = async (id: number, own: NodeSettings, formatting: string[] = []) => {
    const directory = join(authority.directory, `node-${id}`)
    const settings = {
      'node.id': id,
      'log.dirs': directory,
      'process.roles': 'broker',
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,QUORUM:SSL',
      'controller.listener.names': 'QUORUM,CONTROLLER',
      'controller.quorum.bootstrap.servers': secure,
      'initial.broker.registration.timeout.ms': 30_000,
      'millrace.journal.bytes': 16 << 20,
      ...authority.storeSettings('node'),
      ...own,
    }
    await formatMillrace(settings, { formatting })
    return startBroker({ directory, settings })
  }
  const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://${plain},QUORUM://${secure}`
  const [first] = await Promise.all([
    start(1, { 'process.roles': 'broker,controller', listeners }, ['--standalone']),
    start(2, {}),
    start(3, { 'controller.listener.names': 'CONTROLLER', 'controller.quorum.bootstrap.servers': plain }),
  ])
  expect(await millrace('topic create orders --replication-factor 3', `127.0.0.1:${first.port}`)).toContain('exit 0')
})
