// The view of one topic: its messages, partitions, hot keys and configs.
import type { ConfigRow, HotSpots, Page, PartitionRow } from '../responses.ts'
import { get } from './api.ts'
import { alterConfig, deleteTopic } from './changes.ts'
import { button, element, fill, linkTo, problemList } from './dom.ts'
import { bytes, count, UNKNOWN } from './format.ts'
import { showMessages } from './records/messages.ts'
import { pager, table } from './table.ts'
import type { ViewContext } from './view.ts'

const ROWS = 100
const TABS = { messages: 'Messages', partitions: 'Partitions', hot: 'Hot keys', configs: 'Configs' } as const

export function showTopic(context: ViewContext): void {
  const { main, values, access } = context
  const name = values.get('name') ?? ''
  const chosen = values.get('tab') ?? 'messages'
  const tabs = Object.entries(TABS).map(([tab, title]) =>
    element('a', { href: linkTo('topic', { name, tab }), 'aria-current': tab === chosen ? 'page' : null }, title),
  )
  const section = element('section')
  const remove = button('Delete', () => deleteTopic(name), { class: 'danger', hidden: !access.mayChange })
  fill(
    main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('topics') }, 'Topics')),
    element('div', { class: 'title' }, element('h1', {}, name), remove),
    element('nav', { class: 'tabs', 'aria-label': 'About the topic' }, ...tabs),
    section,
  )
  if (chosen === 'partitions') showPartitions(context, section, name)
  else if (chosen === 'hot') showHotSpots(context, section, name)
  else if (chosen === 'configs') showConfigs(context, section, name)
  else showMessages(context, section, name)
}

async function showPartitions(context: ViewContext, section: HTMLElement, topic: string, offset = 0): Promise<void> {
  try {
    const page = await get<Page<PartitionRow>>('partitions', { topic, offset, limit: ROWS }, context.signal)
    const nodes = (ids: readonly number[]) => ids.join(', ')
    fill(
      section,
      problemList(page.problems),
      table(
        'Partitions',
        [
          { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
          {
            title: 'Leader',
            isNumber: true,
            cell: ({ leader }) => leader ?? element('span', { class: 'ill' }, 'none'),
          },
          { title: 'Replicas', cell: ({ replicas }) => nodes(replicas) },
          {
            title: 'ISR',
            cell: ({ replicas, inSync }) =>
              element('span', { class: inSync.length < replicas.length ? 'ill' : null }, nodes(inSync)),
          },
          {
            title: 'Start offset',
            isNumber: true,
            isMinor: true,
            cell: ({ beginOffset }) => count(beginOffset, UNKNOWN),
          },
          { title: 'End offset', isNumber: true, cell: ({ endOffset }) => count(endOffset, UNKNOWN) },
          { title: 'Size', isNumber: true, cell: (row) => bytes(row.bytes, UNKNOWN) },
        ],
        page.rows,
      ),
      pager(page, offset, ROWS, (to) => showPartitions(context, section, topic, to)),
    )
  } catch (error) {
    if (!context.signal.aborted) context.showError(error)
  }
}

async function showHotSpots(context: ViewContext, section: HTMLElement, topic: string): Promise<void> {
  try {
    const { records, sampled, findings, problems } = await get<HotSpots>('hot', { topic }, context.signal)
    fill(
      section,
      element(
        'p',
        { class: 'quiet' },
        `${count(records)} records in the last 5 minutes, and the keys of ${count(sampled)} were sampled.`,
      ),
      problemList(problems),
      element('ul', {}, ...findings.map((finding) => element('li', {}, finding))),
    )
  } catch (error) {
    if (!context.signal.aborted) context.showError(error)
  }
}

async function showConfigs(context: ViewContext, section: HTMLElement, topic: string): Promise<void> {
  try {
    const configs = await get<ConfigRow[]>('configs', { topic }, context.signal)
    const { mayChange } = context.access
    const again = () => showConfigs(context, section, topic)
    fill(
      section,
      table(
        'Configs',
        [
          { title: 'Config', cell: ({ name }) => name },
          {
            title: 'Value',
            cell: ({ value, source }) => element('span', { class: source === 'topic' ? 'own' : 'quiet' }, value ?? ''),
          },
          { title: 'Source', isMinor: true, cell: ({ source }) => source },
          ...(mayChange
            ? [
                {
                  title: '',
                  cell: (config: ConfigRow) =>
                    button('Alter', () => alterConfig(topic, config, again), { 'aria-label': `Alter ${config.name}` }),
                },
              ]
            : []),
        ],
        configs,
      ),
    )
  } catch (error) {
    if (!context.signal.aborted) context.showError(error)
  }
}
