import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { realEnv } from '../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { QUORUM_TIMES } from '../../src/cluster/raft/quorum-start.ts'
import { writeBootstrapCheckpoint } from '../../src/cluster/raft/store/bootstrap-checkpoint.ts'
import { nameSoleVoter } from '../../src/cluster/raft/store/sole-voter.ts'
import { brokerRecord, uuid } from '../cluster/metadata/records.ts'
import { crc32c } from '../cluster/raft/crc32c.ts'
import { until } from '../kit/until.ts'
import { type QuorumNode, TestQuorum } from './quorum-nodes.ts'

/** Returns the options that `controller.quorum.bootstrap.servers` and `controller.quorum.auto.join.enable` give. */
const among = (quorum: TestQuorum, node: QuorumNode) => ({
  cluster: {
    staticVoters: null,
    bootstrap: quorum.nodes.flatMap(({ voter }) => voter.endpoints),
    endpoints: node.voter.endpoints,
    isVoter: true,
    joinsByItself: true,
  },
})

/** Runs the node alone. As on a real node, its own broker is in its metadata. */
async function runAlone(node: QuorumNode): Promise<void> {
  await node.start({ cluster: null })
  await node.driver!.append(node.driver!.epoch, [brokerRecord(node.id)])
}

const votersOf = (node: QuorumNode) => node.driver!.describe().voters.map(({ id }) => id)

/** Appends records meanwhile, so that every node keeps learning of the log. */
async function untilVotersAre(quorum: TestQuorum, leader: QuorumNode, ids: readonly number[]): Promise<void> {
  while (quorum.nodes.some((node) => `${votersOf(node).toSorted()}` !== `${ids}`)) await leader.append('x')
}

test('a single node becomes the first controller, and others join the voters automatically', async () => {
  await using quorum = await TestQuorum.of(3)
  const [first, second, third] = quorum.nodes as [QuorumNode, QuorumNode, QuorumNode]
  await runAlone(first)
  await first.append('a')
  await first.stop()
  await first.listen()

  await first.start(among(quorum, first))
  await quorum.until(() => first.leads)
  expect(first.names).toEqual(['a'])
  expect(first.driver!.kraftVersion).toBe(1)
  expect(first.driver!.describe().voters).toMatchObject([first.voter])

  await Promise.all([second, third].map((node) => node.start(among(quorum, node))))
  await untilVotersAre(quorum, first, [1, 2, 3])

  // The quorum no longer needs the first node.
  await first.stop()
  await quorum.until(() => second.leads || third.leads)
  await (second.leads ? second : third).append('b')
  await quorum.until(() => [second, third].every(({ names }) => names[0] === 'a' && names.at(-1) === 'b'))
})

test('a controller with a replaced disk replaces itself as a voter, and one that an operator removes stays out', async () => {
  await using quorum = await TestQuorum.of(3)
  const [first, second, third] = quorum.nodes as [QuorumNode, QuorumNode, QuorumNode]
  await runAlone(first)
  await first.stop()
  await first.listen()
  await first.start(among(quorum, first))
  await Promise.all([second, third].map((node) => node.start(among(quorum, node))))
  await untilVotersAre(quorum, first, [1, 2, 3])

  await third.kill()
  rmSync(third.directory, { recursive: true })
  await third.listen()
  await third.start({ ...among(quorum, third), self: { id: 3, directoryId: uuid(33) } })
  const directory = () => first.driver!.describe().voters.find(({ id }) => id === 3)?.directoryId
  while (directory() !== uuid(33)) await first.append('x')

  const request = { type: 'change-voters', change: 'remove', voter: second.voter, respondsAtOnce: false } as const
  // The previous change may not be committed yet.
  while ((await first.driver!.handle(request)).error !== ErrorCode.None) await first.append('x')
  await untilVotersAre(quorum, first, [1, 3])

  // A snapshot drops the voter sets that had the node, and the next start knows only that snapshot.
  await second.stop()
  await second.start({ ...among(quorum, second), snapshotLogBytes: 1 })
  const files = () => readdirSync(join(second.directory, '__cluster_metadata-0'))
  while (!files().includes('was-voter')) await first.append('x')
  await second.stop()
  await second.start(among(quorum, second))
  for (const name of 'abcde') await Promise.all([first.append(name), quorum.until(() => second.names.includes(name))])
  expect(votersOf(first)).toEqual([1, 3])
})

test('a node that ran alone does not start in a static quorum, which could begin without its metadata', async () => {
  await using quorum = await TestQuorum.of(3)
  const [first] = quorum.nodes as [QuorumNode]
  await runAlone(first)
  await first.append('a')
  await first.stop()
  await expect(first.start()).rejects.toThrow(/controller\.quorum\.bootstrap\.servers instead, and they join this one/)
})

/** Returns bootstrap servers on other hosts that have the node's own port. */
const onEqualPorts = (quorum: TestQuorum, node: QuorumNode) => {
  const bootstrap = [1, 2, 3].map((host) => ({ ...node.voter.endpoints[0]!, host: `127.0.0.${host}` }))
  return { cluster: { ...among(quorum, node).cluster, bootstrap } }
}

