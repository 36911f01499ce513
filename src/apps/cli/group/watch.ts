// `millrace group watch`: shows consumer lag. A terminal is redrawn in place, and any other output gets one table after
// another.

import { durationText } from '../../../base/lib/duration-text.ts'
import { dataLossLines } from '../../../client/admin/data-loss.ts'
import { describeGroup } from '../../../client/admin/groups.ts'
import { UNKNOWN, unknownLines } from '../../../client/admin/unknown-offsets.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { isTransient, pause } from '../../../client/routing/retries.ts'
import { Polling } from '../polling.ts'
import { forEachNamed, type RemoteOptions, usingCluster } from '../remote.ts'
import { type Cell, NONE, shownText, table } from '../table.ts'
import type { RecordStreams } from '../terminal.ts'
import { type Lag, lagsOf, type Sample } from './lag.ts'

const TITLES = ['GROUP', 'TOPIC', 'PARTITION', 'LAG', 'IN/S', 'OUT/S', 'CAUGHT UP IN', 'CLIENT']
/** The lines of the screen that are not rows: the headings, the summary and the cursor. */
const OTHER_LINES = 4
const LINES_MIN = 5
const HOME = '\x1b[H'
const CLEAR_LINE = '\x1b[K'
const CLEAR_REST = '\x1b[J'

export async function watchGroups(
  groups: readonly string[],
  { bootstrap, interval }: RemoteOptions & { readonly interval: number },
  streams: RecordStreams,
): Promise<void> {
  const stopping = new AbortController()
  streams.onInterrupt(() => stopping.abort())
  const polling = new Polling(bootstrap)
  let before: Sample | null = null
  while (!stopping.signal.aborted) {
    const isFirst: boolean = before === null
    const { results, problems } = await describeAll(polling, groups).catch((error) => {
      // Only at the start is it likelier that the address is wrong than that the cluster is down.
      if (isFirst || !isTransient(error)) throw error
      return { results: [], problems: `millrace: ${error.message}`.split('\n') }
    })
    const now: Sample = { atMs: performance.now(), groups: results }
    const lines = [
      ...problems,
      ...dataLossLines(results).map(shownText),
      ...linesOf(lagsOf(now, before), linesMaxOf(streams), problems.length === 0),
    ]
    streams.output.write(streams.isShown ? painted(lines) : `${lines.join('\n')}\n\n`)
    before = now
    await pause(interval * 1000, stopping.signal)
  }
}

function describeAll(polling: Polling, groups: readonly string[]) {
  return polling.use(async (client) => {
    const { results, errors } = await usingCluster(client, VIEW_TIMEOUT_MS, (cluster) =>
      forEachNamed(groups, (group) => describeGroup(cluster, group)),
    )
    const problems = [...errors, ...unknownLines(results.flatMap(({ unknown }) => unknown))]
    // This broker may have lost the controllers, and name leaders that have been replaced.
    if (problems.length > 0) polling.putLast(client.address)
    return { results, problems }
  })
}

/** Only a terminal limits the number of rows. */
function linesMaxOf({ isShown, output }: RecordStreams): number {
  const { rows = Number.POSITIVE_INFINITY } = output as { rows?: number }
  return isShown ? Math.max(LINES_MIN, rows - OTHER_LINES) : Number.POSITIVE_INFINITY
}

function linesOf(lags: readonly Lag[], linesMax: number, isAllKnown: boolean): string[] {
  const shown = lags.slice(0, linesMax)
  const total = lags.reduce((sum, { lag }) => sum + (lag ?? 0), 0)
  const left = lags.length - shown.length
  const behind = isAllKnown
    ? `${total} records behind`
    : `the total lag is ${UNKNOWN}${total > 0 ? `, and at least ${total} records` : ''}`
  return [
    ...table(TITLES, shown.map(rowOf)).split('\n'),
    `${behind}${left > 0 ? `; ${left} partitions with less lag are not shown` : ''}`,
  ]
}

function rowOf(each: Lag): Cell[] {
  const { group, topic, partition, lag, isUnknown, inPerSecond, outPerSecond, catchUpSeconds, client } = each
  const rate = (perSecond: number | null) => (perSecond === null ? NONE : Math.round(perSecond))
  return [
    ...[group, topic, partition, lag ?? (isUnknown ? UNKNOWN : NONE), rate(inPerSecond), rate(outPerSecond)],
    ...[catchUpSeconds === null ? NONE : durationText(catchUpSeconds), client ?? NONE],
  ]
}

/** Overwrites the previous screen without flicker. */
function painted(lines: readonly string[]): string {
  return `${HOME}${lines.map((line) => `${line}${CLEAR_LINE}\n`).join('')}${CLEAR_REST}`
}
