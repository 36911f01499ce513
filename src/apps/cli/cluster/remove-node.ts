// Decommissions a node: reassigns its replicas, removes it from the voters, and unregisters it. A running node must be
// stopped before the last step, because it would register again. The command waits for that. A controller with a
// balancer goes on if the command ends.

import { LEAVING_AT_ONCE, LEAVING_FACTOR } from '../../../base/config/balance-definitions.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { unregisterBrokerApi } from '../../../base/wire/generated/64-unregister-broker.ts'
import { removeRaftVoterApi } from '../../../base/wire/generated/81-remove-raft-voter.ts'
import { balanceOf, setBrokerState } from '../../../client/admin/balance.ts'
import { quorumFrom, quorumOf } from '../../../client/admin/health/controllers.ts'
import { type Client, hasCode, throwIfError } from '../../../client/client.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import { findPlacement, type Placement } from './placement.ts'
import { type RunOptions, runReassignments } from './reassignment-run.ts'

const POLL_MS = 500
/** A live voter fetches at least every half second, so it shows within twice that time. */
const VOTER_WATCH_MS = 1000

/** The goal in `run` names the node as leaving. */
export async function removeNode(node: number, run: RunOptions): Promise<Result> {
  const { placement, voter } = await run.withBroker(async (client) => {
    return { placement: await findPlacement(client), voter: await voterOf(client, node) }
  })
  if (brokerOf(placement, node) === undefined && voter === null) {
    return { json: null, text: '', errors: [`the cluster has no node ${node}`] }
  }
  const delegate = delegation(node, run)
  let isVoter = voter !== null
  let lastPrompt = ''
  for (;;) {
    const { partitions, hindrances } = await runReassignments({ ...run, delegate })
    if (hindrances.length > 0) return { json: { node, isRemoved: false, hindrances }, text: '', errors: hindrances }
    if (partitions > 0) run.print(`node ${node} has no replicas any more`)
    const prompt = await run.withBroker(async (client) => {
      if (await isVoteNeeded(client, node, run.clock)) {
        return `node ${node} keeps its vote until a majority of the other voters is up: see millrace status`
      }

      await removeVoter(client, node)
      if (isVoter) run.print(`node ${node} is no longer a voter`)
      isVoter = false

      const placement = await findPlacement(client)
      const broker = brokerOf(placement, node)
      if (broker?.isServing) return `stop node ${node} now: nothing depends on it any more`
      if (broker !== undefined) {
        const { errorCode, errorMessage } = await client.request(unregisterBrokerApi, { brokerId: node })
        if (errorCode !== ErrorCode.BrokerIdNotRegistered) throwIfError(errorCode, errorMessage)
      }
      return null
    })
    if (prompt === null) return { json: { node, isRemoved: true }, text: `node ${node} is out of the cluster` }
    if (prompt !== lastPrompt) run.print(prompt)
    lastPrompt = prompt
    await run.clock.sleep(POLL_MS)
  }
}

function delegation(node: number, { goal, atOnce, print }: RunOptions) {
  let step: 'new' | 'marked' | 'seen' | 'denied' = 'new'
  return async (client: Client): Promise<readonly string[] | null> => {
    const balance = step === 'denied' ? null : await balanceOf(client)
    const state = balance?.brokers.find((each) => each.node === node)?.state
    if (balance === null || state === undefined) return null
    if (step === 'new') {
      try {
        await setBrokerState(client, node, 'leaving', {
          [LEAVING_FACTOR]: goal.replicationFactor,
          [LEAVING_AT_ONCE]: atOnce,
        })
      } catch (error) {
        if (!hasCode(error, ErrorCode.ClusterAuthorizationFailed)) throw error
        print(
          'keep this command running: the controller takes over only from a user with Alter and AlterConfigs on the cluster',
        )
        step = 'denied'
        return null
      }
      print(`node ${node} is leaving, also if this command ends. To keep it: millrace cluster undrain ${node}`)
      step = 'marked'
    } else if (state === 'leaving') step = 'seen'
    else if (step === 'seen') throw new InputError(`somebody else has ended the removal of node ${node}`)
    return balance.obstacles.filter((text) => text.startsWith(`broker ${node} is leaving`))
  }
}

/**
 * A new set of voters applies before it is committed. If it had no live majority, the quorum would stop, and could not
 * even undo the change. RemoveRaftVoter does not check that.
 */
async function isVoteNeeded(client: Client, node: number, clock: RunOptions['clock']): Promise<boolean> {
  const first = await quorumFrom(client)
  const isVoter = first.currentVoters.some(({ replicaId }) => replicaId === node)
  // The controller refuses to remove the only voter, and says so.
  if (!isVoter || first.currentVoters.length === 1) return false

  await clock.sleep(VOTER_WATCH_MS)
  const last = await quorumFrom(client)
  // A new leader has another clock, so the times of the two responses cannot be compared.
  if (last.leaderEpoch !== first.leaderEpoch) return isVoteNeeded(client, node, clock)

  const others = quorumOf(last, first).voters.filter((voter) => voter.node !== node)
  const liveCount = others.filter(({ isHeard }) => isHeard).length
  return liveCount * 2 <= others.length
}

async function removeVoter(client: Client, node: number): Promise<void> {
  const voter = await voterOf(client, node)
  if (voter === null) return
  const { errorCode, errorMessage } = await client.request(removeRaftVoterApi, {
    clusterId: null,
    voterId: node,
    voterDirectoryId: voter.replicaDirectoryId,
  })
  // The controller may have been first.
  if (errorCode !== ErrorCode.None && (await voterOf(client, node)) !== null) throwIfError(errorCode, errorMessage)
}

async function voterOf(client: Client, node: number) {
  return (await quorumFrom(client)).currentVoters.find(({ replicaId }) => replicaId === node) ?? null
}

function brokerOf({ brokers }: Placement, node: number) {
  return brokers.find(({ id }) => id === node)
}
