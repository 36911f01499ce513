// Checks that Apache Kafka and millrace decompress each other's batches. Batches of a text corpus, from one record to a
// megabyte, are compressed with each codec, also at its lowest and highest levels. Kafka's classes decompress them and
// compress them again with each codec. millrace must get the original bytes from all of these.
//
//   npm run verify -- codecs     needs a JDK, Maven once, and apt's package lists for the corpus

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { javaCommand } from '../../scripts/clients/lib/java.ts'
import { compressedBatch, decompressedBatch } from '../../src/base/compression/record-batches.ts'
import { batchCompression } from '../../src/base/wire/record-batch.ts'
import { forEachBatch } from '../kit/batches.ts'
import { runToEnd } from '../kit/run.ts'
import { forEachLine, readCorpus } from './lib/corpus.ts'
import { CODECS, crc32c, recordBatch } from './lib/records.ts'
import { megabytes, verify } from './lib/verify.ts'

const BATCH_LINES = [1, 2, 10, 500, 5000, 25_000]
const BYTES_MAX = 64 << 20
const LEVELS = { gzip: [undefined, 1, 9], snappy: [undefined], lz4: [undefined], zstd: [undefined, -5, 1, 19] }
const RECOMPRESS = new URL('./codecs/Recompress.java', import.meta.url)

await verify('codecs', {}, async ({ small }, { directory, check, say }) => {
  const plain = batchesOf(readCorpus(small ? 2_000_000 : 20_000_000))
  const bytes = plain.reduce((sum, batch) => sum + batch.length, 0)
  say(
    `${plain.length} batches, ${megabytes(bytes)}, the largest ${megabytes(Math.max(...plain.map(({ length }) => length)))}`,
  )
  for (const [name, levels] of Object.entries(LEVELS)) {
    for (const level of levels) {
      const compressed = plain.map((batch) =>
        compressedBatch(batch, CODECS.indexOf(name as keyof typeof LEVELS), crc32c, level),
      )
      const file = join(directory, `${name}-${level ?? 'default'}`)
      writeFileSync(file, Buffer.concat(compressed))
      await runToEnd(javaCommand(RECOMPRESS, file, file))
      const wrong = CODECS.filter((codec) => !isSame(readFileSync(`${file}.${codec}`), codec))
      const size = megabytes(compressed.reduce((sum, batch) => sum + batch.length, 0))
      const what = `${name}${level === undefined ? '' : ` ${level}`}, ${size}: Kafka reads it, and millrace reads Kafka's versions`
      check(wrong.length === 0, `${what}${wrong.length === 0 ? '' : `; not in ${wrong.join(', ')}`}`)
    }
  }

  /** Tells whether the batches have this codec and the original records. */
  function isSame(batches: Buffer, codec: string) {
    let next = 0
    forEachBatch(batches, (view, at, length) => {
      const decompressed = decompressedBatch(batches.subarray(at, at + length), BYTES_MAX)
      const batch = compressedBatch(decompressed, CODECS.indexOf('none'), crc32c)
      if (next >= 0) next = plain[next]?.equals(batch) ? next + 1 : -1
      if (CODECS[batchCompression(view, at)] !== codec) next = -1
    })
    return next === plain.length
  }
})

function batchesOf(corpus: Buffer): Buffer[] {
  const batches: Buffer[] = []
  let lines: Buffer[] = []
  let offset = 0
  const finish = () => {
    if (lines.length > 0) batches.push(recordBatch(lines, { baseOffset: offset }))
    offset += lines.length
    lines = []
  }
  forEachLine(corpus, (line) => {
    lines.push(line.subarray(0, -1))
    if (lines.length === BATCH_LINES[batches.length % BATCH_LINES.length]) finish()
  })
  finish()
  return batches
}
