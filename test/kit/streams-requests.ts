// The parts of StreamsGroupHeartbeat requests.
import type { Subtopology, TopicInfo, Topology } from '../../src/base/wire/generated/88-streams-group-heartbeat.ts'

/** A heartbeat that changes nothing, without the member's group, id and epoch. */
export const STREAMS_UNCHANGED = {
  endpointInformationEpoch: -1,
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  topology: null,
  activeTasks: null,
  standbyTasks: null,
  warmupTasks: null,
  processId: null,
  userEndpoint: null,
  clientTags: null,
  taskOffsets: null,
  taskEndOffsets: null,
  shutdownApplication: false,
}

export function joining(topology: Topology, processId: string) {
  return {
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    topology,
    processId,
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
  }
}

export function subtopology(subtopologyId: string, fields: Partial<Subtopology>): Subtopology {
  const topics = { sourceTopics: [], sourceTopicRegex: [], stateChangelogTopics: [] }
  return {
    subtopologyId,
    ...topics,
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...fields,
  }
}

export function internal(name: string, partitions = 0): TopicInfo {
  return { name, partitions, replicationFactor: 0, topicConfigs: [] }
}
