// A mirror on the overview: its topics, the stopped and lagging ones first. Why they are is among the problems above.

import { element, linkTo } from '../../../apps/console/page/dom.ts'
import { count, plural, UNKNOWN } from '../../../apps/console/page/format.ts'
import { table } from '../../../apps/console/page/table.ts'
import type { MirrorStatus } from '../model/status.ts'

const ROWS_MAX = 100

export function mirrorParts({ source, topics, isFollowing, notices }: MirrorStatus): HTMLElement[] {
  const secondsOf = ({ lagSeconds }: MirrorStatus['topics'][number]) => lagSeconds ?? Number.MAX_VALUE
  const all = topics
    .filter(({ state }) => state !== 'writable')
    .sort((a, b) => b.stoppedCount - a.stoppedCount || secondsOf(b) - secondsOf(a))
  const shown = all.length > ROWS_MAX ? `, of which ${ROWS_MAX} are shown` : ''
  return [
    element('h2', {}, `Mirror of ${source}`),
    element(
      'p',
      {},
      `${plural(all.length, 'read-only topic')}${shown}.${isFollowing ? '' : ' New topics do not follow.'}`,
    ),
    ...notices.map((text) => element('p', {}, `Note: ${text}`)),
    table(
      `Topics of ${source}`,
      [
        { title: 'Topic', cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic }) }, topic) },
        {
          title: 'State',
          cell: ({ state, isFailing }) => (isFailing ? element('span', { class: 'ill' }, 'failing') : state),
        },
        { title: 'Partitions', isNumber: true, isMinor: true, cell: ({ partitionCount }) => count(partitionCount) },
        { title: 'Lag', isNumber: true, cell: ({ lagRecords }) => count(lagRecords, UNKNOWN) },
        { title: 'Seconds', isNumber: true, cell: ({ lagSeconds }) => count(lagSeconds, UNKNOWN) },
        {
          title: 'Stopped',
          isNumber: true,
          cell: ({ stoppedCount }) => element('span', { class: stoppedCount > 0 ? 'ill' : null }, count(stoppedCount)),
        },
      ],
      all.slice(0, ROWS_MAX),
    ),
  ]
}
