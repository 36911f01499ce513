// Three nodes that start scripts format and probes watch, as on Kubernetes.
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setConfigs } from '../../src/client/admin/configs.ts'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics } from '../kit/admin.ts'
import { formatMillrace, millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { send } from '../kit/http.ts'
import { freePort } from '../kit/ports.ts'
import { run } from '../kit/run.ts'
import { CLUSTER_ID, type NodeSettings, QUICK_SETTINGS } from '../kit/settings.ts'
import { retry } from '../kit/until.ts'

const httpPorts = [0, await freePort(), await freePort(), await freePort()]

class DynamicCluster extends Cluster {
  override settingsOf(id: number): NodeSettings {
    return {
      ...super.settingsOf(id),
      'controller.quorum.voters': '',
      'controller.quorum.bootstrap.servers': this.ids.map(this.controllerOf).join(),
      'controller.quorum.auto.join.enable': true,
      'millrace.http.listener': `127.0.0.1:${httpPorts[id]}`,
    }
  }
}

const cluster = new DynamicCluster(temporaryDirectory('unattended'), { settings: QUICK_SETTINGS })

function formatFirst(timeoutMs = 20_000, ...flags: string[]) {
  const words = ['format', '-t', CLUSTER_ID, '-c', '/dev/null', '--ignore-formatted', '--standalone-if-new', ...flags]
  return run(millraceCommand(words, { ...cluster.settingsOf(1), 'initial.broker.registration.timeout.ms': timeoutMs }))
}

function untilReadiness(id: number, text: string): Promise<void> {
  const status = text === 'ok' ? 200 : 503
  return retry(async () => expect(await send(httpPorts[id]!, '/readyz')).toMatchObject({ status, text: `${text}\n` }))
}

beforeAll(() => cluster.assignPorts())

afterAll(async () => {
  await cluster.close()
  await removeDirectory(cluster.directory)
})

test('the first node founds no cluster while the others are silent', async () => {
  const { code, stderr } = await formatFirst(1)
  expect([code, existsSync(cluster.dataOf(1))]).toEqual([1, false])
  expect(stderr).toContain(`may exist already, on a controller that does not respond: ${cluster.controllerOf(2)}`)
  expect((await formatFirst(1, '--standalone')).stderr).toContain('cannot be used with')
})

test('it founds one once they are all new, and every node becomes ready', async () => {
  const join = async (id: number) => {
    await formatMillrace(cluster.settingsOf(id), { formatting: ['--no-initial-controllers'] })
    await cluster.start(id)
  }
  await Promise.all([formatFirst().then(() => cluster.start(1)), join(2), join(3)])
  for (const id of cluster.ids) await untilReadiness(id, 'ok')
}, 60_000)

test('with an empty disk it joins, and is not ready until it is in the ISR', async () => {
  const configs = { 'follower.replication.throttled.replicas': '*' }
  const throttle = (value: string) =>
    cluster.withClient(2, (to) =>
      setConfigs(to, { broker: '1' }, [{ name: 'follower.replication.throttled.rate', value }]),
    )
  await cluster.withClient(2, async (client) => {
    await createTopics(client, [{ name: 'orders', assignments: [[2, 3, 1]], configs }])
    for (let i = 0; i < 8; i++) await retry(() => produceRecords(client, 'orders', 0, [{ value: 'x'.repeat(900_000) }]))
  })
  expect((await throttle('1000')).errors).toEqual([])
  await cluster.stop(1)
  for (const id of [2, 3]) await untilReadiness(id, 'ok')
  await rm(cluster.dataOf(1), { recursive: true })
  expect((await formatFirst()).code).toBe(0)
  await cluster.start(1)
  await untilReadiness(1, 'this broker is not in the ISR of orders-0')
  expect((await send(httpPorts[1]!, '/healthz')).status).toBe(200)
  await throttle('1000000000')
  await untilReadiness(1, 'ok')
}, 60_000)

test('without a quorum a node is alive but not ready, and a formatted node asks nobody', async () => {
  await Promise.all([1, 2].map((id) => cluster.kill(id)))
  await untilReadiness(3, 'this node has no contact with an active controller')
  expect((await send(httpPorts[3]!, '/livez')).status).toBe(200)
  await cluster.kill(3)
  expect(await formatFirst(1)).toMatchObject({ code: 0, stdout: expect.stringMatching(/^kept /) })
})
