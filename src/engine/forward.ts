// Copies a local topic to a cluster, at least once and in order. A consumer group remembers how far it has come.
import { AppendRefusedError, EngineClosedError, RecordTooLargeError } from '../client/log/errors.ts'
import { partitionOfKey } from '../client/partitioner.ts'
import { checkOptions } from '../config/options.ts'
import { groupBy } from '../lib/group-by.ts'
import { TIMER_MS_MAX } from '../lib/timers.ts'
import { type ConnectOptions, remoteLogOf } from '../node-api/connect.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { ConsumedBatch } from '../node-api/consuming.ts'
import type { Log } from '../node-api/log.ts'

/** The options of `Engine.forward`. */
export interface ForwardOptions {
  /** The remote topic. The default is the local one's name. */
  readonly to?: string | undefined
  /** The local group that has the position. The default is `millrace-forward.TOPIC.TO`. Each destination needs its own. */
  readonly group?: string | undefined
}

const PARTITIONS_AT_ONCE = 8
const CLOSE_MS = 2000
/** Two members of one group would each forward only some partitions. */
const groupsInUse = new WeakMap<Log, Set<string>>()

/** @internal */
export function forward(
  local: Log,
  topic: string,
  remote: Log | ConnectOptions,
  options: ForwardOptions,
  notify: (message: string) => void,
): Consumer {
  checkOptions('forward', options, { to: ['string'], group: ['string'] })
  const { to = topic, group = `millrace-forward.${topic}.${to}` } = options
  const groups = groupsInUse.get(local) ?? new Set()
  if (groups.has(group)) throw new TypeError(`${topic} is being forwarded already: give each destination its own group`)
  // A send that never times out is never repeated as a new one, so an outage makes no duplicates.
  const own = isLog(remote) ? null : remoteLogOf({ onNotice: notify, sendTimeoutMs: TIMER_MS_MAX, ...remote })
  const onError = (error: unknown) => {
    // Every retry would copy the records beside a refused one again.
    if ([RecordTooLargeError, AppendRefusedError, EngineClosedError].some((Final) => error instanceof Final))
      throw error
    notify(`forwarding ${topic}: ${(error as Error).message}`)
  }
  const limits = { concurrency: PARTITIONS_AT_ONCE, handlerTimeoutMs: TIMER_MS_MAX, closeTimeoutMs: CLOSE_MS }
  const consumer = local.consumeBatches({ ...limits, group, topics: [topic], onError }, (batch) =>
    copy(batch, own ?? (remote as Log), to),
  )
  groupsInUse.set(local, groups.add(group))
  consumer.onEnd = () => {
    groups.delete(group)
    own?.abort(new EngineClosedError('the forwarding has ended'))
  }
  return consumer
}

/** A key chooses its partition there. Other records of a partition stay together. */
async function copy({ partition, records }: ConsumedBatch, remote: Log, to: string): Promise<void> {
  const target = await remote.topic(to)
  const { partitions } = target
  const parts = groupBy(records, ({ key }) => (key === null ? partition % partitions : partitionOfKey(key, partitions)))
  const ends = await Promise.allSettled(Array.from(parts, ([index, part]) => target.appendMany(index, part)))
  for (const end of ends) if (end.status === 'rejected') throw end.reason
}

function isLog(remote: Log | ConnectOptions): remote is Log {
  if (typeof remote !== 'object' || remote === null)
    throw new TypeError('forward takes a log, or the options of connect')
  return 'consume' in remote
}
