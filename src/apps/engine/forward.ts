// Copies a local topic to a cluster, at least once and in order. A consumer group remembers how far it has come.

import { HELD_TOPICS } from '../../base/config/groups/group-configs.ts'
import { checkOptions } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { CONFIG_APPEND } from '../../base/model/protocol-values.ts'
import { editConfigs } from '../../client/admin/configs.ts'
import { EngineClosedError } from '../../client/log/errors.ts'
import { type ConnectOptions, remoteLogOf } from '../node-api/connect.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { Log } from '../node-api/log.ts'
import { Copier } from './copier.ts'
import { type Connect, dialEngine, newClientId } from './local-log.ts'
import { passLostRanges } from './lost-ranges.ts'

/** The options of `Engine.forward`. */
export interface ForwardOptions {
  /** The remote topic. The default is the local one's name. */
  readonly to?: string | undefined
  /**
   * The local group that has the position. The default is `millrace-forward.TOPIC.TO`. Each destination needs its own.
   */
  readonly group?: string | undefined
}

/** @internal The engine whose records are forwarded. */
export interface ForwardSource {
  readonly log: Log
  readonly connect: Connect
  readonly notify: (message: string) => void
  /** The engine must not close before this promise has settled. */
  readonly onHolding?: (holding: Promise<unknown>) => void
}

const PARTITIONS_AT_ONCE = 8
const CLOSE_MS = 2000
/** Two members of one group would each forward only some partitions. */
const groupsInUse = new WeakMap<Log, Set<string>>()

/** @internal */
export function forward(
  { log: local, connect, notify, onHolding }: ForwardSource,
  topic: string,
  remote: Log | ConnectOptions,
  options: ForwardOptions,
): Consumer {
  checkOptions('forward', options, { to: ['string'], group: ['string'] })
  const { to = topic, group = `millrace-forward.${topic}.${to}` } = options
  const groups = groupsInUse.get(local) ?? new Set()
  if (groups.has(group)) throw new TypeError(`${topic} is being forwarded already: give each destination its own group`)
  // A send that never times out is never repeated as a new one, so an outage makes no duplicates.
  const own = isLog(remote) ? null : remoteLogOf({ onNotice: notify, sendTimeoutMs: TIMER_MS_MAX, ...remote }, true)
  const onError = (error: unknown) => {
    if (error instanceof EngineClosedError) throw error
    notify(`forwarding ${topic}: ${(error as Error).message}`)
  }
  const limits = { concurrency: PARTITIONS_AT_ONCE, handlerTimeoutMs: TIMER_MS_MAX, closeTimeoutMs: CLOSE_MS }
  const copier = new Copier({
    local,
    remote: own ?? (remote as Log),
    to,
    group,
    notify: (message) => notify(`forwarding ${topic}: ${message}`),
    onSetAside: ({ partition, offset }, error, where) =>
      consumer.reports.onGivenUp(
        { topic, partition, offset, attempts: 1, error },
        `and is set aside in ${where}: ${error.message}`,
      ),
  })
  const consumer: Consumer = local.consumeBatches(
    { ...limits, group, topics: [topic], holdRetention: true, onError },
    (batch, signal) => copier.copy(batch, signal),
  )
  onHolding?.(holdAtOnce(connect, group, topic))
  consumer.mayAbort = true
  passLostRanges(consumer, connect)
  groupsInUse.set(local, groups.add(group))
  consumer.onEnd = () => {
    groups.delete(group)
    own?.abort(new EngineClosedError('the forwarding has ended'))
  }
  return consumer
}

/** The consumer takes the hold too, and tells of a failure. But the program may close before that has started. */
async function holdAtOnce(connect: Connect, group: string, topic: string): Promise<void> {
  const ending = new AbortController()
  try {
    const engine = await dialEngine(connect, newClientId('engine'), ending.signal)
    await editConfigs(engine, { group }, [{ name: HELD_TOPICS, value: topic, configOperation: CONFIG_APPEND }])
  } finally {
    ending.abort()
  }
}

function isLog(remote: Log | ConnectOptions): remote is Log {
  if (typeof remote !== 'object' || remote === null)
    throw new TypeError('forward takes a log, or the options of connect')
  return 'consume' in remote
}
