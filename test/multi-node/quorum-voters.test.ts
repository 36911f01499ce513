import { join } from 'node:path'
import { expect, test } from 'vitest'
import { realDisk } from '../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { ChangeVotersRequest, ChangeVotersResponse } from '../../src/cluster/raft/machine/quorum-messages.ts'
import { writeSnapshot } from '../../src/cluster/raft/store/snapshot.ts'
import { crc32c } from '../cluster/raft/crc32c.ts'
import { type QuorumNode, TestQuorum } from './quorum-nodes.ts'

/** Writes the voters to the node's directory, as `kafka-storage format` does for a dynamic quorum (KIP-853). */
async function format(node: QuorumNode, voters = [node.voter]): Promise<void> {
  const folder = join(node.directory, '__cluster_metadata-0')
  await realDisk.makeDirectory(folder)
  const content = { records: [], voters }
  await writeSnapshot(realDisk, folder, { endOffset: 0, epoch: 0 }, content, crc32c, 0)
}

const start = (node: QuorumNode, first: QuorumNode) =>
  node.start({
    cluster: { staticVoters: null, bootstrap: first.voter.endpoints, endpoints: node.voter.endpoints, isVoter: true },
  })

async function change(leader: QuorumNode, change: ChangeVotersRequest['change'], node: QuorumNode): Promise<ErrorCode> {
  const request: ChangeVotersRequest = {
    type: 'change-voters',
    change,
    voter: node.voter,
    respondsAtOnce: false,
  }
  return ((await leader.driver!.handle(request)) as ChangeVotersResponse).error
}

const votersOf = (node: QuorumNode) => node.driver!.describe().voters.map(({ id }) => id)

test('a running quorum grows from one voter to three, and then the first is removed', async () => {
  await using quorum = await TestQuorum.of(3)
  const [first, second, third] = quorum.nodes as [QuorumNode, QuorumNode, QuorumNode]
  await format(first)
  await start(first, first)
  await quorum.until(() => first.leads)
  await first.append('a')

  for (const node of [second, third]) {
    expect(await change(first, 'add', node), 'it has not fetched the log').toBe(ErrorCode.RequestTimedOut)
    await start(node, first)
    await quorum.until(() => node.names.includes('a'))
    // The leader may not know yet that the node has caught up.
    let error = await change(first, 'add', node)
    for (; error === ErrorCode.RequestTimedOut; error = await change(first, 'add', node)) await first.append('b')
    expect(error).toBe(ErrorCode.None)
    expect(await change(first, 'add', node)).toBe(ErrorCode.DuplicateVoter)
  }
  expect(votersOf(first)).toEqual([1, 2, 3])

  expect(await change(first, 'remove', first)).toBe(ErrorCode.None)
  await quorum.until(() => second.leads || third.leads)
  const leader = second.leads ? second : third
  await first.stop()
  await leader.append('c')
  await quorum.until(() => [second, third].every(({ names }) => names.at(-1) === 'c'))
  expect(votersOf(leader)).toEqual([2, 3])

  // The voters are in the log: a restart needs no settings for them.
  await Promise.all([second.kill(), third.kill()])
  await Promise.all([start(second, third), start(third, second)])
  const next = await quorum.leader()
  await next.append('d')
  expect(votersOf(next)).toEqual([2, 3])
})

test('a voter that restarts with another endpoint reports it to the leader', async () => {
  await using quorum = await TestQuorum.of(3)
  for (const node of quorum.nodes) await format(node, quorum.voters)
  await Promise.all(quorum.nodes.map((node) => start(node, quorum.nodes[0]!)))
  const leader = await quorum.leader()
  await leader.append('a')
  const moved = quorum.nodes.find((node) => node !== leader)!
  await moved.kill()
  const before = moved.portNumber
  moved.portNumber = 0
  await moved.listen()
  expect(moved.portNumber).not.toBe(before)
  await start(moved, leader)
  const knownPort = (node: QuorumNode) =>
    node.driver!.describe().voters.find(({ id }) => id === moved.id)!.endpoints[0]!.port
  await quorum.until(() => moved.names.includes('a'))
  while (knownPort(leader) === before) await leader.append('b')
  await quorum.until(() => quorum.nodes.every((node) => knownPort(node) === moved.portNumber))
})

test('addresses that the leader does not reach are named and not taken, so the others outlive it', async () => {
  await using quorum = await TestQuorum.of(3)
  for (const node of quorum.nodes) await format(node, quorum.voters)
  await Promise.all(quorum.nodes.map((node) => start(node, quorum.nodes[0]!)))
  const leader = await quorum.leader()
  const followers = quorum.nodes.filter((node) => node !== leader)
  for (const node of followers) {
    await leader.append('a')
    await node.kill()
    // Its port is bound on 127.0.0.1 only.
    const endpoints = node.voter.endpoints.map((each) => ({ ...each, host: '127.0.0.2' }))
    await node.start({ cluster: { staticVoters: null, bootstrap: leader.voter.endpoints, endpoints, isVoter: true } })
    await expect
      .poll(async () => `${await leader.driver!.addressProblems()}`)
      .toMatch(new RegExp(`node ${node.id} keeps its old .*127.0.0.2`))
  }
  await leader.kill()
  await quorum.until(() => followers.some(({ leads }) => leads))
  await followers.find(({ leads }) => leads)!.append('b')
})

test('a static quorum is upgraded to a dynamic one, and then accepts new voters', async () => {
  await using quorum = await TestQuorum.of(3)
  const voters = quorum.nodes.slice()
  await Promise.all(voters.map((node) => node.start()))
  const leader = await quorum.leader()
  await leader.append('a')
  const newcomer = quorum.add(4)
  await newcomer.listen()
  expect(await change(leader, 'add', newcomer)).toBe(ErrorCode.UnsupportedVersion)

  // The upgrade waits until each voter has reported its directory id to the leader.
  const named = async (isTrial: boolean) => (await leader.driver!.nameVoters(isTrial)).error
  for (let error = await named(true); error !== ErrorCode.None; error = await named(true)) await leader.append('b')
  expect(leader.driver!.kraftVersion).toBe(0)
  expect([await named(false), await named(false)]).toEqual([ErrorCode.None, ErrorCode.None])
  await quorum.until(() => voters.every(({ driver }) => driver!.kraftVersion === 1))
  expect(leader.driver!.describe().voters).toMatchObject(voters.map(({ voter }) => voter))

  newcomer.features = []
  expect(await change(leader, 'add', newcomer), 'it does not support kraft.version 1').toBe(ErrorCode.InvalidRequest)
  newcomer.features = [{ name: 'kraft.version', minVersion: 0, maxVersion: 1 }]
  await start(newcomer, leader)
  await quorum.until(() => newcomer.names.includes('a'))
  let error = await change(leader, 'add', newcomer)
  for (; error === ErrorCode.RequestTimedOut; error = await change(leader, 'add', newcomer)) await leader.append('c')
  expect(error).toBe(ErrorCode.None)

  // The first three nodes still have their static settings.
  await Promise.all(quorum.nodes.map((node) => node.kill()))
  await Promise.all(voters.map((node) => node.start()))
  const next = await quorum.leader()
  await next.append('d')
  expect(votersOf(next)).toEqual([1, 2, 3, 4])
  expect(next.problems.join()).toContain('controller.quorum.voters has no effect any more')
})
