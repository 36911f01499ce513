// Starts a node: a broker, a controller, or the broker of an engine. local-broker.ts has a broker's life.
import type { Settings } from '../../base/config/settings.ts'
import type { Log } from '../../base/observe/log.ts'
import type { RequestFaults } from '../net/requests.ts'
import type { CallingThread } from './calling-thread.ts'
import { startController } from './controller-node.ts'
import type { EngineBroker } from './engine-broker.ts'
import { LocalBroker, type WantedTopic } from './local-broker.ts'
import type { LoneBroker, RunningNode } from './running-node.ts'
import type { ShardsPlace } from './threads/broker-shards.ts'

/** With `where` = `here` the broker has one shard, whatever the settings say. Only such a broker takes `faults`. */
export function startBroker(
  settings: Settings,
  log: Log,
  where: ShardsPlace = 'workers',
  faults?: RequestFaults,
): Promise<RunningNode> {
  if (!settings['process.roles'].includes('broker')) return startController(settings, log)
  return start(new LocalBroker(settings, log, where, null, faults))
}

/** Starts a single node, and creates those of the topics that it lacks. */
export function startLoneBroker(
  settings: Settings,
  log: Log,
  where: ShardsPlace,
  topics: readonly WantedTopic[],
): Promise<LoneBroker> {
  return start(new LocalBroker(settings, log, where, null), topics)
}

/** Starts a broker for the engine on the calling thread. */
export function startForEngine(
  settings: Settings,
  log: Log,
  where: 'workers' | 'here',
  engine: CallingThread,
): Promise<EngineBroker> {
  return start(new LocalBroker(settings, log, where, engine))
}

async function start(broker: LocalBroker, topics: readonly WantedTopic[] = []): Promise<LocalBroker> {
  try {
    await broker.start()
    if (topics.length > 0) await broker.createTopics(topics)
    return broker
  } catch (error) {
    await broker.abandon()
    throw error
  }
}
