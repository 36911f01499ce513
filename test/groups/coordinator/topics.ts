// What a group machine needs beside its settings, over a table of topic ids. Every topic has six partitions unless
// `counts` has it.
import { createHash } from 'node:crypto'
import {
  type ConsumerGroupSettings,
  EMPTY_HASH,
  type GroupTopics,
  type ShareGroupSettings,
  type StreamsGroupSettings,
} from '../../../src/groups/coordinator/groups/contract.ts'
import { HeartbeatPace } from '../../../src/groups/coordinator/groups/modern/pace.ts'

export const CONSUMER_SETTINGS: ConsumerGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5000,
  assignmentIntervalMs: 0,
  regexRefreshMs: 600_000,
  maxSize: 1000,
  assignors: ['uniform', 'range'],
  allowsUpgrade: true,
  allowsDowngrade: true,
}

export const STREAMS_SETTINGS: StreamsGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5000,
  assignmentIntervalMs: 0,
  maxSize: 1000,
  standbyReplicas: 0,
  initialRebalanceDelayMs: 0,
  requiredTags: [],
  taskOffsetIntervalMs: 60_000,
  acceptableRecoveryLag: 10_000,
}

export const SHARE_SETTINGS: ShareGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5000,
  assignmentIntervalMs: 0,
  maxSize: 200,
  retryMsMax: 30_000,
}

export function surroundings(ids: ReadonlyMap<string, string>, counts: ReadonlyMap<string, number> = new Map()) {
  const shapeOf = (name: string) =>
    ids.has(name) ? { id: ids.get(name)!, partitionCount: counts.get(name) ?? 6 } : undefined
  const topics: GroupTopics = {
    idOf: (name) => ids.get(name),
    nameOf: (id) => [...ids].find(([, own]) => own === id)?.[0],
    shapeOf,
    names: () => ids.keys(),
    hashOf(names) {
      const shapes = [...names].sort().flatMap((name) => shapeOf(name) ?? [])
      return shapes.length === 0
        ? EMPTY_HASH
        : createHash('sha1').update(JSON.stringify(shapes)).digest('hex').slice(0, 16)
    },
    mayDescribe: ({ principal }, name) => principal === 'User:admin' || !name.includes('secret'),
  }
  return { topics, pace: new HeartbeatPace(), findLogStart: () => undefined }
}
