// Opens a table: checks its options, creates its topic if needed, and loads it.

import type { LogHost } from '../../../apps/node-api/node-api-feature.ts'
import { Opening } from '../../../apps/node-api/opening.ts'
import type { JsonOptions } from '../../../apps/node-api/values.ts'
import { checkOptions, checkWholeNumber } from '../../../base/config/options.ts'
import { within } from '../../../base/lib/within.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { TopicNotFoundError } from '../../../client/log/errors.ts'
import { TableError, withRights } from './errors.ts'
import { defaultBytesMax } from './memory.ts'
import type { TableOptions } from './shapes.ts'
import { checkTtl, Table } from './table.ts'
import { configsOfNewTopic } from './topic-rules.ts'
import { Values } from './values.ts'

const ID_WINDOW_MS = 600_000
const ID_WINDOW_MS_MAX = 365 * 86_400_000
const TIMEOUT_MS_MAX = 2 ** 30
/** `log.topic` checks the options without a kind. */
const OPTIONS = {
  partitions: null,
  replicas: null,
  config: ['object'],
  schema: null,
  json: null,
  partitioner: null,
  reduce: ['function'],
  idWindowMs: null,
  ttlMs: null,
  bytesMax: null,
  timeoutMs: null,
  acceptLoss: ['boolean'],
} as const

type AnyOptions = TableOptions<unknown, unknown> & Partial<JsonOptions>

export async function openTable(host: LogHost, name: string, options: AnyOptions): Promise<Table<unknown, unknown>> {
  const { router, schemas, budget, sendTimeoutMs, attached } = host.client()
  checkOptions('log.table', options, OPTIONS)
  const { reduce, idWindowMs = ID_WINDOW_MS, bytesMax = defaultBytesMax(), acceptLoss = false, ...others } = options
  const { timeoutMs = Math.min(sendTimeoutMs, TIMEOUT_MS_MAX), ttlMs, ...ofTopic } = others
  checkTtl(ttlMs)
  checkWholeNumber('idWindowMs', idWindowMs, 1, ID_WINDOW_MS_MAX)
  checkWholeNumber('bytesMax', bytesMax, 1, Number.MAX_SAFE_INTEGER)
  checkWholeNumber('timeoutMs', timeoutMs, 1, TIMEOUT_MS_MAX)

  const ofNewTopic = configsOfNewTopic(reduce !== undefined, idWindowMs)
  const opening = new Opening(router, router.closed, timeoutMs)
  const { json = false, schema, partitioner } = options

  const finding = host.topic(name, ofTopic, ofNewTopic).catch((error) => Promise.reject(withRights(name, error)))
  const topic = await within(timeoutMs, finding, { keepsAlive: true })
  if (topic === undefined)
    throw new TableError(`${name}: gave up opening after ${timeoutMs / 1000} s: no broker has described the topic`)

  // The log may have begun to close meanwhile, and would not know of the table.
  host.client()
  const table: Table<unknown, unknown> = new Table({
    name,
    notify: router.notify,
    budget,
    attached,
    values: new Values({ topic: name, json, schemas: schema ? schemas : null, notify: router.notify }),
    reduce,
    idWindowMs,
    ttlMs,
    bytesMax,
    acceptLoss,
    partitioner,
    timeoutMs,
    // The leaders give up on a topic only if it stays unknown, or if they may not see it.
    leadersOf: (onLost) =>
      opening.leadersOf(name, 'consumer', (error) =>
        onLost(error instanceof ConnectionError ? new TopicNotFoundError(`${name} was deleted`) : error),
      ),
    configs: () => opening.topicConfigs(name),
    encode: (value) => topic.encoded({ value }).value,
  })
  await table.open()
  return table
}
