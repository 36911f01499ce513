// Does a broker return what it was given? A text corpus of 50 MB, one record for each line, goes through six partitions
// with kcat. Every line must come back once, byte for byte and in its partition's order: with every codec, on one and
// three shards, and after kill -9.
//
//   npm run verify -- corpus [--small]     needs kcat, and apt's package lists for the corpus
import { join } from 'node:path'
import { type BrokerProcess, startBroker, WITH_COUNTERS } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { forEachLine, kcat, numberLines, produceParts, readCorpus, splitLines } from './lib/corpus.ts'
import { append, CODECS, createTopic, recordBatch, storedCodecs } from './lib/records.ts'
import { counterSum, cpuSeconds } from './lib/usage.ts'
import { megabytes, requirePrograms, verify } from './lib/verify.ts'

const PARTITIONS = 6
const BATCH_LINES = 1000
const BYTES_MIN = 50_000_000
/** The control thread gets less than one batch of all that clients send. */
const CONTROL_BYTES_MAX = 4096

await verify('corpus', {}, async ({ small }, { directory, check, say }) => {
  requirePrograms('kcat')
  const corpus = numberLines(readCorpus(small ? 2_000_000 : undefined))
  const parts = splitLines(corpus, PARTITIONS)
  const lines: Buffer[] = []
  forEachLine(corpus, (line) => lines.push(line))
  say(`${lines.length} lines, ${megabytes(corpus.length)}`)
  if (!small) check(corpus.length >= BYTES_MIN, `the corpus has at least ${megabytes(BYTES_MIN)}`)

  const checkTopic = async ({ port }: BrokerProcess, topic: string, codec: string, when: string) => {
    const damage = await consume(port, topic, lines)
    const client = await Client.connect(port)
    const stored = await storedCodecs(client, topic, PARTITIONS)
    client.close()
    check(
      damage === null && stored === codec,
      `${codec}, ${when}: ${damage ?? 'every line in order'}, stored as ${stored}`,
    )
  }
  for (const shards of [1, 3]) {
    say(`${shards} shards`)
    const options = { directory: join(directory, `shards-${shards}`), shards, settings: WITH_COUNTERS }
    const first = await startBroker(options)
    for (const codec of CODECS) {
      await produceParts(first.port, codec, parts, ['-z', codec])
      await checkTopic(first, codec, codec, 'produced')
    }
    await first.kill()
    const broker = await startBroker(options)
    for (const codec of CODECS) await checkTopic(broker, codec, codec, 'after kill -9')

    // Only a clean stop logs the counters, so the second broker takes the corpus once more.
    await produceAcrossShards(broker.port, 'counted', lines)
    await checkTopic(broker, 'counted', 'none', 'produced after the restart')
    const cpu = `${cpuSeconds(broker.pid, broker.pid)} s of the process's ${cpuSeconds(broker.pid)} s of CPU`
    await broker.stop()
    const appended = counterSum(broker, 'appendedRecords')
    check(appended === lines.length, `${appended} records were appended in all`)
    for (const [shard, counters] of broker.counters.shards.entries()) {
      const { receivedBytes = 0, appendedRecords = 0, peerAppendedBytes = 0, peerBorrowedBytes = 0 } = counters
      const copiedBytes = peerAppendedBytes - peerBorrowedBytes
      const hasWorked = receivedBytes > corpus.length / 1000 && appendedRecords > 0
      const crossing = `${megabytes(peerAppendedBytes)} came from other shards, and ${copiedBytes} bytes of that were copied`
      check(
        hasWorked && copiedBytes === 0 && peerAppendedBytes > 0 === shards > 1,
        `shard ${shard} received ${megabytes(receivedBytes)} and appended ${appendedRecords} records; ${crossing}`,
      )
    }
    const controlBytes = broker.counters.control.controlRequestBytes!
    check(controlBytes < CONTROL_BYTES_MAX, `the control thread got ${controlBytes} bytes of requests, and took ${cpu}`)
  }
})

/**
 * Every connection writes to every partition. With one kcat for each partition, it would be chance whether a batch
 * crosses shards.
 */
async function produceAcrossShards(port: number, topic: string, lines: readonly Buffer[]): Promise<void> {
  const clients = await Promise.all(Array.from({ length: PARTITIONS }, () => Client.connect(port)))
  await createTopic(clients[0]!, topic, PARTITIONS)
  for (let i = 0; i * BATCH_LINES < lines.length; i++) {
    const values = lines.slice(i * BATCH_LINES, (i + 1) * BATCH_LINES).map((line) => line.subarray(0, -1))
    await append(clients[Math.floor(i / PARTITIONS) % PARTITIONS]!, topic, [[i % PARTITIONS, recordBatch(values)]])
  }
}

/** Consumes the whole topic, and resolves to what is wrong with it, or null. Each line begins with its number. */
async function consume(port: number, topic: string, lines: readonly Buffer[]): Promise<string | null> {
  const seen = new Uint8Array(lines.length)
  const lastNumbers = new Array<number>(PARTITIONS).fill(-1)
  let count = 0
  let damage: string | null = null
  let partial = Buffer.alloc(0)
  const onOutput = (bytes: Buffer) => {
    const all = Buffer.concat([partial, bytes])
    const end = all.lastIndexOf('\n') + 1
    partial = all.subarray(end)
    forEachLine(all.subarray(0, end), (line) => {
      // kcat prints the partition, a single digit, before the line.
      const partition = Number(line.toString('latin1', 0, 1))
      const number = Number(line.toString('latin1', 1, line.indexOf(' ')))
      if (lines[number]?.compare(line, 1) !== 0) damage ??= `nobody sent the line ${line}`
      else if (seen[number]!++ > 0) damage ??= `line ${number} came twice`
      else if (number <= lastNumbers[partition]!) damage ??= `line ${number} came after ${lastNumbers[partition]}`
      lastNumbers[partition] = number
      count++
    })
  }
  await kcat(port, ['-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-f', '%p%s\n'], { onOutput })
  return damage ?? (count === lines.length ? null : `${count} of ${lines.length} lines came`)
}
