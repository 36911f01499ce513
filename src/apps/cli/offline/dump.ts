// `millrace log dump`: prints the files of a log directory line by line, with the decoders that a start uses.

import type { Disk } from '../../../base/lib/env.ts'
import { readSmallFile } from '../../../base/lib/files.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import {
  ABORTED_TRANSACTION_BYTES,
  decodeAbortedTransactions,
} from '../../../storage/log/producers/aborted-transactions.ts'
import { OffsetIndex } from '../../../storage/log/segment/offset-index.ts'
import { decodeProducerSnapshot } from '../../../storage/log/segment/producer-snapshot.ts'
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from '../../../storage/log/segment/rolling.ts'
import { BLOCK_BYTES, decodeChecksums } from '../../../storage/log/segment/segment-checksums.ts'
import { TimeIndex } from '../../../storage/log/segment/time-index.ts'
import { dumpBatches } from './dump-batches.ts'
import type { DumpContext } from './dump-context.ts'
import { dumpCheckpoint, dumpJournal } from './dump-journal.ts'

/** Resolves to what is wrong with the file, or to null if it is intact. */
type Dump = (context: DumpContext, path: string) => Promise<string | null>

const TEXT_BYTES_MAX = 64 << 20
const WHOLE_BYTES_MAX = 256 << 20
const INDEX_ENTRIES_AT_ONCE = 8192

/** The first pattern that matches the end of the path decides. */
const KINDS: readonly (readonly [RegExp, Dump])[] = [
  [/\b__cluster_metadata-0\/\d{20}\.log$/, (context, path) => dumpBatches(context, path, true)],
  [/\d{20}-\d{10}\.checkpoint$/, (context, path) => dumpBatches(context, path, true)],
  [/\d{20}\.log$/, (context, path) => dumpBatches(context, path, false)],
  [/\d{20}\.index$/, dumpOffsetIndex],
  [/\d{20}\.timeindex$/, dumpTimeIndex],
  [/\d{20}\.txnindex$/, dumpAbortedTransactions],
  [/\d{20}\.snapshot$/, dumpProducers],
  [/\d{20}\.checksums$/, dumpChecksums],
  [/millrace-shard-\d+\.journal-\d+$/, dumpJournal],
  [/millrace-shard-\d+\.checkpoint-\d+$/, dumpCheckpoint],
  [/\.properties$/, dumpProperties],
  [/-checkpoint$|quorum-state$|partition\.metadata$|millrace[.-][\w-]+$|\.kafka_cleanshutdown$/, dumpText],
]

/** Dumps a file, or the known files of a directory. Resolves to the problems. */
export async function dump(context: DumpContext, path: string, isDirectory: boolean): Promise<string[]> {
  const names = isDirectory ? await context.disk.list(path) : []
  const known = names.map((name) => `${path}/${name}`).filter((each) => kindOf(each) !== undefined)
  const problems: string[] = []
  for (const each of isDirectory ? known : [path]) {
    const problem = await dumpFile(context, each)
    if (problem !== null) problems.push(`${each}: ${problem}`)
  }
  return problems
}

async function dumpFile(context: DumpContext, path: string): Promise<string | null> {
  const kind = kindOf(path)
  if (kind === undefined) return 'its name is not that of any file in a log directory'
  context.emit({ file: path })
  return kind(context, path)
}

function kindOf(path: string): Dump | undefined {
  return KINDS.find(([name]) => name.test(path))?.[1]
}

async function dumpText({ disk, emit }: DumpContext, path: string): Promise<null> {
  const text = (await readSmallFile(disk, path, TEXT_BYTES_MAX)) ?? ''
  for (const line of text.replace(/\n$/, '').split('\n')) emit({ text: line })
  return null
}

/** A settings file may lie in a log directory, and have passwords. */
async function dumpProperties(context: DumpContext, path: string): Promise<null> {
  if (/(?:^|\/)meta\.properties$/.test(path)) return dumpText(context, path)
  context.emit({ text: '(hidden)' })
  return null
}

function dumpOffsetIndex({ disk, emit }: DumpContext, path: string): Promise<string | null> {
  const base = baseOffsetOf(path)
  return forEachPiece(disk, path, OFFSET_ENTRY_BYTES, (bytes) => {
    const index = OffsetIndex.decode(bytes)
    let taken = 0
    // Kafka preallocates the index of an active segment with zeros.
    for (; taken < index.count && (taken === 0 || index.positionAt(taken) > index.positionAt(taken - 1)); taken++) {
      emit({ offset: base + index.offsetAt(taken), position: index.positionAt(taken) })
    }
    return taken
  })
}

function dumpTimeIndex({ disk, emit }: DumpContext, path: string): Promise<string | null> {
  const base = baseOffsetOf(path)
  return forEachPiece(disk, path, TIME_ENTRY_BYTES, (bytes) => {
    const index = TimeIndex.decode(bytes)
    for (let i = 0; i < index.count; i++) emit({ timestamp: index.timestampAt(i), offset: base + index.offsetAt(i) })
    return index.count
  })
}

function dumpAbortedTransactions({ disk, emit }: DumpContext, path: string): Promise<string | null> {
  return forEachPiece(disk, path, ABORTED_TRANSACTION_BYTES, (bytes) => {
    const transactions = decodeAbortedTransactions(bytes)
    const known = transactions.indexOf(null)
    for (const transaction of known < 0 ? transactions : transactions.slice(0, known)) emit({ ...transaction })
    return known < 0 ? transactions.length : known
  })
}

async function dumpProducers({ disk, crc32c, emit }: DumpContext, path: string): Promise<string | null> {
  const bytes = await readWhole(disk, path)
  if (bytes === null) return `it has more than ${WHOLE_BYTES_MAX} bytes`
  for (const producer of decodeProducerSnapshot(bytes, path, crc32c)) emit({ ...producer })
  return null
}

async function dumpChecksums({ disk, crc32c, emit }: DumpContext, path: string): Promise<string | null> {
  const bytes = await readWhole(disk, path)
  const checksums = bytes === null ? null : decodeChecksums(bytes, crc32c)
  if (checksums === null) return 'it is corrupt, or of another version'
  const { blocks, ...rest } = checksums
  emit(rest)
  for (const [i, block] of blocks.entries()) emit({ position: i * BLOCK_BYTES, checksum: block })
  return null
}

/** Resolves to null if the file is longer than any that a broker writes. */
function readWhole(disk: Disk, path: string): Promise<Uint8Array | null> {
  return withFile(disk, path, async (file) => {
    const size = await file.size()
    if (size > WHOLE_BYTES_MAX) return null
    const all = new Uint8Array(size)
    return all.subarray(0, await file.read(all, 0))
  })
}

/** `onPiece` returns the number of valid entries. Reading stops at the first invalid one. */
function forEachPiece(
  disk: Disk,
  path: string,
  entryBytes: number,
  onPiece: (bytes: Uint8Array) => number,
): Promise<string | null> {
  return withFile(disk, path, async (file) => {
    const size = await file.size()
    const bytes = new Uint8Array(INDEX_ENTRIES_AT_ONCE * entryBytes)
    for (let position = 0; position < size;) {
      const read = await file.read(bytes, position)
      const taken = onPiece(bytes.subarray(0, read)) * entryBytes
      position += taken
      if (taken < read) return `${size - position} bytes from byte ${position} on are not valid entries`
    }
    return null
  })
}

function baseOffsetOf(path: string): number {
  return Number(/(\d{20})\.\w+$/.exec(path)![1])
}
