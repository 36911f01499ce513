// The settings of nodes, which millrace and Apache Kafka share.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from './ports.ts'

export type NodeSettings = Readonly<Record<string, string | number | boolean>>

export const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

/** Sessions last three seconds, and the offsets topic is small. */
export const QUICK_SETTINGS: NodeSettings = {
  'broker.heartbeat.interval.ms': 500,
  'broker.session.timeout.ms': 3000,
  'offsets.topic.num.partitions': 3,
  'offsets.topic.replication.factor': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  // Retention does not run. It would delete the records of `batchOf`, whose timestamps are old.
  'log.initial.task.delay.ms': 86_400_000,
}

/**
 * Segments roll and journals wrap within seconds, so that a fault meets a checkpoint, a new segment or a request
 * between shards.
 */
export const STRESS_SETTINGS: NodeSettings = {
  'millrace.shards': 3,
  'millrace.shards.gather.ms': -1,
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 510_000,
  'log.segment.bytes': 1 << 20,
  'log.roll.ms': 5000,
}

/** Returns `key=value` for each setting. */
export function propertiesOf(settings: NodeSettings): string[] {
  return Object.entries(settings).map(([key, value]) => `${key}=${value}`)
}

export function isFormatted(settings: NodeSettings): boolean {
  return `${settings['log.dirs']}`.split(',').every((directory) => existsSync(join(directory, 'meta.properties')))
}

/**
 * Returns the quick settings of a node whose cluster is put together by hand. `voters` is `controller.quorum.voters`.
 */
export function nodeSettings(base: string, id: number, voters: string, settings: NodeSettings = {}): NodeSettings {
  return {
    'node.id': id,
    'controller.quorum.voters': voters,
    'controller.listener.names': 'CONTROLLER',
    'log.dirs': join(base, `node-${id}`),
    ...QUICK_SETTINGS,
    ...settings,
  }
}

/** Returns Kafka's usual settings for a single node, which names itself as the only voter. */
export async function soleController(port = 0): Promise<NodeSettings> {
  const controller = `127.0.0.1:${await freePort()}`
  return {
    listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://${controller}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@${controller}`,
  }
}
