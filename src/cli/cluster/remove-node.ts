// Decommissions a node: reassigns its replicas, removes it from the voters, and unregisters it. A running node must be stopped before the
// last step, because it would register again. The command waits for that.
import { quorumFrom } from '../../client/admin/health/controllers.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { unregisterBrokerApi } from '../../wire/generated/64-unregister-broker.ts'
import { removeRaftVoterApi } from '../../wire/generated/81-remove-raft-voter.ts'
import type { Result } from '../remote.ts'
import { findPlacement, type Placement } from './placement.ts'
import { type RunOptions, runReassignments } from './reassignment-run.ts'

const POLL_MS = 500

/** The goal in `run` names the node as leaving. */
export async function removeNode(node: number, run: RunOptions): Promise<Result> {
  const { placement, voter } = await run.withBroker(async (client) => {
    return { placement: await findPlacement(client), voter: await voterOf(client, node) }
  })
  if (brokerOf(placement, node) === undefined && voter === null) {
    return { json: null, text: '', errors: [`the cluster has no node ${node}`] }
  }
  let isPrompted = false
  for (;;) {
    const { partitions, hindrances } = await runReassignments(run)
    if (hindrances.length > 0) return { json: { node, isRemoved: false, hindrances }, text: '', errors: hindrances }
    if (partitions > 0) run.print(`node ${node} has no replicas any more`)
    const isServing = await run.withBroker(async (client) => {
      await removeVoter(client, node, run)
      const placement = await findPlacement(client)
      const broker = brokerOf(placement, node)
      if (broker?.isServing) return true
      if (broker !== undefined) {
        const { errorCode, errorMessage } = await client.request(unregisterBrokerApi, { brokerId: node })
        throwIfError(errorCode, errorMessage)
      }
      return false
    })
    if (!isServing) return { json: { node, isRemoved: true }, text: `node ${node} is out of the cluster` }
    if (!isPrompted) run.print(`stop node ${node} now: nothing depends on it any more`)
    isPrompted = true
    await run.clock.sleep(POLL_MS)
  }
}

async function removeVoter(client: Client, node: number, { print }: RunOptions): Promise<void> {
  const voter = await voterOf(client, node)
  if (voter === null) return
  const { errorCode, errorMessage } = await client.request(removeRaftVoterApi, {
    clusterId: null,
    voterId: node,
    voterDirectoryId: voter.replicaDirectoryId,
  })
  throwIfError(errorCode, errorMessage)
  print(`node ${node} is no longer a voter`)
}

async function voterOf(client: Client, node: number) {
  return (await quorumFrom(client)).currentVoters.find(({ replicaId }) => replicaId === node) ?? null
}

function brokerOf({ brokers }: Placement, node: number) {
  return brokers.find(({ id }) => id === node)
}
