// Checks that millrace accepts and rejects the same compressed batches as Apache Kafka. The same random batches, most
// of them corrupt or odd in one way, go to both brokers. An accepted batch must also be stored with the same header.
//
// One difference is intended. Apache Kafka does not validate the fields that it skips, and accepts some batches that
// its own consumer or librdkafka cannot read. millrace rejects those.
//
//   npm run verify -- odd-batches [--seed N] [--batches N]     the number is for each codec; needs a JDK, kcat, and
//     Maven once

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { javaCommand } from '../../scripts/clients/lib/java.ts'
import {
  batchAttributes,
  batchLastOffsetDelta,
  batchMaxTimestamp,
  batchRecordCount,
} from '../../src/base/wire/record-batch.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Client, fetch, offsetAt, produce } from '../kit/client.ts'
import { startKafka } from '../kit/kafka-process.ts'
import { seededFractions } from '../kit/random.ts'
import { run, runToEnd } from '../kit/run.ts'
import { until } from '../kit/until.ts'
import { CODECS, createTopic } from './lib/records.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { randomCase, TOPICS } from './odd-batches/random-case.ts'

const READABLE = new URL('./odd-batches/Readable.java', import.meta.url)

const options = { seed: SEED_OPTION, batches: { type: 'string' } } as const
await verify('odd-batches', options, async ({ small, seed, batches }, { directory, check, say }) => {
  const count = Number(batches ?? (small ? 50 : 200))
  say(`${count} batches of each codec`)
  const [kafka, broker] = await Promise.all([
    startKafka({ directory: join(directory, 'kafka') }),
    startBroker({ directory: join(directory, 'millrace') }),
  ])
  const clients = [await Client.connect(kafka.port), await Client.connect(broker.port)] as const
  for (const client of clients) {
    for (const [name, configs] of Object.entries(TOPICS)) await createTopic(client, name, 1, configs)
    // Apache Kafka responds before its broker leads the partition.
    for (const name in TOPICS) await until(async () => (await offsetAt(client, name, 0, -1)).errorCode === 0)
  }
  for (const codec of [1, 2, 3, 4]) {
    const random = seededFractions(Number(seed) * 10 + codec)
    const cases = []
    for (let i = 0; i < count; i++) {
      const { topic, oddity, batch } = randomCase(codec, random)
      const [theirs, ours] = await Promise.all([stored(clients[0], topic, batch), stored(clients[1], topic, batch)])
      cases.push({ name: `${i} (${topic}, ${oddity})`, topic, batch, theirs, ours })
    }
    const accepted = cases.filter(({ theirs }) => theirs.errorCode === 0).length
    const stricter = cases.filter(({ theirs, ours }) => theirs.errorCode === 0 && ours.errorCode !== 0)
    const unreadable = await unreadableOf(stricter)
    const differing = cases
      .filter((each) => each.theirs.header !== each.ours.header && !unreadable[stricter.indexOf(each)])
      .map(({ name, theirs, ours }) => `${name}: Apache Kafka ${describe(theirs)}, millrace ${describe(ours)}`)
    for (const each of differing.slice(0, 10)) say(each)
    const rejected = unreadable.filter(Boolean).length
    check(
      differing.length === 0,
      `${CODECS[codec]}: the same verdict for ${count - rejected - differing.length} batches, of which Apache Kafka accepted ` +
        `${accepted - rejected}; ${rejected} that it accepted and consumers cannot read are rejected by millrace`,
    )
    check(accepted > count / 10 && accepted < count - count / 10, `${CODECS[codec]}: both verdicts occur`)
  }
  await broker.stop()

  /** Tells for each batch that Apache Kafka accepted whether its own consumer or kcat fails to read it. */
  async function unreadableOf(accepted: { topic: string; batch: Buffer; theirs: Stored }[]) {
    if (accepted.length === 0) return []
    const file = join(directory, 'batches')
    writeFileSync(file, Buffer.concat(accepted.flatMap(({ batch }) => [int32(batch.length), batch])))
    const output = await runToEnd(javaCommand(READABLE, file))
    const readable = output.trim().split('\n')
    return Promise.all(
      accepted.map(
        async ({ topic, theirs }, i) => readable[i] !== 'true' || !(await isReadByKcat(kafka.port, topic, theirs)),
      ),
    )
  }
})

type Stored = Awaited<ReturnType<typeof stored>>

async function isReadByKcat(port: number, topic: string, { baseOffset, recordCount }: Stored) {
  const place = ['-t', topic, '-p', '0', '-o', `${baseOffset}`, '-c', `${recordCount}`]
  const command = ['kcat', '-b', `127.0.0.1:${port}`, '-C', ...place, '-e', '-q', '-f', '%o\n']
  const { code, stdout } = await run(command, { timeoutSeconds: 10 })
  return code === 0 && stdout.split('\n').length === recordCount + 1
}

function describe({ errorCode, header }: Stored): string {
  return errorCode === 0 ? `stored ${header}` : `returned error ${errorCode}`
}

/** Produces a batch, and describes its stored header. The header is null if the batch is rejected. */
async function stored(client: Client, topic: string, batch: Buffer) {
  const { errorCode, baseOffset } = await produce(client, topic, 0, batch)
  if (errorCode !== 0) return { errorCode, baseOffset, recordCount: 0, header: null }
  const { bytes } = await fetch(client, topic, 0, baseOffset)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const recordCount = batchRecordCount(view, 0)
  const time = topic === 'stamped' ? 'now' : batchMaxTimestamp(view, 0)
  const header = `${recordCount} records to +${batchLastOffsetDelta(view, 0)}, attributes ${batchAttributes(view, 0)}, time ${time}`
  return { errorCode, baseOffset, recordCount, header }
}

function int32(value: number) {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}
