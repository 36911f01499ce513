// Carries out the balancer's relief of a full disk by the broker's other disks, which cluster/balance/own-disks.ts
// plans. It runs whenever the broker has measured its disks for a load report.
//
// Owner: the control thread.
import { BALANCE_EXCLUDE } from '../../../base/config/balance-definitions.ts'
import { isTrue } from '../../../base/config/config-value.ts'
import type { ReportedDisk } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { relieveOwnDisks } from '../../../cluster/balance/own-disks.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { isReassigned } from '../../../cluster/metadata/topics.ts'
import type { LogSize } from '../../api/define-api.ts'
import { type DataDirectories, partitionsByDirectory } from '../directories/data-directories.ts'
import type { RelocationQueue } from './relocation-queue.ts'

export interface DiskReliefOptions {
  readonly image: MetadataImage
  readonly directories: DataDirectories
  readonly queue: RelocationQueue
  readonly isCordoned: (directory: number) => boolean
  readonly logSizes: () => Promise<readonly LogSize[]>
  /** The share of a disk above which it is relieved; null while the balancer begins no moves. */
  readonly diskShare: number | null
}

/** Begins the moves that are needed, and resolves to the disks as they will be after all that are under way. */
export async function relieveDisks(
  options: DiskReliefOptions,
  measured: readonly ReportedDisk[],
): Promise<ReportedDisk[]> {
  const { image, directories, queue, diskShare } = options
  const isFull = measured.some(({ usedBytes, totalBytes }) => usedBytes > (diskShare ?? Infinity) * totalBytes)
  if (measured.length < 2 || (!isFull && queue.all.length === 0)) return [...measured]

  const contents = partitionsByDirectory(image.topics, directories, await options.logSizes())
  const moving = new Map(queue.all.map((each) => [`${each.topic} ${each.partition}`, each]))
  const changeBytes = contents.map(() => 0)
  const movable = contents.map((replicas, from) =>
    replicas.flatMap((replica) => {
      const move = moving.get(`${replica.topic} ${replica.partition}`)
      if (move === undefined) return movableOf(options, replica)
      if (move.to === from) return []
      changeBytes[from]! -= replica.bytes
      changeBytes[move.to]! += Math.max(0, replica.bytes - move.copiedBytes)
      return []
    }),
  )
  const numbers = measured.map(({ id }) => directories.ids.indexOf(id))
  const expected = () =>
    measured.map((disk, i) => ({ ...disk, usedBytes: Math.max(0, disk.usedBytes + changeBytes[numbers[i]!]!) }))
  const disks = expected().map((disk, i) => ({
    ...disk,
    isCordoned: options.isCordoned(numbers[i]!),
    replicas: movable[numbers[i]!]!,
  }))
  for (const { replica, from, to } of diskShare === null ? [] : relieveOwnDisks(disks, diskShare)) {
    const { bytes, ...partition } = replica
    queue.add({ ...partition, to: numbers[to]!, isUnasked: true }, false)
    changeBytes[numbers[from]!]! -= bytes
    changeBytes[numbers[to]!]! += bytes
  }
  return expected()
}

/** A replica whose move has failed is left to the controller, which may send it to another broker. */
function movableOf({ image, queue }: DiskReliefOptions, replica: LogSize) {
  const { topicId, partitions } = image.topics.byName(replica.topic)!
  const named = { ...replica, topicId }
  const isExcluded = isTrue(image.configs.ofTopic(replica.topic) ?? new Map(), BALANCE_EXCLUDE)
  return isExcluded || isReassigned(partitions[replica.partition]!) || queue.hasFailed(named) ? [] : [named]
}
