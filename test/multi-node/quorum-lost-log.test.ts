// A controller that has run before, and comes back without its metadata log.
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { VoteResponse } from '../../src/cluster/raft/machine/quorum-messages.ts'
import { metadataDirectory } from '../../src/cluster/raft/store/metadata-log.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { until } from '../kit/until.ts'
import { type QuorumNode, TestQuorum } from './quorum-nodes.ts'

function remove(directory: string): void {
  rmSync(metadataDirectory(directory), { recursive: true })
}

function empty(directory: string): void {
  const folder = metadataDirectory(directory)
  for (const name of readdirSync(folder)) rmSync(join(folder, name))
}

/** The candidate's log is as long as a log can be, so only a node that abstains refuses it. */
async function wouldVote(node: QuorumNode, candidate: QuorumNode, isPreVote: boolean): Promise<boolean> {
  const lastEpoch = node.driver!.epoch
  const log = { lastEpoch, endOffset: 1000 }
  const request = { epoch: lastEpoch + 1, candidate: candidate.voter, voter: node.voter, isPreVote, ...log }
  const response = (await node.driver!.handle({ type: 'vote', ...request })) as VoteResponse
  expect(response.error).toBe(ErrorCode.None)
  return response.isGranted
}

test.for([remove, empty])('it votes only once it has caught up, also after a restart: %o', async (lose) => {
  await using quorum = await TestQuorum.of(3)
  const [first, second, third] = quorum.nodes as [QuorumNode, QuorumNode, QuorumNode]
  await Promise.all([first.start(), second.start()])
  await (await quorum.leader()).append('a')
  await Promise.all([first.kill(), second.kill()])
  lose(first.directory)

  for (let run = 0; run < 2; run++) {
    await first.kill()
    await first.start({ hasRunBefore: true })
    expect([await wouldVote(first, third, true), await wouldVote(first, third, false)]).toEqual([false, false])
    expect(first.driver!.explain('no leader')).toMatch(/lost its metadata log.*millrace cluster rescue/)
  }

  await Promise.all([second.start(), third.start()])
  await quorum.until(() => quorum.nodes.every(({ names }) => names.join() === 'a'))
  await until(() => !readdirSync(metadataDirectory(first.directory)).includes('catching-up'))
  await second.kill()
  await (await quorum.leader()).append('b')
  await quorum.until(() => first.names.join() === 'a,b')
})

test('a node that is only a controller notices the loss', async () => {
  const cluster = new Cluster(temporaryDirectory('lost-log'), { rolesOf: () => 'controller' })
  try {
    await cluster.assignPorts()
    await cluster.format(1)
    const logOfRun = async () => {
      await cluster.start(1)
      const node = cluster.processOf(1)
      await cluster.stop(1)
      return node.log
    }
    expect((await logOfRun()) + (await logOfRun())).not.toContain('lost its metadata log')
    remove(cluster.dataOf(1))
    expect(await logOfRun()).toContain('lost its metadata log')
  } finally {
    await cluster.close()
    await removeDirectory(cluster.directory)
  }
})

test('a single node refuses to begin anew, and says what to do', async () => {
  const directory = temporaryDirectory('lost-log')
  await (await startBroker({ directory })).stop()
  for (const lose of [empty, remove]) {
    lose(directory)
    await expect(startBroker({ directory })).rejects.toThrow(/has run before.*Put that directory back/)
  }
  await removeDirectory(directory)
})
