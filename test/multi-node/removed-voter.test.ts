// An operator means to remove the dead one of three voters, and names a live one. The dead one had a last replica.
import { expect, onTestFinished, test } from 'vitest'
import { unregisterBrokerApi } from '../../src/base/wire/generated/64-unregister-broker.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { SmallCluster } from '../kit/small-cluster.ts'

test('a voter keeps its vote while the others have no live majority, and a dead one loses it first', async () => {
  const cluster = await SmallCluster.start()
  onTestFinished(() => cluster.close())
  const bootstrap = cluster.addressOf(1)
  const command = async (line: string) => (await millrace(`${line} -b ${bootstrap}`)).join('\n')
  expect(await command('feature list')).toMatch(/^kraft.version +0 +0-1$/m)
  await expect.poll(() => command('feature set kraft.version=1')).toMatch('exit 0')
  for (const nodeId of [1, 2, 3]) {
    const list = async () => (await millrace(`feature list -b ${cluster.addressOf(nodeId)}`)).join('\n')
    await expect.poll(list).toMatch(/^kraft.version +1 +0-1$/m)
  }

  await cluster.create('last', [3])
  await cluster.write('last', 'lost')
  await cluster.kill(3)
  await expect.poll(() => command('status')).toMatch(/node [12] is active/)

  const removal = new NodeProcess(millraceCommand(['cluster', 'remove', '2', '-b', bootstrap]), {
    stderrPath: `${cluster.directory}/remove`,
  })
  onTestFinished(async () => void (await removal.kill()))
  await removal.waitForOutput(/node 2 keeps its vote.*millrace cluster remove 3/)
  expect(await command('status')).toMatch(/is active.*voters are 1, 2, 3/)

  // The controller goes on without a command, and gives up no record.
  await command('config set --broker 3 millrace.balance.state=leaving')
  await removal.waitForOutput(/with fewer than 3 voters.*stop node 2 now/s)
  await expect.poll(() => command('status')).toMatch(/is active.*voters are 1$/m)
  await cluster.anyClient.request(unregisterBrokerApi, { brokerId: 3 })
  await expect.poll(() => command('cluster balance')).toContain('millrace cluster remove 3 --accept-loss')
  expect(await cluster.stateOf('last')).toMatchObject({ leader: -1, replicas: '3' })

  expect(await command('cluster remove 2 --accept-loss')).toMatch(/^exit 1.*node 2 is running/s)
  expect(await command('cluster remove 3 --accept-loss')).toMatch(/last-0 goes on without.*out of the cluster/s)
  await cluster.write('last', 'new')
  expect(await cluster.valuesIn('last', 1)).toEqual(['new'])
})
