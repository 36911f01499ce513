// `work`: its options, and what has to be settled before its worker joins the share group.

import { checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { SHARE_OFFSET_RESET } from '../../base/model/protocol-values.ts'
import { RefusedError } from '../../client/client.ts'
import { isTransient } from '../../client/routing/retries.ts'
import type { Topics } from '../../client/routing/topic-leaders.ts'
import { Consumer, type ConsumerContext } from './consumer.ts'
import { DeliveryLimit } from './delivery-limit.ts'
import type { Job } from './job.ts'
import { type Handler, type MemberOptions, memberSettings } from './member-options.ts'
import { namedValues, type Opening } from './opening.ts'
import { QueueStart } from './queue-start.ts'
import type { Reports } from './reports.ts'
import { Worker } from './worker.ts'

/** The options of `work`. */
export interface WorkOptions extends MemberOptions {
  /** Jobs that are acquired before a handler is free; 0 by default. Short jobs go much faster with some hundreds. */
  readonly prefetch?: number
  /**
   * A job whose handler has thrown waits this long, and four times as long after each further failure. The default is a
   * second.
   */
  readonly backoffMs?: number
  /** Group configs that are set before the worker joins, such as `share.auto.offset.reset`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

const WORK_OPTIONS = { prefetch: null, backoffMs: null, config: ['object'] } as const
const DELIVERY_LIMIT = 'share.delivery.count.limit'

/** @internal */
export function work<Value>(context: ConsumerContext, options: WorkOptions, handler: Handler<Job<Value>>): Consumer {
  const settings = memberSettings('work', context.schemas, options, WORK_OPTIONS, handler)
  const { prefetch = 0, backoffMs = 1000, config } = options
  checkWholeNumber('prefetch', prefetch, 0, 10_000)
  checkWholeNumber('backoffMs', backoffMs, 0, TIMER_MS_MAX)
  const { group } = settings
  const queueStart = new QueueStart(context, settings)

  async function beginWithCall(reset: string | null | undefined, topics: Topics, opening: Opening, reports: Reports) {
    if (reset !== 'latest' && reset !== undefined) return null
    // Where the config cannot be read, it may say `earliest`. A leader takes a mere proposal only if it does not.
    await opening
      .retry(`group ${group}`, () => queueStart.prepare(topics, reset === 'latest'))
      .catch((error) =>
        reports.notify(`if it is new, it may begin only with the jobs after ready(): ${refusalOf(error)}`),
      )
    return queueStart
  }

  return new Consumer(context, settings, {
    isShared: true,
    afterStart: () => queueStart.endWatch(),
    async start(topics, opening, reports) {
      if (config !== undefined) await opening.configureGroup(group, config, [...topics.values()])
      const readConfigs = () => opening.groupConfigs(group).catch((error) => void refusalOf(error))
      const configs = await readConfigs()
      // The broker that has responded may not have the worker's own configs yet, and `latest` would then skip the
      // backlog.
      for (const { name, value } of namedValues(config ?? {})) configs?.set(name, value)
      const start = await beginWithCall(configs?.get(SHARE_OFFSET_RESET), topics, opening, reports)
      const deliveryLimit = new DeliveryLimit(limitIn(configs), async () => limitIn(await readConfigs()))
      const all = { ...settings, prefetch, backoffMs, deliveryLimit, queueStart: start }
      return new Worker(context, all, topics, reports, handler as Handler<Job<unknown>>)
    },
  })
}

function limitIn(configs: ReadonlyMap<string, string | null> | undefined): number | null {
  return Number(configs?.get(DELIVERY_LIMIT)) || null
}

/** A missing right, or an older broker, keeps no worker from working. Any other error is passed on. */
function refusalOf(error: unknown): string {
  if (isTransient(error) || !(error instanceof RefusedError)) throw error
  return (error as RefusedError).message
}
