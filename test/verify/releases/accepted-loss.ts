// A log with a loss that an operator has accepted, which format 5 stores. This build must take that log for whole. The
// last release must then open what this build has left, because the format is the same.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { type BrokerProcess, millraceCommand } from '../../kit/broker-process.ts'
import { Client, createTopic, fetch, produce } from '../../kit/client.ts'
import { run } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { installRelease, LAST_RELEASE } from '../lib/releases.ts'
import { type DataCase, ENDS, startOnFixture } from './data-case.ts'

/** Ten of them fill a segment. */
const VALUE_BYTES = 100_000
const SETTINGS = { 'millrace.stop.drains.max': -1 }

export const ACCEPTED_LOSS: DataCase = {
  name: 'accepted-loss',
  endsOf: ({ format }) => (format >= 5 ? ENDS : []),

  async write({ folder, end }, built) {
    const written: number[] = []
    let broker = await start(folder, { release: built })
    await createTopic(await Client.connect(broker.port), 'events', 1, { 'segment.bytes': `${1 << 20}` })
    await write(broker, 35, written)
    await broker.stop()
    const partition = join(folder, 'data/events-0')
    const segments = readdirSync(partition).filter((name) => name.endsWith('.log'))
    const [, from, to] = segments.sort().map((name) => Number.parseInt(name, 10))
    rmSync(join(partition, segments[1]!))

    broker = await start(folder, { release: built })
    const words = ['topic', 'accept-loss', 'events:0', '-b', `127.0.0.1:${broker.port}`]
    await until(async () => (await run(millraceCommand(words, {}, { release: built }))).stdout.includes('gave up'))
    await write(broker, 12, written)
    await broker[end]()
    const kept = written.filter((offset) => offset < from! || offset >= to!)
    writeFileSync(join(folder, 'offsets.json'), JSON.stringify(kept))
  },

  async check({ folder, release, end }, { check }) {
    const expected: number[] = JSON.parse(readFileSync(join(folder, 'offsets.json'), 'utf8'))
    const runs: [subject: string, options: object][] = [[`a log with an accepted loss, after a ${end},`, {}]]
    if (release === LAST_RELEASE)
      runs.push([`the release, after a ${end} of this build,`, { release: installRelease(release.commit) }])
    runs.push(['this build, at its next start,', {}])

    for (const [subject, options] of runs) {
      const broker = await start(folder, options)
      const found = await readPastHoles(broker)
      const status = (await millrace('status', `127.0.0.1:${broker.port}`)).join('\n')
      check(`${found}` === `${expected}`, `${subject} has ${found.length} of ${expected.length} records`)
      check(status.startsWith('exit 0'), `${subject} is healthy${status.startsWith('exit 0') ? '' : `\n${status}`}`)
      await write(broker, 25, expected)
      await broker[end]()
    }
  },
}

function start(folder: string, options: object): Promise<BrokerProcess> {
  return startOnFixture({ directory: join(folder, 'data'), settings: SETTINGS, ...options })
}

/** Appends so many records behind the last of `offsets`, and adds theirs. */
async function write({ port }: BrokerProcess, count: number, offsets: number[]): Promise<void> {
  const client = await Client.connect(port)
  for (let i = 0; i < count; i++) {
    const offset = (offsets.at(-1) ?? -1) + 1
    const { errorCode } = await produce(client, 'events', 0, batchOf([`${offset}`.padEnd(VALUE_BYTES)]))
    if (errorCode !== 0) throw new Error(`record ${offset} was refused with error ${errorCode}`)
    offsets.push(offset)
  }
  client.close()
}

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
