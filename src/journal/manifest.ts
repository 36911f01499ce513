// Records how many files a shard's journal has, and how long they are. Without that, a missing or shortened file would
// look like the journal's end.
//
//   16 bytes, little-endian:   u32 run epoch,   u32 files,   u32 bytes of a file,   u32 CRC-32C of the three
//
// It is overwritten in place, because a journal must be able to start and to shrink on a full disk. A torn or damaged
// manifest counts as none, which loses nothing but this check.
//
// Invariant: the journal writes only to files that the durable manifest counts, and every file that it counts exists.
import type { Crc32c } from '../lib/crc32c.ts'
import type { Disk } from '../lib/env.ts'
import { journalPath, SHARD_FILE } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'

const MANIFEST_BYTES = 16
const CHECKSUM_AT = 12

export const MANIFEST_FILE = /^millrace-shard-\d+\.manifest$/

export interface Manifest {
  readonly runEpoch: number
  readonly files: number
  readonly fileBytes: number
}

/** The journal of one shard in one log directory. */
export interface JournalPlace {
  readonly disk: Disk
  readonly directory: string
  readonly shard: number
  readonly checksum: Crc32c
}

/** The content is durable when the promise resolves. The caller fsyncs the directory. */
export async function writeManifest(place: JournalPlace, manifest: Manifest): Promise<void> {
  const bytes = new Uint8Array(MANIFEST_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, manifest.runEpoch, true)
  view.setUint32(4, manifest.files, true)
  view.setUint32(8, manifest.fileBytes, true)
  view.setUint32(CHECKSUM_AT, place.checksum(bytes, 0, CHECKSUM_AT, 0), true)

  const file = await place.disk.open(manifestPath(place), 'write')
  try {
    await file.write(bytes, 0)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Throws a CorruptJournalError if a file that the run may have written to is missing or short. */
export async function requireJournalFiles(place: JournalPlace, runEpoch: number): Promise<void> {
  const { disk, directory, shard } = place
  const manifest = await readManifest(place)
  // A run without a manifest had no file yet, or came before format 5. Its files at least have no gap in their numbers.
  const { files, fileBytes } =
    manifest?.runEpoch === runEpoch ? manifest : { files: await countFiles(place), fileBytes: 0 }

  for (let number = 0; number < files; number++) {
    const path = journalPath(directory, shard, number)
    const size = await disk.sizeOf(path)
    if (size < 0) throw new CorruptJournalError(`${path} is missing, and may have had acknowledged records`)
    if (size < fileBytes) {
      throw new CorruptJournalError(
        `${path} has only ${size} of its ${fileBytes} bytes, and the rest may have had acknowledged records`,
      )
    }
  }
}

function manifestPath({ directory, shard }: JournalPlace): string {
  return `${directory}/millrace-shard-${shard}.manifest`
}

async function readManifest(place: JournalPlace): Promise<Manifest | null> {
  const path = manifestPath(place)
  if (!(await place.disk.exists(path))) return null
  const bytes = new Uint8Array(MANIFEST_BYTES)
  const file = await place.disk.open(path, 'read')
  try {
    await file.read(bytes, 0)
  } finally {
    await file.close()
  }

  const view = new DataView(bytes.buffer)
  if (view.getUint32(CHECKSUM_AT, true) !== place.checksum(bytes, 0, CHECKSUM_AT, 0)) return null
  return { runEpoch: view.getUint32(0, true), files: view.getUint32(4, true), fileBytes: view.getUint32(8, true) }
}

async function countFiles({ disk, directory, shard }: JournalPlace): Promise<number> {
  const prefix = `millrace-shard-${shard}.journal-`
  return (await disk.list(directory)).filter((name) => SHARD_FILE.test(name) && name.startsWith(prefix)).length
}
