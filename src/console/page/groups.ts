// The list of groups, with the consumer lag of those on the page.
import type { GroupRow, Page } from '../responses.ts'
import { get } from './api.ts'
import { element, fill, linkTo } from './dom.ts'
import { count, UNKNOWN } from './format.ts'
import { listing } from './listing.ts'
import { filterNote, type ViewContext } from './view.ts'

const ROWS = 50

export function showGroups(context: ViewContext): void {
  const { main, signal } = context
  const list = listing<GroupRow>({
    context,
    caption: 'Groups',
    rowsMax: ROWS,
    sorting: { by: 'group', isDescending: false },
    get: (query) => get<Page<GroupRow>>('groups', query, signal),
    columns: [
      {
        title: 'Group',
        sort: 'group',
        cell: ({ group }) => element('a', { href: linkTo('group', { name: group }) }, group),
      },
      { title: 'State', sort: 'state', cell: ({ state }) => state },
      { title: 'Members', isNumber: true, cell: ({ members }) => count(members, UNKNOWN) },
      { title: 'Topics', isNumber: true, isMinor: true, cell: ({ topics }) => count(topics, UNKNOWN) },
      { title: 'Consumer lag', isNumber: true, cell: ({ lag, isLagUnknown }) => (isLagUnknown ? UNKNOWN : count(lag)) },
    ],
  })
  fill(
    main,
    element('h1', {}, 'Groups'),
    filterNote(context, 'groups and topics'),
    element('div', { class: 'tools' }, list.search),
    list.element,
  )
}
