// The list of topics, with search, sorting and paging.
import type { Page, TopicRow } from '../responses.ts'
import { get } from './api.ts'
import { createTopic } from './changes.ts'
import { button, element, fill, linkTo } from './dom.ts'
import { bytes, count, UNKNOWN } from './format.ts'
import { listing } from './listing.ts'
import { filterNote, type ViewContext } from './view.ts'

const ROWS = 100

export function showTopics(context: ViewContext): void {
  const { main, values, signal } = context
  const internal = element('input', { type: 'checkbox', checked: values.get('internal') === 'yes' })
  const list = listing<TopicRow>({
    context,
    caption: 'Topics',
    rowsMax: ROWS,
    sorting: { by: 'topic', isDescending: false },
    get: (query) => get<Page<TopicRow>>('topics', { ...query, internal: internal.checked ? 'yes' : '' }, signal),
    others: () => (internal.checked ? { internal: 'yes' } : {}),
    columns: [
      {
        title: 'Topic',
        sort: 'topic',
        cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic }) }, topic),
      },
      { title: 'Partitions', sort: 'partitions', isNumber: true, cell: ({ partitions }) => count(partitions) },
      {
        title: 'Replication factor',
        sort: 'replicas',
        isNumber: true,
        isMinor: true,
        cell: ({ replicas }) => count(replicas),
      },
      { title: 'Size', sort: 'bytes', isNumber: true, cell: (row) => bytes(row.bytes, UNKNOWN) },
      {
        title: 'Under-replicated',
        sort: 'lacking',
        isNumber: true,
        isMinor: true,
        cell: ({ lacking }) => (lacking === 0 ? count(0) : element('span', { class: 'ill' }, count(lacking))),
      },
    ],
  })
  internal.addEventListener('change', list.begin)
  const create = button('Create a topic', () => createTopic(list.begin))
  fill(
    main,
    element('h1', {}, 'Topics'),
    filterNote(context, 'topics'),
    element('div', { class: 'tools' }, list.search, element('label', {}, internal, ' Show internal topics'), create),
    list.element,
  )
}
