// The view of one topic: its messages, partitions, groups, hot keys and configs, and the tabs of features.

import type { ConfigRow, HotSpots, Page, PartitionRow, TopicResponse } from '../responses.ts'
import { get } from './api.ts'
import { alterConfig, deleteTopic } from './changes.ts'
import { showConfigs } from './configs.ts'
import { button, element, fill, linkTo, problemList, tabs } from './dom.ts'
import { PAGE_FEATURES } from './features.ts'
import { bytes, count, plural, UNKNOWN } from './format.ts'
import { showTopicGroups } from './groups.ts'
import { showMessages } from './records/messages.ts'
import { pager, table } from './table.ts'
import type { ViewContext } from './view.ts'

const ROWS = 100
const FEATURE_TABS = PAGE_FEATURES.flatMap(({ topicTab }) => topicTab ?? [])
const TABS = {
  messages: 'Messages',
  partitions: 'Partitions',
  groups: 'Groups',
  hot: 'Hot keys',
  ...Object.fromEntries(FEATURE_TABS.map(({ id, title }) => [id, title])),
  configs: 'Configs',
} as const

export function showTopic(context: ViewContext): void {
  const { main, values } = context
  const name = values.get('name') ?? ''
  const chosen = values.get('tab') ?? 'messages'
  const summary = element('p', { class: 'quiet summary' })
  const section = element('section')
  const remove = button('Delete', () => deleteTopic(name), { class: 'danger' })
  fill(
    main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('topics') }, 'Topics')),
    element('div', { class: 'title' }, element('h1', {}, name), remove),
    summary,
    tabs('topic', { name }, TABS, chosen),
    section,
  )
  showSummary(context, summary, name)
  const featureTab = FEATURE_TABS.find(({ id }) => id === chosen)
  if (chosen === 'partitions') showPartitions(context, section, name)
  else if (chosen === 'hot') showHotSpots(context, section, name)
  else if (chosen === 'configs') showTopicConfigs(context, section, name)
  else if (featureTab) featureTab.show(context, section, name, () => showSummary(context, summary, name))
  else if (chosen === 'groups') showTopicGroups(context, section, name)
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
    const { records, sampled, uncounted, findings, problems } = await get<HotSpots>('hot', { topic }, context.signal)
    fill(
      section,
      element(
        'p',
        { class: 'quiet' },
        `${uncounted > 0 ? 'At least ' : ''}${count(records)} records in the last 5 minutes, and the keys of ${count(sampled)} were sampled.`,
      ),
      problemList(problems),
      element('ul', {}, ...findings.map((finding) => element('li', {}, finding))),
    )
  } catch (error) {
    if (!context.signal.aborted) context.showError(error)
  }
}

function showTopicConfigs(context: ViewContext, section: HTMLElement, topic: string): void {
  const alter = (config: ConfigRow, onDone: () => void) => alterConfig(topic, config, onDone)
  const configs = () => get<ConfigRow[]>('configs', { topic }, context.signal)
  showConfigs(context, section, configs, alter)
}

/** If the topic cannot be described, its tab says why. */
async function showSummary({ signal }: ViewContext, line: HTMLElement, topic: string): Promise<void> {
  const summary = await get<TopicResponse>('topic', { topic }, signal).catch(() => null)
  if (summary === null) return
  const { partitions, offsets, problems } = summary
  const records =
    offsets === null
      ? `the record count is ${UNKNOWN}: ${problems[0]}`
      : `${plural(offsets, 'record')} by offsets: fewer after compaction, or with transactions`
  fill(line, `${plural(partitions, 'partition')} · ${records}`)
}
