// Since format 3 busy logs are written past the journal, and before format 5 nothing on the disk says where those logs
// end. The release was killed while it wrote that way. This build must have every acknowledged batch, also after it has
// appended to those logs and was killed too.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BrokerProcess } from '../../kit/broker-process.ts'
import { Client, produce } from '../../kit/client.ts'
import { DiskFaults } from '../../kit/disk-faults.ts'
import { freePort } from '../../kit/ports.ts'
import { until } from '../../kit/until.ts'
import { connectMany } from '../crashes/crash-loop.ts'
import { type AcknowledgedBatch, BATCH_RECORDS, Producers } from '../crashes/producers.ts'
import { readPartition, recordBatch } from '../lib/records.ts'
import { type DataCase, startOnFixture } from './data-case.ts'

const VALUE_BYTES = 100_000
/** The releases bypass their journal for batches of 500 KB, but only while the journal is their bottleneck. */
const TOPIC = { name: 'large', partitions: 2, isIdempotent: true, valueBytes: () => VALUE_BYTES }
const BYTES_PAST_JOURNAL = 10e6
const JOURNAL_FSYNC_MICROS = 100_000
/** None of the release's producers has this id. */
const LATER_PRODUCER = 1000

export const BYPASS: DataCase = {
  name: 'bypass',
  endsOf: ({ format }) => (format >= 3 ? ['kill'] : []),

  async write({ folder }, built) {
    const directory = join(folder, 'data')
    const listener = `127.0.0.1:${await freePort()}`
    mkdirSync(`${folder}-faults`)
    const faults = new DiskFaults(`${folder}-faults`, directory)
    const settings = { 'millrace.http.listener': listener }
    const broker = await startOnFixture({ directory, settings, environment: faults.environment, release: built })
    const producers = new Producers([TOPIC])
    await producers.prepare(await connectMany(broker))

    const delay = { action: 'delay', calls: ['sync'], delayMicros: JOURNAL_FSYNC_MICROS } as const
    faults.arm({ ...delay, path: '*.journal-*', lasting: true })
    const load = producers.load(await connectMany(broker))
    await Promise.race([load, until(async () => (await bytesPastJournal(listener)) > BYTES_PAST_JOURNAL)])
    await broker.kill()
    await load
    writeFileSync(join(folder, 'acknowledged.json'), JSON.stringify(producers.acknowledgedBatches))
  },

  async check({ folder }, { check }) {
    const acknowledged: AcknowledgedBatch[] = JSON.parse(readFileSync(join(folder, 'acknowledged.json'), 'utf8'))
    for (const subject of ['logs that bypassed the journal', 'those logs and what this build has added']) {
      const broker = await startOnFixture({ directory: join(folder, 'data') })
      const damage = await findDamage(broker, acknowledged)
      const isWhole = damage === null && acknowledged.length > 0
      check(isWhole, `${subject}, after a kill: ${damage ?? `${acknowledged.length} acknowledged batches are there`}`)
      await appendToEach(broker, acknowledged)
      await broker.kill()
    }
  },
}

async function bytesPastJournal(listener: string): Promise<number> {
  const text = await (await fetch(`http://${listener}/metrics`)).text()
  const series = [...text.matchAll(/^millrace_direct_bytes_total\S* (\S+)$/gm)]
  return series.reduce((sum, [, value]) => sum + Number(value), 0)
}

/** A partition must have whole batches without a gap, none of them twice, and each acknowledged one at its offset. */
async function findDamage({ port }: BrokerProcess, acknowledged: readonly AcknowledgedBatch[]): Promise<string | null> {
  const client = await Client.connect(port)
  for (let partition = 0; partition < TOPIC.partitions; partition++) {
    const found = new Map<number, string>()
    const end = await readPartition(client, TOPIC.name, partition, (value, offset) => {
      if (value.length === VALUE_BYTES) found.set(offset, `${[0, 4, 8].map((at) => value.readUInt32BE(at))}`)
    })
    if (new Set(found.values()).size !== end || end % BATCH_RECORDS !== 0)
      return `partition ${partition} ends at ${end}, with ${new Set(found.values()).size} different records`
    for (const { baseOffset, producer, number } of acknowledged.filter((batch) => batch.partition === partition)) {
      for (let index = 0; index < BATCH_RECORDS; index++) {
        if (found.get(baseOffset + index) !== `${[producer, number, index]}`)
          return `batch ${number} of producer ${producer} is not at ${baseOffset}`
      }
    }
  }
  return null
}

async function appendToEach({ port }: BrokerProcess, acknowledged: AcknowledgedBatch[]): Promise<void> {
  const client = await Client.connect(port)
  for (let partition = 0; partition < TOPIC.partitions; partition++) {
    const number = acknowledged.length
    const values = Array.from({ length: BATCH_RECORDS }, (_, index) => {
      const value = Buffer.alloc(VALUE_BYTES)
      for (const [i, word] of [LATER_PRODUCER, number, index].entries()) value.writeUInt32BE(word, 4 * i)
      return value
    })
    const { errorCode, baseOffset } = await produce(client, TOPIC.name, partition, recordBatch(values), { acks: -1 })
    if (errorCode !== 0) throw new Error(`an append to partition ${partition} got error ${errorCode}`)
    acknowledged.push({ partition, baseOffset, producer: LATER_PRODUCER, number })
  }
}
