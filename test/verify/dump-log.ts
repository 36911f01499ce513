import { join } from 'node:path'
import { startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { produceParts, readCorpus, splitLines } from './lib/corpus.ts'
import { complaintIn, dumpLog, filesOf } from './lib/dump-log.ts'
import { CODECS, createTopic } from './lib/records.ts'
import { megabytes, verify } from './lib/verify.ts'

const PARTITIONS = 3
const SEGMENT_BYTES = 1 << 20

await verify('dump-log', {}, async ({ small }, { directory, check, say }) => {
  const data = join(directory, 'data')
  const broker = await startBroker({ directory: data, shards: 2 })
  const client = await Client.connect(broker.port)
  const corpus = readCorpus(small ? 1_000_000 : 8_000_000)
  const parts = splitLines(corpus, PARTITIONS)
  const lines = parts.reduce((sum, part) => sum + part.lines, 0)
  say(`${lines} lines, ${megabytes(corpus.length)}, with each codec; segments of ${megabytes(SEGMENT_BYTES)}`)
  for (const codec of CODECS) {
    await createTopic(client, codec, PARTITIONS, { 'segment.bytes': SEGMENT_BYTES })
    await produceParts(broker.port, codec, parts, ['-z', codec, '-X', 'enable.idempotence=true'])
  }
  await broker.stop()
  /** Checks a claim, and that the dump reports no problem. */
  const checkDump = (dump: string, holds: boolean, claim: string) =>
    check(holds && complaintIn(dump) === '', `${claim}${complaintIn(dump)}`)
  for (const codec of CODECS) {
    const logs = filesOf(data, codec, /\.log$/)
    const dump = await dumpLog(data, logs, '--deep-iteration')
    const batches = [
      ...dump.matchAll(/^baseOffset: .* count: (\d+) .* size: (\d+) .* compresscodec: (\w+) .* isvalid: (\w+)$/gm),
    ]
    const counted = batches.reduce((sum, [, count]) => sum + Number(count), 0)
    const deep = dump.match(/^\| offset: /gm)?.length ?? 0
    // A producer leaves a batch uncompressed if it would not shrink, which happens to one line or a few short ones.
    const isOfCodec = ([, count, size, name]: string[]) =>
      name === codec || (name === 'none' && (count === '1' || Number(size) < 1000))
    const isRight =
      counted === lines &&
      deep === lines &&
      batches.every((batch) => isOfCodec(batch) && batch[4] === 'true') &&
      batches.some(([, , , name]) => name === codec)
    const what = `${logs.length} segments, ${batches.length} batches, ${deep} records`
    checkDump(dump, isRight, `${codec}: ${what}`)
  }

  const all = (kind: RegExp) => CODECS.flatMap((codec) => filesOf(data, codec, kind))
  const indexes = all(/\.index$/)
  const timeIndexes = all(/\.timeindex$/)
  const snapshots = all(/\.snapshot$/)
  const bothIndexes = [...indexes, ...timeIndexes]
  const rolled = all(/\.log$/).length - CODECS.length * PARTITIONS
  check(indexes.length >= rolled && indexes.length > 0, `${indexes.length} indexes, ${timeIndexes.length} time indexes`)
  for (const flag of ['--index-sanity-check', '--verify-index-only']) {
    const dump = await dumpLog(data, bothIndexes, flag)
    // The tool reports an index without entries as empty.
    const passed = dump.match(/passed sanity check|\.(?:time)?index is empty/g)?.length ?? 0
    checkDump(
      dump,
      flag === '--verify-index-only' || passed === bothIndexes.length,
      `${flag}${passed > 0 ? `: ${passed} passed` : ''}`,
    )
  }
  const entries = await dumpLog(data, bothIndexes)
  const offsets = entries.match(/^offset: \d+ position: \d+/gm)?.length ?? 0
  const times = entries.match(/^timestamp: \d+ offset: \d+/gm)?.length ?? 0
  checkDump(entries, offsets > 0 && times > 0, `${offsets} index entries, ${times} time index entries`)
  if (snapshots.length > 0) {
    const dump = await dumpLog(data, snapshots)
    const producers = dump.match(/^producerId: /gm)?.length ?? 0
    checkDump(dump, true, `${snapshots.length} producer snapshots, ${producers} producers`)
  }

  const dump = await dumpLog(data, filesOf(data, '__cluster_metadata', /\.log$/), '--cluster-metadata-decoder')
  const kinds: Record<string, number> = {}
  for (const [, type = ''] of dump.matchAll(/payload: \{"type":"(\w+)"/g)) kinds[type] = (kinds[type] ?? 0) + 1
  const isRight = kinds.TOPIC_RECORD === CODECS.length && kinds.PARTITION_RECORD === CODECS.length * PARTITIONS
  const what = Object.entries(kinds).map(([type, count]) => `${count} ${type}`)
  checkDump(dump, isRight, `metadata: ${what.join(', ')}`)
})
