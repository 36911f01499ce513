// `millrace perf`: measures the throughput and the latency of any broker that speaks Kafka's protocol.

import { type Command, Option } from 'commander'
import { crc32c } from '../../../base/lib/crc32c.ts'
import { Codec, codecNamed } from '../../../base/model/codec.ts'
import { producerLeaders } from '../../../client/admin/key-placement.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { COMPRESSIONS, integerParser } from '../arguments.ts'
import { COMMAND_FEATURES } from '../features.ts'
import { isKnown, openNew } from '../records/new-topics.ts'
import { reportingErrors, routerOf } from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import { type QueueOptions, queueLoad, type SendOptions, sendLoad } from './call-loads.ts'
import { measureCalls, withCallOptions } from './calls.ts'
import { consumeLoad } from './consume-load.ts'
import { measure, type Run } from './measurement.ts'
import { COUNT_MAX, limited, type PerfOptions, requireUnused } from './options.ts'
import { produceLoad } from './produce-load.ts'

interface ProduceOptions extends PerfOptions {
  readonly recordBytes: number
  readonly batchBytes: number
  readonly rate?: number
  readonly acks: string
  readonly connections: number
  readonly inFlight: number
  readonly compression: string
}

export function addPerfCommands(parent: Command, terminal: Terminal): void {
  const perf = parent.command('perf').description("Measure any broker that speaks Kafka's protocol.")
  limited(
    perf.command('produce').description('Produce generated records, and print throughput and latency percentiles.'),
  )
    .option('--record-bytes <bytes>', 'the size of each value', integerParser(0, 64 << 20), 1000)
    .option('--batch-bytes <bytes>', "the size of a batch, as Kafka's batch.size", integerParser(1, 64 << 20), 16_384)
    .option(
      '--rate <records>',
      'records per second (default: as many as the brokers take)',
      integerParser(1, COUNT_MAX),
    )
    .addOption(
      new Option('--acks <acks>', 'whose acknowledgement a request waits for').choices(['all', '1']).default('all'),
    )
    .option('--connections <count>', 'connections to each broker', integerParser(1, 10_000), 1)
    .option('--in-flight <requests>', 'requests in flight on each connection', integerParser(1, 100), 5)
    .addOption(new Option('-z, --compression <codec>', 'compress the batches').choices(COMPRESSIONS).default('none'))
    .option('--force', 'also write to a topic that has had records')
    .action(async (topic: string, options: ProduceOptions) => {
      const { records = Number.POSITIVE_INFINITY, rate = Number.POSITIVE_INFINITY } = options
      const native = await import('../../../base/native/load.ts')
        .then(({ loadNative }) => loadNative())
        .catch(() => ({ crc32c }))
      const load = {
        ...options,
        records,
        rate,
        acks: options.acks === 'all' ? -1 : 1,
        codec: codecNamed(options.compression) ?? Codec.None,
        crc32c: native.crc32c,
      }
      await measureRequests(topic, 'producer', options, terminal, 'produce', (runs) => produceLoad(runs, load))
    })
  limited(perf.command('consume').description('Fetch a topic, and print throughput and latency percentiles.'))
    .addOption(
      new Option('-f, --from <place>', 'from the end, latencies span from the producer to here')
        .choices(['beginning', 'end'])
        .default('beginning'),
    )
    .action((topic: string, options: PerfOptions & { from: 'beginning' | 'end' }) => {
      const { from, records = Number.POSITIVE_INFINITY } = options
      return measureRequests(topic, 'consumer', options, terminal, from === 'end' ? 'end-to-end' : 'fetch', ([run]) =>
        consumeLoad(run!, from, records),
      )
    })
  withCallOptions(perf.command('send').description('Send records with keys with the Node client.'), 1000)
    .option(
      '--keys <count>',
      'the number of keys, which are used in turn; 0 for none',
      integerParser(0, COUNT_MAX),
      1000,
    )
    .action((topic: string, options: SendOptions) => measureCalls(topic, options, terminal, sendLoad(topic, options)))
  withCallOptions(perf.command('queue').description('Send jobs, and run them in a worker of the Node client.'), 64)
    .option('--concurrency <jobs>', "the worker's option of this name", integerParser(1, 10_000))
    .option('--prefetch <jobs>', "the worker's option of this name", integerParser(0, 10_000))
    .action((topic: string, options: QueueOptions) => measureCalls(topic, options, terminal, queueLoad(topic, options)))
  for (const feature of COMMAND_FEATURES) feature.addPerfCommands?.(perf, terminal)
}

/** Each of `connections` has its own router, so that every leader gets that many. */
function measureRequests(
  topic: string,
  role: 'producer' | 'consumer',
  options: PerfOptions & { readonly connections?: number },
  terminal: Terminal,
  latencyOf: string,
  load: (runs: readonly Run[]) => Promise<unknown>,
): Promise<void> {
  const routers = Array.from({ length: options.connections ?? 1 }, () => routerOf(options, terminal))
  const all = routers.map((router) =>
    role === 'producer' ? producerLeaders(router, topic) : new TopicLeaders(router, topic, role),
  )
  const first = all[0]!
  const ending = new AbortController()
  let lost: unknown = null
  return reportingErrors(terminal, async () => {
    const onLost = (error: unknown) => {
      lost = error
      ending.abort()
    }
    if (role === 'producer' && !(await isKnown(first))) await openNew(first, onLost)
    else {
      await first.open(onLost)
      if (role === 'producer' && !options.force) await requireUnused(first)
    }
    for (const leaders of all.slice(1)) await leaders.open(onLost)
    await measure(options, terminal, latencyOf, ending, async (measurement) => {
      const onRetry = () => measurement.retries++
      await load(all.map((leaders) => ({ leaders, measurement, ending, onRetry })))
      if (lost !== null) throw lost
    })
  }).finally(() => {
    for (const router of routers) router.close()
  })
}
