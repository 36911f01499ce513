// The overview: the health of the cluster, its nodes, their load, and the busiest and the largest topics.
import type { NodeStatus } from '../../../../client/admin/health/report.ts'
import type { Status } from '../../responses.ts'
import { get, isDenied } from '../api.ts'
import { element, facts, fill, linkTo, problemList } from '../dom.ts'
import { PAGE_FEATURES } from '../features.ts'
import { count, NONE, plural, UNKNOWN } from '../format.ts'
import { table } from '../table.ts'
import { keepPolling, type ViewContext } from '../view.ts'
import { balanceParts } from './balance.ts'
import { LoadPlots } from './load-plots.ts'
import { TopTopics } from './top-topics.ts'

const POLL_MS = 5000
/** The last state is not shown for longer than this while the node does not respond. */
const RESPONSE_MS_MAX = 3000

export function showOverview(context: ViewContext): void {
  const { main, signal, access } = context
  const state = element('section', { class: 'state' })
  const plots = new LoadPlots(null)
  const nodes = element('section')
  const load = element('section', { hidden: true }, element('h2', {}, 'Load'), plots.element)
  const topics = new TopTopics()
  fill(main, state, nodes, load, topics.element)
  keepPolling(context, POLL_MS, async () => {
    const drawUnknown = (cause: string) => {
      fill(state, element('h1', { class: 'ill' }, 'The state is unknown'), problemList([cause]))
      fill(nodes)
    }
    const late = setTimeout(drawUnknown, RESPONSE_MS_MAX, `Node ${access.nodeId} does not respond.`)
    const [status] = await Promise.all([get<Status>('status', {}, signal), plots.poll(signal)])
      .catch((error: Error) => {
        if (isDenied(error)) drawDenied(state, nodes)
        else drawUnknown(`The request to node ${access.nodeId} failed.`)
        load.hidden = isDenied(error)
        topics.element.hidden = true
        throw error
      })
      .finally(() => clearTimeout(late))
    if (signal.aborted) return
    load.hidden = false
    drawState(state, status)
    drawNodes(nodes, status)
    topics.element.hidden = false
    topics.poll(signal)
  })
}

function drawDenied(state: HTMLElement, nodes: HTMLElement): void {
  const link = (view: string) => element('a', { href: linkTo(view) }, view)
  const others = element('p', {}, 'You can still see your ', link('topics'), ' and ', link('groups'), '.')
  fill(state, element('h1', {}, 'Overview'), others)
  fill(nodes)
}

function drawState(section: HTMLElement, status: Status): void {
  const { isWell, clusterId, topics, partitionCount, moving, lackingCount, brokers, problems, advice } = status
  fill(
    section,
    element('h1', { class: isWell ? 'well' : 'ill' }, isWell ? 'All is well' : 'Something is wrong'),
    element('p', { class: 'quiet' }, `Cluster ${clusterId}`),
    problemList(problems),
    ...PAGE_FEATURES.flatMap((feature) => feature.statusNotes?.(status) ?? []).map((text) => element('p', {}, text)),
    ...advice.map((text) => element('p', {}, `Advice: ${text}`)),
    facts({
      Topics: count(topics),
      Partitions: count(partitionCount),
      Brokers: count(brokers.length),
      ...(moving !== 0 && { Reassignments: count(moving, UNKNOWN) }),
      ...Object.assign({}, ...PAGE_FEATURES.map((feature) => feature.statusFacts?.(status))),
    }),
    ...(lackingCount === 0 ? [] : unhealthyTable(status)),
  )
}

function unhealthyTable({ lackingCount, lackingTopics, lackingTopicCount }: Status): HTMLElement[] {
  const left = lackingTopicCount - lackingTopics.length
  const text = plural(lackingCount, 'offline or under-replicated partition')
  const shown = table(
    text,
    [
      {
        title: 'Topic',
        cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic, tab: 'partitions' }) }, topic),
      },
      { title: 'Partitions', cell: ({ summary }) => element('span', { class: 'ill' }, summary) },
      { title: 'Worst', isNumber: true, cell: ({ partition }) => partition },
      { title: 'Leader', isNumber: true, cell: ({ leader }) => leader ?? 'none' },
      { title: 'Replicas', cell: ({ replicas }) => replicas.join(', ') },
      { title: 'ISR', cell: ({ inSync }) => inSync.join(', ') },
      { title: 'Reason', cell: ({ reasons = [] }) => reasons.join('; ') },
    ],
    lackingTopics,
  )
  return [
    element(
      'h2',
      {},
      left > 0 ? `${text}, ${count(lackingTopics.length)} of ${plural(lackingTopicCount, 'topic')}` : text,
    ),
    shown,
  ]
}

function drawNodes(section: HTMLElement, status: Status): void {
  const { quorum, brokers, nodes, balance } = status
  const brokerOf = (id: number) => brokers.find(({ node }) => node === id)
  const rolesOf = ({ node, roles }: NodeStatus) =>
    roles.map((role) => (role === 'controller' && node === quorum?.leader ? 'active controller' : role)).join(', ')
  fill(
    section,
    element('h2', {}, 'Nodes'),
    table(
      'Nodes',
      [
        { title: 'Node', cell: ({ node }) => (brokerOf(node) ? linkToBroker(node) : `Controller ${node}`) },
        { title: 'Roles', cell: rolesOf },
        {
          title: 'State',
          cell: ({ state }) => element('span', { class: state === 'serves' ? 'word' : 'word ill' }, state),
        },
        { title: 'Address', isMinor: true, cell: ({ node }) => brokerOf(node)?.address ?? NONE },
        { title: 'Rack', isMinor: true, cell: ({ node }) => brokerOf(node)?.rack ?? NONE },
        { title: 'Metadata lag', isNumber: true, isMinor: true, cell: ({ behind }) => count(behind, UNKNOWN) },
      ],
      nodes,
    ),
    ...PAGE_FEATURES.flatMap((feature) => feature.statusParts?.(status) ?? []),
    ...(balance !== undefined && balance.brokers.length > 1 ? balanceParts(balance) : []),
  )
}

function linkToBroker(node: number): HTMLElement {
  return element('a', { href: linkTo('broker', { node: `${node}` }) }, `Broker ${node}`)
}
