// Measures the disks of the log directories for a load report, and notices between two reports that one fills.
//
// Owner: the control thread.
import { diskReserveBytes } from '../../../base/config/limits.ts'
import { spaceOf } from '../../../base/lib/file-system-space.ts'
import type { ReportedDisk } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { FreedSpace } from '../../../cluster/balance/freed-space.ts'
import type { ShardTraffic } from '../../shard/reports/led-traffic.ts'
import type { DataDirectories } from '../directories/data-directories.ts'

interface MeasuredDisk {
  readonly path: string
  readonly reported: ReportedDisk
  /** The file system had this many bytes in use, which include deleted logs and evictable segments. */
  readonly fileBytes: number
}

export class DiskUsage {
  readonly #directories: DataDirectories
  readonly #journalBytes: number
  readonly #freed: readonly FreedSpace[]
  #measured: readonly MeasuredDisk[] = []

  constructor(directories: DataDirectories, journalBytes: number) {
    this.#directories = directories
    this.#journalBytes = journalBytes
    this.#freed = directories.all.map(() => new FreedSpace())
  }

  /** `shards` has a fresh report of each shard. */
  async measure(shards: readonly ShardTraffic[], nowMs: number): Promise<ReportedDisk[]> {
    const directories = this.#directories
    const measured: MeasuredDisk[] = []
    for (const [i, directory] of directories.all.entries()) {
      if (directory.failure !== null) continue
      const { path } = directory
      const { usedBytes: fileBytes, freeBytes } = await spaceOf(path)

      const itsShards = shards.filter(({ shardIndex }) => directories.ofShard(shardIndex) === directory)
      const reserveBytes = diskReserveBytes(this.#journalBytes, itsShards.length)
      const logBytes = itsShards.reduce((sum, each) => sum + each.logBytes, 0)
      const evictableBytes = itsShards.reduce((sum, each) => sum + each.evictableBytes, 0)
      const usedBytes = Math.max(0, this.#freed[i]!.measure(fileBytes, logBytes, nowMs) - evictableBytes)

      // A disk is full where it refuses records, so neither root's blocks nor the journals' reserve count.
      const totalBytes = Math.max(1, fileBytes + freeBytes - reserveBytes)
      measured.push({ path, fileBytes, reported: { id: directory.identity!.directoryId, totalBytes, usedBytes } })
    }
    this.#measured = measured
    return measured.map(({ reported }) => reported)
  }

  /**
   * Resolves to whether a disk may have passed a whole percent since it was measured. The balancer's limit is a whole
   * percent, so this notices when a disk passes it. It needs no shard.
   */
  async hasChanged(): Promise<boolean> {
    for (const { path, reported, fileBytes } of this.#measured) {
      // The next measurement leaves out a directory that has failed.
      const now = await spaceOf(path).catch(() => null)
      if (now === null) return true

      const percentOf = (bytes: number) => Math.ceil((100 * bytes) / reported.totalBytes)
      const addedBytes = now.usedBytes - fileBytes
      if (percentOf(reported.usedBytes + addedBytes) !== percentOf(reported.usedBytes)) return true
    }
    return false
  }
}