async function formatAndRunAlone(node: QuorumNode): Promise<void> {
  mkdirSync(node.directory, { recursive: true })
  await writeBootstrapCheckpoint(realEnv().disk, node.directory, [], crc32c, 0)
  await runAlone(node)
  await node.append('a')
  await node.stop()
}

test('a formatted node that ran alone by its settings becomes the first controller', async () => {
  await using quorum = await TestQuorum.of(1)
  const [node] = quorum.nodes as [QuorumNode]
  await formatAndRunAlone(node)
  await node.start(onEqualPorts(quorum, node))
  await quorum.until(() => node.leads)
  expect(node.names).toEqual(['a'])
})

test('a node that an earlier release ran alone because of its ports is rejected, and keeps its topics for a rescue', async () => {
  await using quorum = await TestQuorum.of(1)
  const [node] = quorum.nodes as [QuorumNode]
  await formatAndRunAlone(node)
  rmSync(join(node.directory, '__cluster_metadata-0', 'single-node'))
  await expect(node.start(onEqualPorts(quorum, node))).rejects.toThrow(
    /has run alone.*cluster rescue.*To join the others/,
  )
  await nameSoleVoter(realEnv(), node.directory, crc32c, node.voter)
  await node.start(onEqualPorts(quorum, node))
  await quorum.until(() => node.leads)
  expect(node.names).toEqual(['a'])
})

test('a node that ran alone does not follow other controllers as a plain broker', async () => {
  await using quorum = await TestQuorum.of(1)
  const [node] = quorum.nodes as [QuorumNode]
  await formatAndRunAlone(node)
  const cluster = { ...among(quorum, node).cluster, isVoter: false }
  await expect(node.start({ cluster })).rejects.toThrow(
    /was the only controller, so no other controller knows its topics/,
  )
})

test.each([
  ['new addresses', () => [0, 0, 0]],
  ["each other's addresses", (ports: number[]) => [...ports.slice(1), ports[0]!]],
])('voters that all get %s at once elect a leader, and the log records their endpoints', async (_, move) => {
  await using quorum = await TestQuorum.of(3)
  const { nodes } = quorum
  await runAlone(nodes[0]!)
  await nodes[0]!.stop()
  await Promise.all(nodes.map((node) => node.start(among(quorum, node))))
  await quorum.until(() => nodes[0]!.leads)
  await untilVotersAre(quorum, nodes[0]!, [1, 2, 3])
  await nodes[0]!.append('a')

  for (const node of nodes) await node.kill()
  const ports = move(nodes.map(({ portNumber }) => portNumber))
  for (const [i, node] of nodes.entries()) await Object.assign(node, { portNumber: ports[i] }).listen()
  const times = { ...QUORUM_TIMES, electionTimeoutMs: 200, fetchTimeoutMs: 600, fetchWaitMsMax: 100 }
  await Promise.all(nodes.map((node) => node.start({ ...among(quorum, node), times })))
  const logged = () => nodes[0]!.driver!.describe().voters.map(({ id, endpoints }) => `${id}@${endpoints[0]!.port}`)
  const wanted = nodes.map(({ id, portNumber }) => `${id}@${portNumber}`)
  await until(() => `${logged().toSorted()}` === `${wanted}`, 60_000)
  await quorum.until(() => nodes.every(({ names }) => names.includes('a')))
})

test('a voter of a larger quorum does not count as having run alone, even with only its own vote and a snapshot left', async () => {
  await using quorum = await TestQuorum.of(3)
  await Promise.all(quorum.nodes.map((node) => node.start({ snapshotLogBytes: 1 })))
  const leader = await quorum.leader()
  const folder = join(leader.directory, '__cluster_metadata-0')
  const isLeft = () => readdirSync(folder).some((name) => name.endsWith('.log') && !name.startsWith('0'.repeat(20)))
  while (!isLeft()) await leader.append('a')
  for (const node of quorum.nodes) await node.kill()
  await Promise.all(quorum.nodes.map((node) => node.start()))
  await (await quorum.leader()).append('b')
})

test('one of three controllers continues alone when the others are lost, and new ones join it', async () => {
  await using quorum = await TestQuorum.of(3)
  await Promise.all(quorum.nodes.map((node) => node.start()))
  await (await quorum.leader()).append('a')
  const left = quorum.nodes[0]!
  await quorum.until(() => left.names.includes('a'))
  for (const node of quorum.nodes) await node.kill()
  const env = realEnv()
  await nameSoleVoter(env, left.directory, crc32c, left.voter)
  await left.start(among(quorum, left))
  await quorum.until(() => left.leads)
  expect(left.names).toEqual(['a'])
  expect(left.driver!.describe().voters).toMatchObject([left.voter])

  const others = quorum.nodes.slice(1)
  for (const node of others) rmSync(node.directory, { recursive: true })
  await Promise.all(others.map((node) => node.start(among(quorum, node))))
  await untilVotersAre(quorum, left, [1, 2, 3])
})
