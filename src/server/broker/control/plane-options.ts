// Translates the node's settings into the options of the metadata quorum and of the controller.

import type { Settings } from '../../../base/config/settings.ts'
import { type Uuid, ZERO_UUID } from '../../../base/model/uuid.ts'
import type { Endpoint } from '../../../cluster/raft/machine/replicas.ts'
import { withListenerFirst } from '../../../cluster/raft/machine/replicas.ts'
import { QUORUM_TIMES } from '../../../cluster/raft/quorum-start.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { CONTROL_FEATURES } from '../features.ts'
import { advertisedOf, type BoundListener } from '../listeners.ts'
import type { ControlPlaneOptions } from './control-plane.ts'

/**
 * `controllers` are this node's controller listeners. `incarnationId` belongs to the broker in this process, if there
 * is one.
 */
export function planeOptions(
  settings: Settings,
  { metadata, ignoresCase }: Pick<DataDirectories, 'metadata' | 'ignoresCase'>,
  controllers: readonly BoundListener[],
  incarnationId?: Uuid,
): Omit<ControlPlaneOptions, 'env' | 'crc32c'> {
  const { path, nodeId, directoryId, clusterId } = metadata
  return {
    ...quorumOptions(settings, controllers),
    guardedSettings: settings,
    logDirectory: path,
    nodeId,
    directoryId,
    clusterId,
    settings: { ...controllerSettings(settings, clusterId, incarnationId), ignoresCase },
  }
}

function quorumOptions(
  settings: Settings,
  controllers: readonly BoundListener[],
): Pick<ControlPlaneOptions, 'cluster' | 'times' | 'segmentBytesMax' | 'snapshotLogBytes'> {
  const { cluster } = settings
  const sizes = {
    segmentBytesMax: settings['metadata.log.segment.bytes'],
    snapshotLogBytes: settings['metadata.log.max.record.bytes.between.snapshots'],
  }
  if (cluster === null) return sizes
  const name = settings['controller.listener.names'][0]!
  const endpointOf = ({ host, port }: Omit<Endpoint, 'name'>): Endpoint => ({ name, host, port })
  return {
    ...sizes,
    cluster: {
      staticVoters:
        cluster.voters.length === 0
          ? null
          : cluster.voters.map((voter) => ({ id: voter.id, directoryId: ZERO_UUID, endpoints: [endpointOf(voter)] })),
      bootstrap: cluster.bootstrap.map(endpointOf),
      endpoints: withListenerFirst(advertisedOf(settings, controllers), name),
      isVoter: settings['process.roles'].includes('controller'),
      isBroker: settings['process.roles'].includes('broker'),
      isSoleController: cluster.isSoleController,
      joinsByItself: settings['controller.quorum.auto.join.enable'],
    },
    times: {
      ...QUORUM_TIMES,
      electionTimeoutMs: settings['controller.quorum.election.timeout.ms'],
      fetchTimeoutMs: settings['controller.quorum.fetch.timeout.ms'],
      requestTimeoutMs: settings['controller.quorum.request.timeout.ms'],
    },
  }
}

const PARTITIONS_PER_COMMAND_MAX = 200_000

function controllerSettings(
  settings: Settings,
  clusterId: string,
  incarnationId?: Uuid,
): ControlPlaneOptions['settings'] {
  const { cluster } = settings
  const ifGiven = (key: 'default.replication.factor' | 'min.insync.replicas') =>
    settings.given[key] === undefined ? null : settings[key]
  return {
    partitionCountDefault: settings['num.partitions'],
    replicationFactorDefault: ifGiven('default.replication.factor'),
    deleteTopicEnable: settings['delete.topic.enable'],
    protectsNewTopics: settings['millrace.deletion.protected.default'],
    partitionsPerCommandMax: PARTITIONS_PER_COMMAND_MAX,
    limits: {
      topicsMax: settings['millrace.metadata.topics.max'],
      partitionsMax: settings['millrace.metadata.partitions.max'],
      bytesMax: settings['millrace.metadata.bytes.max'],
    },
    rules: CONTROL_FEATURES.map(({ rules }) => rules),
    cluster:
      cluster === null
        ? null
        : {
            clusterId,
            nodeId: settings['node.id'],
            ...(incarnationId !== undefined && { incarnationId }),
            hasBalancer: true,
            sessionTimeoutMs: settings['broker.session.timeout.ms'],
            balanceIntervalMs: settings['auto.leader.rebalance.enable']
              ? settings['leader.imbalance.check.interval.seconds'] * 1000
              : Number.POSITIVE_INFINITY,
            uncleanElectionIntervalMs: settings['unclean.leader.election.interval.ms'],
            inSyncMinDefault: ifGiven('min.insync.replicas'),
            isUncleanElectionDefault: settings.given['unclean.leader.election.enable'] === 'true',
          },
  }
}
