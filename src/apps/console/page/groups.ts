// The list of all groups or of a topic's, with the consumer lag of those on the page.
import type { GroupRow, Page } from '../responses.ts'
import { get } from './api.ts'
import { element, fill, linkTo } from './dom.ts'
import { count, UNKNOWN } from './format.ts'
import { type Listing, listing } from './listing.ts'
import type { Column } from './table.ts'
import { filterNote, type ViewContext } from './view.ts'

const ROWS = 50

export function showGroups(context: ViewContext): void {
  const list = groupListing(context, null)
  const tools = element('div', { class: 'tools' }, list.search)
  fill(context.main, element('h1', {}, 'Groups'), filterNote(context, 'groups and topics'), tools, list.element)
}

export function showTopicGroups(context: ViewContext, section: HTMLElement, topic: string): void {
  const list = groupListing(context, topic)
  const note = element(
    'p',
    { class: 'quiet' },
    'These groups have committed offsets in the topic. The lag is that in this topic.',
  )
  fill(section, note, filterNote(context, 'groups'), element('div', { class: 'tools' }, list.search), list.element)
}

function groupListing(context: ViewContext, topic: string | null): Listing {
  const topics: Column<GroupRow> = {
    title: 'Topics',
    isNumber: true,
    isMinor: true,
    cell: ({ topics }) => count(topics, UNKNOWN),
  }
  return listing<GroupRow>({
    context,
    caption: 'Groups',
    rowsMax: ROWS,
    sorting: { by: 'group', isDescending: false },
    get: (query) => get<Page<GroupRow>>('groups', { ...query, topic }, context.signal),
    others: () => (topic === null ? {} : { name: topic, tab: 'groups' }),
    columns: [
      {
        title: 'Group',
        sort: 'group',
        cell: ({ group }) => element('a', { href: linkTo('group', { name: group }) }, group),
      },
      { title: 'State', sort: 'state', cell: ({ state }) => element('span', { class: 'word' }, state) },
      { title: 'Type', isMinor: true, cell: ({ type }) => type },
      { title: 'Members', isNumber: true, cell: ({ members }) => count(members, UNKNOWN) },
      ...(topic === null ? [topics] : []),
      { title: 'Consumer lag', isNumber: true, cell: ({ lag, isLagUnknown }) => (isLagUnknown ? UNKNOWN : count(lag)) },
    ],
  })
}
