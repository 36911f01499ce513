// The balancer on the overview: each broker's share, and the moves with their reasons. What blocks one is among the
// advice above.
import type { Balance } from '../../../../client/admin/health/report.ts'
import { element } from '../dom.ts'
import { bytes, count, plural, UNKNOWN } from '../format.ts'
import { table } from '../table.ts'

export function balanceParts({
  brokers,
  moves,
  runningCount,
  waitingCount,
  restraint,
  paused,
  notices,
}: Balance): HTMLElement[] {
  const size = (figure: number | null, unit = '') => (figure === null ? UNKNOWN : bytes(figure) + unit)
  const summary = `${plural(runningCount, 'move')} running, ${count(waitingCount)} waiting.`
  return [
    element('h2', {}, 'Balance'),
    element('p', {}, restraint === null ? summary : `${summary} Nothing moves unasked, because ${restraint}.`),
    ...(restraint === null && paused !== null ? [element('p', {}, 'Evening out is paused.')] : []),
    ...notices.map((text) => element('p', {}, `Note: ${text}`)),
    table(
      'Shares',
      [
        { title: 'Node', cell: ({ node }) => node },
        { title: 'State', cell: ({ state }) => state },
        { title: 'Leaders', isNumber: true, cell: ({ leaderCount }) => count(leaderCount) },
        { title: 'Replicas', isNumber: true, cell: ({ replicaCount }) => count(replicaCount) },
        { title: 'In', isNumber: true, isMinor: true, cell: ({ bytesInPerSecond }) => size(bytesInPerSecond, '/s') },
        { title: 'Out', isNumber: true, isMinor: true, cell: ({ bytesOutPerSecond }) => size(bytesOutPerSecond, '/s') },
        { title: 'Size', isNumber: true, isMinor: true, cell: ({ sizeBytes }) => size(sizeBytes) },
        { title: 'Disk %', isNumber: true, isMinor: true, cell: ({ diskPercent }) => count(diskPercent, UNKNOWN) },
      ],
      brokers,
    ),
    ...(moves.length === 0
      ? []
      : [
          table(
            'Moves',
            [
              { title: 'Partition', cell: ({ topic, partition }) => `${topic}-${partition}` },
              { title: 'Move', cell: ({ kind, from, to }) => `${kind} ${from.join(', ')} → ${to.join(', ')}` },
              { title: 'Size', isNumber: true, isMinor: true, cell: ({ sizeBytes }) => size(sizeBytes) },
              { title: 'Copied', isNumber: true, cell: ({ progress }) => (progress ? size(progress.copiedBytes) : '') },
              {
                title: 'Rate',
                isNumber: true,
                isMinor: true,
                cell: ({ progress }) => (progress ? size(progress.bytesPerSecond, '/s') : ''),
              },
              {
                title: 'Age',
                isNumber: true,
                isMinor: true,
                cell: ({ progress }) => (progress ? `${count(Math.round(progress.ageMs / 1000))} s` : ''),
              },
              { title: 'State', cell: ({ state }) => state },
              { title: 'Reason', cell: ({ reason }) => reason },
            ],
            moves,
          ),
        ]),
  ]
}
