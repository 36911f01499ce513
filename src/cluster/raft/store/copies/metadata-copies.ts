// Gives the quorum's driver the copies of its files: a disk that writes them, and the repairs in both directions.
import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import type { Disk, Env } from '../../../../base/lib/env.ts'
import { metadataDirectory } from '../metadata-log.ts'
import { CopyingDisk } from './copying-disk.ts'
import { mendFromCopies, renewCopies } from './mending.ts'

export interface MetadataCopiesOptions {
  readonly env: Pick<Env, 'disk'>
  readonly logDirectory: string
  readonly crc32c: Crc32c
  onMended?(path: string): void
}

export class MetadataCopies {
  readonly disk: Disk
  readonly #options: MetadataCopiesOptions

  constructor(options: MetadataCopiesOptions) {
    this.#options = options
    this.disk = new CopyingDisk(options.env.disk)
  }

  /** It comes before recovery, and whenever a file looks damaged. Resolves to whether a file was replaced. */
  async mend(): Promise<boolean> {
    const { env, logDirectory, crc32c, onMended } = this.#options
    const mended = await mendFromCopies(env.disk, metadataDirectory(logDirectory), crc32c)
    for (const path of mended) onMended?.(path)
    return mended.length > 0
  }

  /** It comes after recovery, and before anything is written. */
  renew(): Promise<void> {
    const { env, logDirectory } = this.#options
    return renewCopies(env.disk, metadataDirectory(logDirectory))
  }
}
