// Removes a node from the voters, or says why it keeps its vote and what the operator can do.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { removeRaftVoterApi } from '../../../base/wire/generated/81-remove-raft-voter.ts'
import { quorumFrom, quorumOf } from '../../../client/admin/health/controllers.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import type { RunOptions } from './reassignment-run.ts'

/** A live voter fetches at least every half second, so it shows within twice that time. */
const VOTER_WATCH_MS = 1000

export interface KeptVote {
  readonly text: string
  /** The reason may end by itself, so it is worth waiting. */
  readonly mayPass: boolean
}

/** Resolves to null if the node has no vote any more. */
export async function removeVoter(client: Client, node: number, clock: RunOptions['clock']): Promise<KeptVote | null> {
  const voter = await voterOf(client, node)
  if (voter === null) return null
  const kept = await checkOtherVoters(client, node, clock)
  if (kept !== null) return kept

  const { errorCode, errorMessage } = await client.request(removeRaftVoterApi, {
    clusterId: null,
    voterId: node,
    voterDirectoryId: voter.replicaDirectoryId,
  })
  if (errorCode === ErrorCode.UnsupportedVersion) {
    const text =
      `node ${node} keeps its vote, because the quorum is static: start all voters, a lost one with an empty ` +
      'directory, and run millrace feature set kraft.version=1'
    return { text, mayPass: false }
  }
  // The controller or another command may have been first.
  if (errorCode !== ErrorCode.None && (await voterOf(client, node)) !== null) throwIfError(errorCode, errorMessage)
  return null
}

export async function voterOf(client: Client, node: number) {
  return (await quorumFrom(client)).currentVoters.find(({ replicaId }) => replicaId === node) ?? null
}

/**
 * A controller of Apache Kafka removes a voter even if the others have no live majority, which stops the quorum. No
 * response tells what the active controller runs, so the command always checks.
 */
async function checkOtherVoters(client: Client, node: number, clock: RunOptions['clock']): Promise<KeptVote | null> {
  const first = await quorumFrom(client)
  if (first.currentVoters.every(({ replicaId }) => replicaId === node)) {
    const text = `node ${node} is the only voter: first add another controller (docs/cluster.md, "Add a node")`
    return { text, mayPass: false }
  }

  await clock.sleep(VOTER_WATCH_MS)
  const last = await quorumFrom(client)
  // A new leader has another clock, so the times of the two responses cannot be compared.
  const isChanged = last.leaderEpoch !== first.leaderEpoch || last.currentVoters.length !== first.currentVoters.length
  if (isChanged) return checkOtherVoters(client, node, clock)

  const others = quorumOf(last, first).voters.filter((voter) => voter.node !== node)
  const silentIds = others.filter(({ isHeard }) => !isHeard).map((voter) => voter.node)
  if (silentIds.length * 2 < others.length) return null
  const text =
    `node ${node} keeps its vote until a majority of the other voters is up: start node ${silentIds.join(' or ')}. ` +
    `For one that is gone for good, run for example millrace cluster remove ${silentIds[0]}`
  return { text, mayPass: true }
}
