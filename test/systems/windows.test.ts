// The scenarios that change files, on the likeness of Windows.
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { Client } from '../../src/client/client.ts'
import { retry } from '../kit/until.ts'
import { become, include } from './become.ts'

await become('win32')
const { produceRecords } = await import('../../src/client/records.ts')
const { createTopics, partitionsOf, reassign, valuesIn, withClient } = await import('../kit/admin.ts')

include('restarts', () => import('../scenarios/restart.test.ts'))
include('compaction', () => import('../scenarios/compaction.test.ts'))
include('retention', () => import('../scenarios/retention.test.ts'))
include('deletions', () => import('../scenarios/deletions.test.ts'))
include('files and their names', () => import('../scenarios/files.test.ts'))
include('the stores of a tier', () => import('../features/tier/stores.test.ts'))
include('a tier in a folder', () => import('../features/tier/embedded.test.ts'))

test('a partition moves to another node of a cluster and back, and survives a kill', async () => {
  const { Cluster } = (await import('../services/registry/rest.ts')).millracePackage
  const cluster = await Cluster.start({ nodes: 2, memory: true })
  onTestFinished(() => cluster.close())
  const at = <Result>(node: number, use: (client: Client) => Promise<Result>) =>
    retry(() => withClient({ port: Number(cluster.brokers[node - 1]!.split(':')[1]) }, use))
  await at(1, (client) => createTopics(client, [{ name: 'moved', assignments: [[1]] }]))

  const values = ['1', '2', '1']
  for (const node of values.map(Number)) {
    expect(await at(1, (client) => reassign(client, 'moved', [node]))).toBe(ErrorCode.None)
    await expect
      .poll(() => at(node, (client) => partitionsOf(client, 'moved')))
      .toMatchObject([{ replicaNodes: [node] }])
    await at(node, (client) => produceRecords(client, 'moved', 0, [{ value: `${node}` }]))
  }
  await cluster.kill(1)
  await cluster.restart(1)
  expect(await at(1, (client) => valuesIn(client, 'moved', 0))).toEqual(values)
})
