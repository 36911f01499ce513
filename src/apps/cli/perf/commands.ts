// `millrace perf`: measures the throughput and the latency of any broker that speaks Kafka's protocol.

import { type Command, Option } from 'commander'
import { crc32c } from '../../../base/lib/crc32c.ts'
import { Codec, codecNamed } from '../../../base/model/codec.ts'
import { producerLeaders } from '../../../client/admin/key-placement.ts'
import { offsetWithinLog } from '../../../client/consumer/positions.ts'
import { Failures } from '../../../client/routing/retries.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { COMPRESSIONS, integerParser } from '../arguments.ts'
import { showingProgress } from '../progress.ts'
import { isKnown, openNew } from '../records/new-topics.ts'
import { type RemoteOptions, remote, reportingErrors, routerOf } from '../remote.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { consumeLoad } from './consume-load.ts'
import { Measurement, type Run } from './measurement.ts'
import { produceLoad } from './produce-load.ts'

const SECONDS = 10
const COUNT_MAX = Number.MAX_SAFE_INTEGER

interface PerfOptions extends RemoteOptions {
  readonly records?: number
  readonly seconds?: number
  readonly warmUp: number
  readonly force?: boolean
}

interface ProduceOptions extends PerfOptions {
  readonly recordBytes: number
  readonly batchBytes: number
  readonly rate?: number
  readonly acks: string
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
    .option('--in-flight <requests>', 'requests in flight to each broker', integerParser(1, 100), 5)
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
      await measure(topic, 'producer', options, terminal, 'produce', (run) => produceLoad(run, load))
    })
  limited(perf.command('consume').description('Fetch a topic, and print throughput and latency percentiles.'))
    .addOption(
      new Option('-f, --from <place>', 'from the end, latencies span from the producer to here')
        .choices(['beginning', 'end'])
        .default('beginning'),
    )
    .action((topic: string, options: PerfOptions & { from: 'beginning' | 'end' }) => {
      const { from, records = Number.POSITIVE_INFINITY } = options
      return measure(topic, 'consumer', options, terminal, from === 'end' ? 'end-to-end' : 'fetch', (run) =>
        consumeLoad(run, from, records),
      )
    })
}

function limited(command: Command): Command {
  return remote(command)
    .argument('<topic>')
    .option('-n, --records <count>', 'stop after this many records', integerParser(1, COUNT_MAX))
    .option(
      '-t, --seconds <seconds>',
      `stop after this time (default without --records: ${SECONDS})`,
      integerParser(1, 1_000_000),
    )
    .option('--warm-up <seconds>', 'run this long before anything counts', integerParser(0, 1_000_000), 0)
}

function measure(
  topic: string,
  role: 'producer' | 'consumer',
  options: PerfOptions,
  terminal: Terminal,
  latencyOf: string,
  load: (run: Run) => Promise<void>,
): Promise<void> {
  const { records, seconds = records === undefined ? SECONDS : undefined, warmUp, json } = options
  const router = routerOf(options, terminal)
  const leaders = role === 'producer' ? producerLeaders(router, topic) : new TopicLeaders(router, topic, role)
  const ending = new AbortController()
  let timer: NodeJS.Timeout | undefined
  let lost: unknown = null
  return reportingErrors(terminal, async () => {
    const onLost = (error: unknown) => {
      lost = error
      ending.abort()
    }
    if (role === 'producer' && !(await isKnown(leaders))) await openNew(leaders, onLost)
    else {
      await leaders.open(onLost)
      if (role === 'producer' && !options.force) await requireUnused(leaders)
    }
    terminal.streams?.onInterrupt(() => ending.abort())
    if (seconds !== undefined) timer = setTimeout(() => ending.abort(), (warmUp + seconds) * 1000)
    const measurement = new Measurement(warmUp * 1000)
    const amount = () => ({ done: measurement.records, total: records ?? null, unit: 'records' }) as const
    const onRetry = () => measurement.retries++
    await showingProgress(terminal, amount, () => load({ leaders, measurement, ending, onRetry }))
    if (lost !== null) throw lost
    const result = measurement.result(latencyOf)
    terminal.writeOut(json ? JSON.stringify(result.json, null, 2) : result.text)
  }).finally(() => {
    clearTimeout(timer)
    router.close()
  })
}

/** The consumers of a topic in use would get the filler, and nothing takes it out again. */
async function requireUnused(leaders: TopicLeaders): Promise<void> {
  const { topic, router, partitionCount } = leaders
  const range = { start: 'end', isolation: 'read_uncommitted' } as const
  for (let partition = 0; partition < partitionCount; partition++) {
    const failures = new Failures(`${topic}-${partition}`, router.notify)
    const { offset } = await failures.retry(router.closed, () => offsetWithinLog(leaders, partition, range))
    if (offset > 0)
      throw new InputError(
        `${topic} has had records, and would get filler among them: name a new topic, or add --force`,
      )
  }
}
