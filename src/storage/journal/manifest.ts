// Records what a shard's journal must have: how many files, of which length, and up to which write. Without that, a
// missing, shortened or damaged part would look like the journal's end.
//
//   24 bytes, little-endian:   u32 run epoch,   u32 files,   u32 bytes of a file,   u64 the seal,   u32 CRC-32C
//
// The seal is the sequence of the last write that is known to be fsynced. It is not in the journal, so that one fault
// of the disk cannot take both a write and the proof of it.
//
// The file is overwritten in place, because a journal must be able to start and to shrink on a full disk. A torn or
// damaged manifest counts as none, which loses nothing but these checks. Recovery warns of it, and the next
// run replaces it with a new file.
//
// Invariant: the journal writes only to files that the durable manifest counts, and every file that it counts exists.
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Disk } from '../../base/lib/env.ts'
import { replaceSmallFile } from '../../base/lib/files.ts'
import { getInt64Little, setInt64Little } from '../../base/lib/int64.ts'
import { ifUnreadable } from '../../base/lib/unreadable.ts'
import { withFile } from '../../base/lib/with-file.ts'
import { journalPath, SHARD_FILE } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'
import { WRITE_ALIGNMENT } from './write-format.ts'

const MANIFEST_BYTES = 24
const CHECKSUM_AT = 20

export const MANIFEST_FILE = /^millrace-shard-\d+\.manifest$/

export interface Manifest {
  readonly runEpoch: number
  readonly files: number
  readonly fileBytes: number
  readonly sealedSequence: number
}

/** The journal of one shard in one log directory. */
export interface JournalPlace {
  readonly disk: Disk
  readonly directory: string
  readonly shard: number
  readonly checksum: Crc32c
}

/** Keeps the manifest of the running shard. Its changes are written one after the other. */
export class ManifestWriter {
  readonly #place: JournalPlace
  #durable: Manifest
  #hasWritten = false
  /** It resolves when the last change has ended, well or not. */
  #changing: Promise<unknown> = Promise.resolve()

  constructor(place: JournalPlace, runEpoch: number, fileBytes: number) {
    this.#place = place
    this.#durable = { runEpoch, files: 0, fileBytes, sealedSequence: 0 }
  }

  get sealedSequence(): number {
    return this.#durable.sealedSequence
  }

  /** Resolves when the change is durable. */
  change(fields: Partial<Manifest>): Promise<void> {
    const written = this.#changing.then(() => this.#write({ ...this.#durable, ...fields }))
    this.#changing = written.catch(() => undefined)
    return written
  }

  async whenIdle(): Promise<void> {
    await this.#changing
  }

  async #write(manifest: Manifest): Promise<void> {
    const { disk, checksum } = this.#place
    const bytes = new Uint8Array(MANIFEST_BYTES)
    const view = new DataView(bytes.buffer)
    view.setUint32(0, manifest.runEpoch, true)
    view.setUint32(4, manifest.files, true)
    view.setUint32(8, manifest.fileBytes, true)
    setInt64Little(view, 12, manifest.sealedSequence)
    view.setUint32(CHECKSUM_AT, checksum(bytes, 0, CHECKSUM_AT, 0), true)

    const path = manifestPath(this.#place)
    const isSound = this.#hasWritten || (await isManifestReadable(this.#place))
    const file = isSound ? await disk.open(path, 'write').catch(ifUnreadable(null)) : null
    if (file === null) await replaceSmallFile(disk, path, bytes)
    else {
      try {
        await file.write(bytes, 0)
        await file.sync()
      } finally {
        await file.close()
      }
    }
    this.#hasWritten = true
    this.#durable = manifest
  }
}

/** Creates a manifest of no run if the shard has none. */
export async function ensureManifest(place: JournalPlace): Promise<void> {
  if (!(await hasManifest(place))) await new ManifestWriter(place, 0, 0).change({})
}

/** A manifest that cannot be read counts too. */
export async function hasManifest(place: JournalPlace): Promise<boolean> {
  return (await place.disk.sizeOf(manifestPath(place)).catch(ifUnreadable(MANIFEST_BYTES))) >= MANIFEST_BYTES
}

/** A run's journal must have these files, and must reach this seal. */
export interface ExpectedJournal extends Omit<Manifest, 'runEpoch'> {
  /** The run has left no manifest, or it is damaged. The length of the files and the seal are 0 then. */
  readonly isGuessed: boolean
}

export async function expectedJournal(place: JournalPlace, runEpoch: number): Promise<ExpectedJournal> {
  const manifest = await readManifest(place)
  if (manifest?.runEpoch === runEpoch) return { ...manifest, isGuessed: false }
  // A run without a manifest had no file yet, or came before format 5. Its files at least have no gap in their numbers.
  return { files: (await journalNumbers(place)).length, fileBytes: 0, sealedSequence: 0, isGuessed: true }
}

/** Throws a CorruptJournalError if a file that the run may have written to is missing or short. */
export async function requireFiles(place: JournalPlace, { files, fileBytes }: ExpectedJournal): Promise<void> {
  for (let number = 0; number < files; number++) {
    const path = journalPath(place.directory, place.shard, number)
    const size = await place.disk.sizeOf(path)
    if (size < 0) throw new CorruptJournalError(`${path} is missing`)
    if (size < fileBytes) throw new CorruptJournalError(`${path} has only ${size} of its ${fileBytes} bytes`)
  }
}

/**
 * All files of a journal are equally long, so this stands in for the length in a manifest that is damaged. No file is
 * shorter than a write.
 */
export async function longestFileBytes(place: JournalPlace): Promise<number> {
  let bytes = WRITE_ALIGNMENT
  for (const number of await journalNumbers(place)) {
    bytes = Math.max(bytes, await place.disk.sizeOf(journalPath(place.directory, place.shard, number)))
  }
  return bytes
}

export async function isManifestReadable(place: JournalPlace): Promise<boolean> {
  return (await readManifest(place)) !== null
}

export function manifestPath({ directory, shard }: JournalPlace): string {
  return `${directory}/millrace-shard-${shard}.manifest`
}

async function readManifest(place: JournalPlace): Promise<Manifest | null> {
  if (!(await hasManifest(place))) return null
  const bytes = new Uint8Array(MANIFEST_BYTES)
  const read = await withFile(place.disk, manifestPath(place), (file) => file.read(bytes, 0)).catch(ifUnreadable(0))
  if (read < MANIFEST_BYTES) return null

  const view = new DataView(bytes.buffer)
  if (view.getUint32(CHECKSUM_AT, true) !== place.checksum(bytes, 0, CHECKSUM_AT, 0)) return null
  return {
    runEpoch: view.getUint32(0, true),
    files: view.getUint32(4, true),
    fileBytes: view.getUint32(8, true),
    sealedSequence: getInt64Little(view, 12),
  }
}

/** Resolves to the numbers of the journal files that exist. */
export async function journalNumbers({ disk, directory, shard }: JournalPlace): Promise<number[]> {
  const prefix = `millrace-shard-${shard}.journal-`
  const names = (await disk.list(directory)).filter((name) => SHARD_FILE.test(name) && name.startsWith(prefix))
  return names.map((name) => Number(name.slice(prefix.length)))
}
