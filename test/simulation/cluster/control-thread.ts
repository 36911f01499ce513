// The control plane of a simulated node. It is the production code, with its log on the node's fake disk, and the other
// nodes behind the simulated network.

import type { Env } from '../../../src/base/lib/env.ts'
import type { Uuid } from '../../../src/base/model/uuid.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { ConnectionError } from '../../../src/client/connection.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import { formatDirectories } from '../../../src/cluster/raft/store/format-directories.ts'
import { ControlPlane, type ControlPlaneOptions } from '../../../src/server/broker/control/control-plane.ts'
import { CONTROL_FEATURES } from '../../../src/server/broker/features.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { connectNode } from '../quorum-peers.ts'
import type { SimulatedBroker } from './broker.ts'
import type { World } from './world.ts'

export const BROKERS = [1, 2, 3]
export const DIRECTORY = 'data'
export const CLUSTER = { clusterId: 'the-cluster', listenerName: 'CONTROLLER' }
const { crc32c } = loadNative()
/** Histories are short, so a lost leader must be detected quickly. */
const TIMES = {
  electionTimeoutMs: 300,
  fetchTimeoutMs: 600,
  fetchWaitMsMax: 150,
  requestTimeoutMs: 600,
  retryMs: 20,
  deadLeaderMs: 50,
}

export const directoryIdOf = (id: number) => uuid(5000 + id)
const voters: readonly Voter[] = BROKERS.map((id) => ({
  id,
  directoryId: directoryIdOf(id),
  endpoints: [{ name: CLUSTER.listenerName, host: 'simulated', port: id }],
}))

export function envOf(world: World, disk: Env['disk']): Env {
  return {
    disk,
    clock: {
      nowMs: () => world.agenda.nowMs,
      wallMs: () => world.wallMs,
      sleep: (ms) => world.sleep(ms),
    },
    random: { uint32: world.random, bytes: (count) => Uint8Array.from({ length: count }, () => world.random()) },
  }
}

export async function formatDisk(
  world: World,
  disk: FakeDisk,
  nodeId: number,
  records: MetadataRecord[],
): Promise<void> {
  await formatDirectories(envOf(world, disk), crc32c, {
    clusterId: CLUSTER.clusterId,
    nodeId,
    paths: [DIRECTORY],
    records,
    voters: world.setup.isQuorumDynamic ? voters : null,
    keepsFormatted: false,
  })
  disk.syncNames()
}

export function startPlane(
  world: World,
  broker: SimulatedBroker,
  incarnationId: Uuid,
  options: Pick<ControlPlaneOptions, 'env' | 'onBatch' | 'onLeader'>,
): Promise<ControlPlane> {
  const { id } = broker
  const { isQuorumDynamic, snapshotLogBytes } = world.setup
  const { endpoints } = voters.find((voter) => voter.id === id)!
  return ControlPlane.start({
    ...options,
    logDirectory: DIRECTORY,
    nodeId: id,
    directoryId: directoryIdOf(id),
    clusterId: CLUSTER.clusterId,
    crc32c,
    settings: {
      partitionCountDefault: 1,
      replicationFactorDefault: 3,
      deleteTopicEnable: true,
      partitionsPerCommandMax: 10_000,
      rules: CONTROL_FEATURES.map(({ rules }) => rules),
      cluster: {
        clusterId: CLUSTER.clusterId,
        nodeId: id,
        incarnationId,
        sessionTimeoutMs: world.sessionMs,
        balanceIntervalMs: 3000,
        uncleanElectionIntervalMs: Number.POSITIVE_INFINITY,
        inSyncMinDefault: 1,
        isUncleanElectionDefault: false,
      },
    },
    cluster: {
      staticVoters: isQuorumDynamic ? null : voters,
      bootstrap: isQuorumDynamic ? voters.flatMap((voter) => voter.endpoints) : [],
      endpoints,
      isVoter: true,
    },
    times: TIMES,
    snapshotLogBytes,
    connect: ({ port }, _clientId, timeoutMs) => {
      const to = world.brokers[port - 1]!
      return connectNode({ cluster: CLUSTER, from: broker, to, timeoutMs, cross: (...way) => cross(world, ...way) })
    },
  })
}

async function cross(world: World, from: SimulatedBroker, to: SimulatedBroker, timeoutMs: number): Promise<void> {
  const { network } = world
  await new Promise<void>((resolve) => network.after(resolve))
  if (to.hasPower && !network.areDivided(from.id, to.id)) return
  await world.sleep(timeoutMs)
  throw new ConnectionError('no response in time')
}
