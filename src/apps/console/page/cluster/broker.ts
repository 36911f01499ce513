// The view of one broker: its disks, its load and its shards, or its configs.
import type { BrokerResponse, ConfigRow, DiskRow } from '../../responses.ts'
import { get } from '../api.ts'
import { showConfigs } from '../configs.ts'
import { element, fill, linkTo, problemList, tabs } from '../dom.ts'
import { bytes, count, UNKNOWN } from '../format.ts'
import { table } from '../table.ts'
import { keepPolling, type ViewContext } from '../view.ts'
import { LoadPlots } from './load-plots.ts'
import { meterOf, ShardTable } from './shard-table.ts'

const POLL_MS = 5000
/** The sizes are requested less often than the load, because the broker collects them from all shards. */
const DISKS_MS = 20_000
const TABS = { disks: 'Disks and load', configs: 'Configs' }

export function showBroker(context: ViewContext): void {
  const { main, values, signal } = context
  const node = values.get('node') ?? ''
  const chosen = values.get('tab') ?? 'disks'
  const section = element('section')
  fill(
    main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('') }, 'Overview')),
    element('h1', {}, `Broker ${node}`),
    tabs('broker', { node }, TABS, chosen),
    section,
  )
  if (chosen === 'configs') showConfigs(context, section, () => get<ConfigRow[]>('broker-configs', { node }, signal))
  else showDisks(context, section, node)
}

function showDisks(context: ViewContext, section: HTMLElement, node: string): void {
  const disks = element('div')
  const plots = new LoadPlots(Number(node))
  const shards = new ShardTable(node)
  let dueAtMs = 0
  const pollDisks = async () => {
    if (performance.now() < dueAtMs) return
    const broker = await get<BrokerResponse>('broker', { node }, context.signal).catch((error) => {
      fill(disks)
      throw error
    })
    if (broker.disks !== null) dueAtMs = performance.now() + DISKS_MS
    drawDisks(disks, broker)
  }
  fill(section, disks, plots.element, shards.element)
  keepPolling(context, POLL_MS, async () => {
    await Promise.all([pollDisks(), plots.poll(context.signal), shards.poll(context.signal)])
  })
}

function drawDisks(parent: HTMLElement, { address, rack, isFenced, disks, problems }: BrokerResponse): void {
  const parts = [address, ...(rack === null ? [] : [`rack ${rack}`]), ...(isFenced ? ['fenced'] : [])]
  fill(
    parent,
    element('p', { class: 'quiet' }, parts.join(' · ')),
    problemList(problems),
    disks &&
      table(
        'Disks',
        [
          { title: 'Log directory', cell: ({ path }) => path },
          { title: 'Replicas', isNumber: true, isMinor: true, cell: ({ replicas }) => count(replicas, UNKNOWN) },
          { title: 'Their size', isNumber: true, cell: (disk) => bytes(disk.bytes, UNKNOWN) },
          { title: 'Free', isNumber: true, cell: ({ usableBytes }) => bytes(usableBytes, UNKNOWN) },
          { title: 'Capacity', isNumber: true, isMinor: true, cell: ({ totalBytes }) => bytes(totalBytes, UNKNOWN) },
          { title: 'Disk in use', isNumber: true, cell: usageOf },
        ],
        disks,
      ),
  )
}

function usageOf({ hasFailed, totalBytes, usableBytes }: DiskRow): HTMLElement | string {
  if (hasFailed || usableBytes === 0) return element('span', { class: 'ill' }, hasFailed ? 'failed' : 'full')
  if (!totalBytes || usableBytes === null) return UNKNOWN
  return meterOf(1 - usableBytes / totalBytes)
}
