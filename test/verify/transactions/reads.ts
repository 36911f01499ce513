// Reads that consumers perform, and their expected results.
//
// A read is `LEVEL PARTITION FIRST COUNT`: COUNT records from the offset FIRST on, or up to the end. Its result is
// `FOUND to LAST, CHECKSUM`:
// the number of records, the last one's offset, and the CRC-32 of `OFFSET KEY VALUE` over all of them. Programs print
// `READ: RESULT`.

import { crc32 } from 'node:zlib'
import { seededIntegers } from '../../kit/random.ts'
import { runToEnd } from '../../kit/run.ts'

const LEVELS = ['read_committed', 'read_uncommitted'] as const
const SAMPLE_RECORDS = 300
/** Reads around markers are shorter, because there are thousands of them. */
const MARKER_RECORDS = 30

type Level = (typeof LEVELS)[number]
/** `OFFSET KEY VALUE` of each record, by partition. */
type Listing = string[][]

export const offsetOf = (text: string) => Number.parseInt(text, 10)

/** Reads a whole topic with kcat. */
export async function listRecords(address: string, topic: string, level: Level): Promise<Listing> {
  const partitions: Listing = []
  for (const line of await consume(address, topic, level, ['-o', 'beginning'])) {
    const partition = Number.parseInt(line, 10)
    partitions[partition] ??= []
    partitions[partition].push(line.slice(line.indexOf(' ') + 1))
  }
  return Array.from(partitions, (texts) => texts ?? [])
}

export async function listAtBothLevels(address: string, topic: string): Promise<Record<Level, Listing>> {
  const [committed, all] = await Promise.all(LEVELS.map((level) => listRecords(address, topic, level)))
  return { read_committed: committed!, read_uncommitted: all! }
}

/**
 * Returns reads from `sample` random offsets of each partition, and from before, at and after each marker: the offsets
 * that `all` lacks.
 */
export function readsFor(all: Listing, seed: number, sample: number): string[] {
  const below = seededIntegers(seed)
  return all.flatMap((texts, partition) => {
    const end = offsetOf(texts.at(-1)!) + 1
    const known = new Set(texts.map(offsetOf))
    const reads = new Set(Array.from({ length: sample }, () => `${below(end)} ${SAMPLE_RECORDS}`))
    for (let offset = 0; offset < end; offset++) {
      if (known.has(offset)) continue
      for (const near of [offset - 1, offset, offset + 1]) reads.add(`${Math.max(0, near)} ${MARKER_RECORDS}`)
    }
    return LEVELS.flatMap((level) => Array.from(reads, (each) => `${level} ${partition} ${each}`))
  })
}

export function expectedResults(listings: Record<Level, Listing>, reads: readonly string[]): Map<string, string> {
  return new Map(
    reads.map((read) => {
      const [level, partition, first, count] = read.split(' ')
      const texts = listings[level as Level][Number(partition)]!
      const from = firstAtLeast(texts, Number(first))
      return [read, resultOf(texts.slice(from, from + Number(count)))]
    }),
  )
}

/** Runs one kcat for each read. */
export async function readWithKcat(
  address: string,
  topic: string,
  reads: readonly string[],
): Promise<Map<string, string>> {
  const results = new Map<string, string>()
  for (const read of reads) {
    const [level, partition, first, count] = read.split(' ')
    const lines = await consume(address, topic, level!, ['-p', partition!, '-o', first!, '-c', count!])
    results.set(read, resultOf(lines.map((line) => line.slice(line.indexOf(' ') + 1))))
  }
  return results
}

function resultOf(texts: string[]): string {
  return `${texts.length} to ${offsetOf(texts.at(-1) ?? '-1')}, ${crc32(Buffer.from(texts.join(''), 'latin1'))}`
}

async function consume(address: string, topic: string, level: string, parameters: string[]): Promise<string[]> {
  const format = ['-e', '-q', '-f', '%p %o %k %s\n', '-X', `isolation.level=${level}`]
  return (await runToEnd(['kcat', '-b', address, '-C', '-t', topic, ...parameters, ...format])).split('\n').slice(0, -1)
}

function firstAtLeast(texts: string[], offset: number): number {
  let low = 0
  let high = texts.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (offsetOf(texts[middle]!) < offset) low = middle + 1
    else high = middle
  }
  return low
}
