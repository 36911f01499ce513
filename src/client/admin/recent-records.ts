// Counts the records that came to each partition in the last minutes.
//
// A millrace leader knows when records came. For the time before it started or caught up, and at Apache Kafka, the
// records' timestamps stand in.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ARRIVED_PARTLY, arrivedWithin, EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import type { TopicPartition } from '../partitions.ts'
import type { Cluster } from './cluster.ts'
import { unknownLines } from './unknown-offsets.ts'

export interface RecentRecords {
  readonly partition: number
  readonly count: number
  /** Those from this offset on were not deleted yet. */
  readonly keptFrom: number
  readonly end: number
  /** Earlier records may belong to them, because only their timestamps say that they are old. */
  readonly isByTimestamp: boolean
}

/** Leaves out the partitions that cannot be counted, and names them in `problems`. */
export async function recentRecords(
  cluster: Pick<Cluster, 'offsets'>,
  all: readonly TopicPartition[],
  minutes: number,
  wallMs: number,
): Promise<{ counted: RecentRecords[]; problems: string[] }> {
  const mark = arrivedWithin(minutes)
  const arrivals = await cluster.offsets(all, mark)
  const inexact = all.filter((_, i) => arrivals[i]!.timestamp !== mark)
  const timed = await cluster.offsets(inexact, Math.max(0, wallMs - minutes * 60_000))
  const starts = await cluster.offsets(all, EARLIEST)
  const ends = await cluster.offsets(all, LATEST)
  const failed = [...timed, ...starts, ...ends].filter(({ errorCode }) => errorCode !== ErrorCode.None)
  const unknown = new Set(failed.map(({ partition }) => partition))
  const byTimestamp = new Map(timed.map(({ partition, offset }) => [partition, offset]))
  const counted = arrivals.flatMap(({ partition, offset, timestamp }, i) => {
    if (unknown.has(partition)) return []
    const end = ends[i]!.offset
    const arrived = timestamp === mark || timestamp === ARRIVED_PARTLY ? offset : -1
    const from = Math.min(...[end, arrived, byTimestamp.get(partition) ?? -1].filter((each) => each >= 0))
    const keptFrom = Math.max(from, starts[i]!.offset)
    return { partition, count: end - from, keptFrom, end, isByTimestamp: timestamp !== mark && from > 0 }
  })
  const problems = unknownLines(failed)
  const doubtful = counted.filter(({ isByTimestamp }) => isByTimestamp).length
  if (doubtful > 0)
    problems.push(
      `the leaders of ${doubtful} partitions do not know when all records came: deleted ones and those with old timestamps may be missing`,
    )
  return { counted, problems }
}
