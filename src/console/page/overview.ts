// The overview: the health of the cluster, the load of this broker, and the nodes.
import type { NodeStatus, UnhealthyPartition } from '../../client/admin/health/report.ts'
import type { Load, Status } from '../responses.ts'
import { get, isDenied } from './api.ts'
import { element, fill, linkTo, problemList } from './dom.ts'
import { bytes, count, milliseconds, NONE, plural, rounded, UNKNOWN } from './format.ts'
import { Plot } from './plot.ts'
import { quantileOf } from './quantiles.ts'
import { Samples } from './samples.ts'
import { table } from './table.ts'
import { keepPolling, type ViewContext } from './view.ts'

const POLL_MS = 5000
/** The last state is not shown for longer than this while the node does not respond. */
const RESPONSE_MS_MAX = 3000

/** The samples are kept while the page is open, whichever view is shown. */
const loads = new Samples<Load>()

export function showOverview(context: ViewContext): void {
  const { main, signal, access } = context
  const state = element('section', { class: 'state' })
  const plots = { traffic: new Plot(), records: new Plot(), produces: new Plot(), syncs: new Plot() }
  const nodes = element('section')
  const ofNode = element(
    'section',
    {},
    element('h2', {}, `Node ${access.nodeId}`),
    element('div', { class: 'plots' }, ...Object.values(plots).map((plot) => plot.element)),
  )
  fill(main, state, ofNode, nodes)
  keepPolling(context, POLL_MS, async () => {
    const drawUnknown = (cause: string) => {
      fill(state, element('h1', { class: 'ill' }, 'The state is unknown'), problemList([cause]))
      fill(nodes)
    }
    const late = setTimeout(drawUnknown, RESPONSE_MS_MAX, `Node ${access.nodeId} does not respond.`)
    const [status, load] = await Promise.all([get<Status>('status', {}, signal), get<Load>('load', {}, signal)])
      .catch((error: Error) => {
        if (isDenied(error)) drawDenied(state, nodes)
        else drawUnknown(`The request to node ${access.nodeId} failed.`)
        ofNode.hidden = isDenied(error)
        throw error
      })
      .finally(() => clearTimeout(late))
    if (signal.aborted) return
    ofNode.hidden = false
    loads.add(load)
    drawState(state, status, load)
    drawPlots(plots)
    drawNodes(nodes, status)
  })
}

function drawDenied(state: HTMLElement, nodes: HTMLElement): void {
  const link = (view: string) => element('a', { href: linkTo(view) }, view)
  const others = element('p', {}, 'You can still see your ', link('topics'), ' and ', link('groups'), '.')
  fill(state, element('h1', {}, 'Overview'), others)
  fill(nodes)
}

function drawState(section: HTMLElement, status: Status, load: Load): void {
  const { isWell, clusterId, topics, partitionCount, moving, lackingCount, lacking, brokers, problems, advice } = status
  const fact = (name: string, value: string) => element('div', {}, element('dt', {}, name), element('dd', {}, value))
  fill(
    section,
    element('h1', { class: isWell ? 'well' : 'ill' }, isWell ? 'All is well' : 'Something is wrong'),
    element('p', { class: 'quiet' }, `Cluster ${clusterId}`),
    problemList(problems),
    ...advice.map((text) => element('p', {}, `Advice: ${text}`)),
    element(
      'dl',
      { class: 'facts' },
      fact('Topics', count(topics)),
      fact('Partitions', count(partitionCount)),
      fact('Brokers', count(brokers.length)),
      fact('Connections to this node', count(load.connections)),
      ...(moving === 0 ? [] : [fact('Reassignments', count(moving, UNKNOWN))]),
    ),
    ...(lackingCount === 0 ? [] : unhealthyTable(lacking, lackingCount)),
  )
}

function unhealthyTable(lacking: readonly UnhealthyPartition[], lackingCount: number): HTMLElement[] {
  const left = lackingCount - lacking.length
  const text = plural(lackingCount, 'offline or under-replicated partition')
  const shown = table(
    text,
    [
      {
        title: 'Topic',
        cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic, tab: 'partitions' }) }, topic),
      },
      { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
      { title: 'State', cell: ({ state }) => element('span', { class: 'ill' }, state) },
      { title: 'Leader', isNumber: true, cell: ({ leader }) => leader ?? 'none' },
      { title: 'Replicas', cell: ({ replicas }) => replicas.join(', ') },
      { title: 'ISR', cell: ({ inSync }) => inSync.join(', ') },
      { title: 'Reason', cell: ({ reasons = [] }) => reasons.join('; ') },
    ],
    lacking,
  )
  return [element('h2', {}, left > 0 ? `${text}, the first ${count(lacking.length)}` : text), shown]
}

function drawPlots(plots: Readonly<Record<'traffic' | 'records' | 'produces' | 'syncs', Plot>>): void {
  const { timesMs } = loads
  const rate = (countOf: (load: Load) => number) => (sample: number) => loads.rateAt(sample, countOf)
  const quantile = (part: number, countsOf: (load: Load) => readonly number[]) => (sample: number) => {
    const [before, now] = [loads.at(sample - 1), loads.at(sample)]
    return before === null || now === null ? null : quantileOf(part, countsOf(before), countsOf(now), now.bucketEndsMs)
  }
  plots.traffic.draw({
    title: 'Traffic',
    timesMs,
    lines: [
      { name: 'produced', valueAt: rate(({ writtenBytes }) => writtenBytes) },
      { name: 'fetched', valueAt: rate(({ readBytes }) => readBytes) },
    ],
    format: (value) => `${bytes(value)}/s`,
  })
  plots.records.draw({
    title: 'Records',
    timesMs,
    lines: [{ name: 'produced', valueAt: rate(({ writtenRecords }) => writtenRecords) }],
    format: (value) => `${rounded(value)}/s`,
  })
  const latency = (title: string, countsOf: (load: Load) => readonly number[]) => ({
    title,
    timesMs,
    lines: [
      { name: 'p50', valueAt: quantile(0.5, countsOf) },
      { name: 'p99', valueAt: quantile(0.99, countsOf) },
    ],
    format: milliseconds,
  })
  plots.produces.draw(latency('Produce latency', ({ produces }) => produces))
  plots.syncs.draw(latency('fsync latency', ({ syncs }) => syncs))
}

function drawNodes(section: HTMLElement, { quorum, brokers, nodes }: Status): void {
  const brokerOf = (id: number) => brokers.find(({ node }) => node === id)
  const rolesOf = ({ node, roles }: NodeStatus) =>
    roles.map((role) => (role === 'controller' && node === quorum?.leader ? 'active controller' : role)).join(', ')
  fill(
    section,
    element('h2', {}, 'Nodes'),
    table(
      'Nodes',
      [
        { title: 'Node', isNumber: true, cell: ({ node }) => node },
        { title: 'Roles', cell: rolesOf },
        { title: 'State', cell: ({ state }) => element('span', { class: state === 'serves' ? null : 'ill' }, state) },
        { title: 'Address', cell: ({ node }) => brokerOf(node)?.address ?? NONE },
        { title: 'Rack', isMinor: true, cell: ({ node }) => brokerOf(node)?.rack ?? NONE },
        { title: 'Metadata lag', isNumber: true, isMinor: true, cell: ({ behind }) => count(behind, UNKNOWN) },
      ],
      nodes,
    ),
  )
}
