// Node 2 is the only voter of its quorum, and queries a bootstrap server whose responses the test supplies.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { describeCluster } from '../../../src/client/apis.ts'
import type { QuorumClient } from '../../../src/cluster/raft/connections-driver.ts'
import { RivalQuorums } from '../../../src/server/broker/control/rival-quorums.ts'
import { uuid } from '../../cluster/metadata/records.ts'

const self = { id: 2, directoryId: uuid(2) }

interface Other {
  readonly voters: readonly number[]
  readonly clusterId?: string
  readonly errorCode?: ErrorCode
}

/** The other node comes up after this one. Resolves to what this one does about it. */
async function meet({ voters, clusterId = 'ours', errorCode = ErrorCode.None }: Other): Promise<string> {
  const currentVoters = voters.map((id) => ({ replicaId: id, replicaDirectoryId: uuid(id) }))
  const quorum = { topics: [{ partitions: [{ errorCode, leaderId: voters[0], currentVoters }] }] }
  const client = { request: async (api: unknown) => (api === describeCluster ? { clusterId } : quorum), close() {} }
  let outcome = 'nothing'
  let wake: (() => void) | null = null
  const rivals = new RivalQuorums({
    clock: { nowMs: () => 0, wallMs: () => 0, sleep: () => new Promise((resolve) => (wake = resolve)) },
    self,
    clusterId: 'ours',
    servers: [{ host: 'other', port: 9093 }],
    voters: () => [self],
    connect: async () => (wake === null ? Promise.reject(new Error('down')) : (client as unknown as QuorumClient)),
    onProblem: () => (outcome = 'warns'),
    onFatal: () => (outcome = 'ends'),
  })
  await rivals.start()
  wake!()
  await new Promise(setImmediate)
  return outcome
}

test.each<[string, Other, string]>([
  ['the only voter, with a lower id', { voters: [1] }, 'ends'],
  ['the only voter, with a higher id', { voters: [3] }, 'warns'],
  ['the leader of two voters', { voters: [3, 4] }, 'ends'],
  ['this node under another name', { voters: [2] }, 'nothing'],
  ['no leader', { voters: [1], errorCode: ErrorCode.NotLeaderOrFollower }, 'nothing'],
  ['of another cluster', { voters: [1], clusterId: 'theirs' }, 'nothing'],
])('a bootstrap server that is %s', async (_, other, outcome) => {
  expect(await meet(other)).toBe(outcome)
})
