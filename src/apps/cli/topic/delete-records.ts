// `millrace topic delete-records`: permanently deletes the records of partitions before an offset.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { type Cluster, chosenPartitions, type FoundOffset } from '../../../client/admin/cluster.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { requireDescribed } from '../../../client/admin/hidden.ts'
import { inOrder, nameOf, type TopicChoice } from '../../../client/partitions.ts'
import { type Amount, showingProgress } from '../progress.ts'
import type { Result } from '../remote.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'

/** The partitions of one request. A leader responds only when all replicas have deleted the records. */
const AT_ONCE = 100
/** The response has no message. */
const REASONS: Readonly<Record<number, string>> = {
  [ErrorCode.PolicyViolation]: 'the topic is only compacted, is a mirror, or is still moving its keys after a growth',
  [ErrorCode.RequestTimedOut]:
    'a replica has not confirmed it, or is down while no controller responds, so the records may return: repeat this',
}

export async function deleteRecordsOf(
  terminal: Terminal,
  cluster: Cluster,
  { topic, partitions }: TopicChoice,
  before: number | 'everything',
): Promise<Result> {
  await requireDescribed(cluster.client, [topic], 'finding its partitions')
  const chosen = partitions ?? (await cluster.partitionsOf([topic])).get(topic)
  if (chosen === undefined) {
    return { json: null, text: '', errors: errorLines(topic, ErrorCode.UnknownTopicOrPartition, null) }
  }
  const wanted = [...new Set(chosen)].map((partition) => ({ topic, partition })).sort(inOrder)
  const results: FoundOffset[] = []
  const sample = (): Amount => ({ done: results.length, total: wanted.length, unit: 'partitions' })
  await showingProgress(terminal, sample, async () => {
    while (results.length < wanted.length) {
      results.push(...(await cluster.deleteRecords(wanted.slice(results.length, results.length + AT_ONCE), before)))
    }
  })
  const deleted = results
    .filter(({ errorCode }) => errorCode === ErrorCode.None)
    .map(({ topic, partition, offset }) => ({ topic, partition, earliestOffset: offset }))
  return {
    json: deleted,
    text: table(
      ['TOPIC', 'PARTITION', 'EARLIEST OFFSET'],
      deleted.map(({ topic, partition, earliestOffset }) => [topic, partition, earliestOffset]),
    ),
    errors: results.flatMap(({ errorCode, ...place }) =>
      errorLines(nameOf(place), errorCode, REASONS[errorCode] ?? null),
    ),
  }
}

/** DeleteRecords has no validateOnly, so a dry run compares `before` with the offsets of each partition. */
export async function expectedDeletion(
  cluster: Cluster,
  choice: TopicChoice,
  before: number | 'everything',
): Promise<Result> {
  const { partitions, errors } = await chosenPartitions(cluster, [choice])
  const [starts, ends] = await Promise.all([cluster.offsets(partitions, EARLIEST), cluster.offsets(partitions, LATEST)])
  const lines: string[] = []
  const json = partitions.flatMap((each, row) => {
    const start = starts[row]!
    const end = ends[row]!
    const earliestOffset = before === 'everything' ? end.offset : Math.max(before, start.offset)
    const errorCode = start.errorCode || end.errorCode || (earliestOffset > end.offset ? ErrorCode.OffsetOutOfRange : 0)
    errors.push(...errorLines(nameOf(each), errorCode, null))
    if (errorCode !== ErrorCode.None) return []
    lines.push(`${nameOf(each)}: earliest offset ${start.offset} -> ${earliestOffset}`)
    return { ...each, earliestOffset }
  })
  return { json, text: lines.join('\n'), errors }
}
