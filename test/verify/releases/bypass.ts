// Since format 3 busy logs are written past the journal, and before format 5 nothing on the disk says where those logs
// end. A release is killed while it writes that way, and this build must have every acknowledged batch, also after a
// kill of its own.
import { mkdirSync } from 'node:fs'
import { type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import { DiskFaults } from '../../kit/disk-faults.ts'
import { freePort } from '../../kit/ports.ts'
import { until } from '../../kit/until.ts'
import { connectMany } from '../crashes/crash-loop.ts'
import { Producers } from '../crashes/producers.ts'
import type { Report } from '../lib/verify.ts'

/** The releases bypass their journal for batches of 500 KB, but only while the journal is their bottleneck. */
const TOPIC = { name: 'large', partitions: 2, isIdempotent: true, valueBytes: () => 100_000 }
const BYTES_PAST_JOURNAL = 10e6
const JOURNAL_FSYNC_MICROS = 100_000

export async function checkBypass(release: string, directory: string, { check }: Report): Promise<void> {
  const listener = `127.0.0.1:${await freePort()}`
  mkdirSync(`${directory}-faults`)
  const faults = new DiskFaults(`${directory}-faults`, directory)
  const settings = { 'millrace.http.listener': listener }
  const options = { directory, shards: 2, settings, environment: faults.environment }
  const producers = new Producers([TOPIC])
  const killUnderLoad = async (broker: BrokerProcess) => {
    faults.arm({
      action: 'delay',
      calls: ['sync'],
      path: '*.journal-*',
      lasting: true,
      delayMicros: JOURNAL_FSYNC_MICROS,
    })
    const load = producers.load(await connectMany(broker))
    await Promise.race([load, until(async () => (await bytesPastJournal(listener)) > BYTES_PAST_JOURNAL)])
    await broker.kill()
    faults.disarm()
    await load
  }
  const restartAndCheck = async (subject: string) => {
    const broker = await startBroker(options)
    const damage = await producers.findDamage(await connectMany(broker))
    check(damage === null, `${subject}: ${damage ?? `${producers.acknowledged} acknowledged batches are there`}`)
    return broker
  }

  const earlier = await startBroker({ ...options, release })
  await producers.prepare(await connectMany(earlier))
  await killUnderLoad(earlier)
  await killUnderLoad(await restartAndCheck('logs that bypassed the journal, after a kill'))
  await (await restartAndCheck('what this build has written once, after a kill')).stop()
}

async function bytesPastJournal(listener: string): Promise<number> {
  const text = await (await fetch(`http://${listener}/metrics`)).text()
  const series = [...text.matchAll(/^millrace_direct_bytes_total\S* (\S+)$/gm)]
  return series.reduce((sum, [, value]) => sum + Number(value), 0)
}
