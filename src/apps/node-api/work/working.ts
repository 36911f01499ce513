// `work`: its options, and what has to be settled before its worker joins the share group.

import { DEAD_LETTERS_COPY, DEAD_LETTERS_TOPIC } from '../../../base/config/groups/dead-letter-topics.ts'
import { checkWholeNumber } from '../../../base/config/options.ts'
import { SHARE_OFFSET_RESET } from '../../../base/model/protocol-values.ts'
import { RefusedError } from '../../../client/client.ts'
import { isTransient } from '../../../client/routing/retries.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import { Consumer, type ConsumerContext } from '../consumer.ts'
import { type Handler, type MemberOptions, memberSettings } from '../member-options.ts'
import { type GivenConfigs, namedValues, type Opening } from '../opening.ts'
import type { Reports } from '../reports.ts'
import { DeliveryLimit } from './delivery-limit.ts'
import type { Job } from './job.ts'
import { QueueStart } from './queue-start.ts'
import { Worker } from './worker.ts'

/** The options of `work`. */
export interface WorkOptions extends MemberOptions {
  /** Jobs that are acquired before a handler is free; 0 by default. Short jobs go much faster with some hundreds. */
  readonly prefetch?: number | undefined
  /** Group configs that are set before the worker joins, such as `share.auto.offset.reset`. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined
}

const WORK_OPTIONS = { prefetch: null, config: ['object'] } as const
const DELIVERY_LIMIT = 'share.delivery.count.limit'
const DELAY_LIMIT = 'millrace.share.delay.max.ms'
/** No group takes a lower limit. A worker rejects its job itself at a lower `maxAttempts`. */
const DELIVERY_LIMIT_MIN = 2

/** @internal */
export function work(context: ConsumerContext, options: WorkOptions, handler: Handler<never>): Consumer {
  const settings = memberSettings('work', context.schemas, options, WORK_OPTIONS, handler)
  const { prefetch = 0 } = options
  checkWholeNumber('prefetch', prefetch, 0, 10_000)
  const config = groupConfigsOf(options)
  const { group, deadLetterTopic } = settings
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
    async deadLetterTopicOf(opening) {
      const named = config[DEAD_LETTERS_TOPIC]
      // Only a pattern could take the topic by mistake.
      if (named !== undefined || settings.topics.every((each) => typeof each === 'string')) return named?.toString()
      return (await opening.optionalGroupConfigs(group))?.get(DEAD_LETTERS_TOPIC) ?? undefined
    },
    async start(topics, opening, reports) {
      if (deadLetterTopic !== undefined) await opening.prepareShareLetters(deadLetterTopic)
      if (Object.keys(config).length > 0) await opening.configureGroup(group, config, [...topics.values()])
      const configs = await opening.optionalGroupConfigs(group)
      // The broker that has responded may not have the worker's own configs yet, and `latest` would then skip the
      // backlog.
      for (const { name, value } of namedValues(config)) configs?.set(name, value)
      const start = await beginWithCall(configs?.get(SHARE_OFFSET_RESET), topics, opening, reports)
      const deliveryLimit = new DeliveryLimit(limitIn(configs), async () =>
        limitIn(await opening.optionalGroupConfigs(group)),
      )
      const delayMsMax = Number(configs?.get(DELAY_LIMIT)) || 0
      const all = { ...settings, prefetch, delayMsMax, deliveryLimit, queueStart: start }
      return new Worker(context, all, topics, reports, handler as Handler<Job<unknown>>)
    },
  })
}

/**
 * The brokers count a job's deliveries and write its dead letter, so that both also happen when its worker is killed.
 * So the options for failures become configs of the group.
 */
function groupConfigsOf({ config = {}, maxAttempts, deadLetterTopic }: WorkOptions): GivenConfigs {
  if (maxAttempts === Number.POSITIVE_INFINITY)
    throw new RangeError("maxAttempts is Infinity, but a share group limits a job's deliveries")
  const implied = {
    ...(maxAttempts !== undefined && { [DELIVERY_LIMIT]: Math.max(maxAttempts, DELIVERY_LIMIT_MIN) }),
    ...(deadLetterTopic !== undefined && { [DEAD_LETTERS_TOPIC]: deadLetterTopic, [DEAD_LETTERS_COPY]: true }),
  }
  for (const { name, value } of namedValues(implied)) {
    if (name in config && `${config[name]}` !== value)
      throw new TypeError(`config has ${name}=${config[name]}, but maxAttempts and deadLetterTopic need ${value}`)
  }
  return { ...config, ...implied }
}

function limitIn(configs: ReadonlyMap<string, string | null> | undefined): number | null {
  return Number(configs?.get(DELIVERY_LIMIT)) || null
}

/** A missing right, or an older broker, keeps no worker from working. Any other error is passed on. */
function refusalOf(error: unknown): string {
  if (isTransient(error) || !(error instanceof RefusedError)) throw error
  return (error as RefusedError).message
}
