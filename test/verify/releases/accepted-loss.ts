// A release of format 5 stores a loss that an operator has accepted. This build must take that log for whole. The
// release must then open what this build has left, because the format is the same.
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import { Client, createTopic, fetch, produce } from '../../kit/client.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'

/** Ten of them fill a segment. */
const VALUE_BYTES = 100_000
const SETTINGS = { 'millrace.stop.drains.max': -1, 'log.retention.ms': -1 }

/** Each record's value is its offset. */
async function readPastHoles({ port }: BrokerProcess): Promise<number[]> {
  const client = await Client.connect(port)
  const values: number[] = []
  for (let next = 0; ;) {
    const { errorCode, highWatermark, bytes } = await fetch(client, 'events', 0, next)
    if (errorCode !== 0) throw new Error(`a fetch at ${next} got error ${errorCode}`)
    const records = recordsIn(bytes).filter(({ offset }) => offset >= next)
    values.push(...records.map(({ value }) => Number(value)))
    next = (records.at(-1)?.offset ?? highWatermark) + 1
    if (next >= highWatermark) break
  }
  client.close()
  return values
}

export async function checkAcceptedLoss(
  release: string,
  directory: string,
  end: 'stop' | 'kill',
  { check }: Report,
): Promise<void> {
  let expected: number[] = []
  let next = 0
  const start = (options = {}) => startBroker({ directory, shards: 2, settings: SETTINGS, ...options })
  const command = async (line: string, { port }: BrokerProcess) =>
    (await millrace(line, `127.0.0.1:${port}`)).join('\n')
  const write = async ({ port }: BrokerProcess, count: number) => {
    const client = await Client.connect(port)
    for (let i = 0; i < count; i++, next++) {
      const { errorCode } = await produce(client, 'events', 0, batchOf([`${next}`.padEnd(VALUE_BYTES)]))
      if (errorCode !== 0) throw new Error(`record ${next} was refused with error ${errorCode}`)
      expected.push(next)
    }
    client.close()
  }
  const isWhole = async (subject: string, broker: BrokerProcess) => {
    const found = await readPastHoles(broker)
    const status = await command('status', broker)
    check(`${found}` === `${expected}`, `${subject} has ${found.length} of ${expected.length} records`)
    check(status.startsWith('exit 0'), `${subject} is healthy${status.startsWith('exit 0') ? '' : `\n${status}`}`)
  }

  let broker = await start({ release })
  await createTopic(await Client.connect(broker.port), 'events', 1, { 'segment.bytes': `${1 << 20}` })
  await write(broker, 35)
  await broker.stop()
  const folder = join(directory, 'events-0')
  const segments = readdirSync(folder).filter((name) => name.endsWith('.log'))
  const [, from, to] = segments.sort().map((name) => Number.parseInt(name, 10))
  rmSync(join(folder, segments[1]!))
  expected = expected.filter((offset) => offset < from! || offset >= to!)
  broker = await start({ release })
  await until(async () => (await command('topic accept-loss events:0', broker)).includes('gave up'))
  await write(broker, 12)
  await broker[end]()

  broker = await start()
  await isWhole(`a log with an accepted loss, after a ${end},`, broker)
  await write(broker, 25)
  await broker[end]()
  broker = await start({ release })
  await isWhole(`the release, after a ${end} of this build,`, broker)
  await write(broker, 12)
  await broker[end]()
  broker = await start()
  await isWhole('this build, after a downgrade and an upgrade,', broker)
  await broker.stop()
}
