import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NotLeaderError } from '../../src/cluster/raft/proposals.ts'
import { type QuorumNode, TestQuorum } from './quorum-nodes.ts'

const filesOf = (node: QuorumNode, ending: string) => {
  const folder = join(node.directory, '__cluster_metadata-0')
  return readdirSync(folder)
    .filter((name) => name.endsWith(ending))
    .map((name) => readFileSync(join(folder, name)))
}

test('three nodes elect a leader and replicate its log byte for byte, and another leads at once when it stops', async () => {
  await using quorum = await TestQuorum.of(3)
  await Promise.all(quorum.nodes.map((node) => node.start()))
  const first = await quorum.leader()
  await Promise.all([first.append('a'), first.append('b', 'c'), first.append('d')])
  await quorum.until(() => quorum.nodes.every(({ names }) => names.join('') === 'abcd'))
  const logs = quorum.nodes.map((node) => Buffer.concat(filesOf(node, '.log')))
  expect(logs[1]).toEqual(logs[0])
  expect(logs[2]).toEqual(logs[0])

  const others = quorum.nodes.filter((node) => node !== first)
  expect(others.map(({ leader }) => leader?.leaderId)).toEqual([first.id, first.id])
  await expect(others[0]!.append('x')).rejects.toThrow(NotLeaderError)
  const described = first.driver!.describe()
  expect(described.voters.map(({ id }) => id)).toEqual([1, 2, 3])
  expect(described.highWatermark).toBe(first.driver!.endOffset)

  await first.stop()
  const second = await quorum.leader()
  expect(second.leader!.epoch).toBeGreaterThan(described.epoch)
  await second.append('e')
  await quorum.until(() => others.every(({ names }) => names.join('') === 'abcde'))
})

test('a killed leader comes back and truncates its uncommitted records', async () => {
  await using quorum = await TestQuorum.of(3)
  await Promise.all(quorum.nodes.map((node) => node.start()))
  const old = await quorum.leader()
  await old.append('a')
  const others = quorum.nodes.filter((node) => node !== old)
  for (const node of others) await node.kill()
  const lost = old.append('lost').catch((error: unknown) => error)
  await old.kill()
  expect(await lost).toBeInstanceOf(NotLeaderError)

  await Promise.all(others.map((node) => node.start()))
  const next = await quorum.leader()
  await next.append('b')
  await old.start()
  await quorum.until(() => quorum.nodes.every(({ names }) => names.join('') === 'ab'))
  expect(Buffer.concat(filesOf(old, '.log'))).toEqual(Buffer.concat(filesOf(next, '.log')))
  expect(Buffer.concat(filesOf(old, '.log')).includes('lost')).toBe(false)
})

test('a node without a log fetches the leader’s snapshot, and restarts from it', async () => {
  await using quorum = await TestQuorum.of(3)
  await Promise.all(quorum.nodes.slice(0, 2).map((node) => node.start({ snapshotLogBytes: 500 })))
  const leader = await quorum.leader()
  const names = Array.from({ length: 30 }, (_, i) => String.fromCharCode(97 + i))
  for (const name of names) await leader.append(name)
  const late = quorum.nodes[2]!
  await late.start()
  await quorum.until(() => late.names.join('') === names.join(''))
  expect(late.snapshotsTaken).toBe(1)
  expect(filesOf(late, '.checkpoint')).toHaveLength(1)
  await leader.append('after')
  await quorum.until(() => late.names.at(-1) === 'after')

  await late.kill()
  await late.start()
  await quorum.until(() => late.names.join('') === [...names, 'after'].join(''))
})
