// The plots of traffic and latency, of one broker or of the whole cluster.
import type { ClusterLoad } from '../../responses.ts'
import { get } from '../api.ts'
import { element, fill, problemList } from '../dom.ts'
import { bytes, milliseconds, rounded } from '../format.ts'
import { type Line, Plot } from '../plot.ts'
import { Samples } from '../samples.ts'
import { latencyOf, levelOf, lineOf, type Measure, rateOf } from './loads.ts'

/** More lines than this cannot be told apart, so a larger cluster gets only its sums. */
const BROKER_LINES_MAX = 7

const PRODUCED = rateOf(({ writtenBytes }) => writtenBytes)
const FETCHED = rateOf(({ readBytes }) => readBytes)
const RECORDS = rateOf(({ writtenRecords }) => writtenRecords)
const CONNECTIONS = levelOf(({ connections }) => connections)
const produceLatency = (part: number) => latencyOf(part, ({ produces }) => produces)
const syncLatency = (part: number) => latencyOf(part, ({ syncs }) => syncs)
const byteRate = (value: number) => `${bytes(value)}/s`
const recordRate = (value: number) => `${rounded(value)}/s`

/** The samples are kept while the page is open, whichever view is shown. */
const loads = new Samples<ClusterLoad>()

type Chart = readonly [title: string, format: (value: number) => string, lines: readonly Line[]]

export class LoadPlots {
  readonly #problems = element('div')
  readonly #grid = element('div', { class: 'plots' })
  readonly element = element('div', {}, this.#problems, this.#grid)
  readonly #node: number | null
  #plots: Plot[] = []

  /** A null `node` stands for the cluster. */
  constructor(node: number | null) {
    this.#node = node
  }

  /** If the request fails, every broker's load becomes unknown. */
  async poll(signal: AbortSignal): Promise<void> {
    try {
      loads.add(await get<ClusterLoad>('cluster-load', {}, signal))
    } catch (error) {
      const last = loads.at(loads.timesMs.length - 1)
      const nodes = last?.nodes.map(({ node }) => ({ node, load: null, problem: null }))
      if (last && nodes && !signal.aborted) loads.add({ atMs: last.atMs, nodes })
      throw error
    } finally {
      this.#draw()
    }
  }

  #draw(): void {
    const { timesMs } = loads
    const nodes = loads.at(timesMs.length - 1)?.nodes.filter(({ node }) => (this.#node ?? node) === node) ?? []
    if (nodes.length === 0) return
    const charts = nodes.length === 1 ? ofBroker(nodes[0]!.node) : ofCluster(nodes.map(({ node }) => node))
    if (this.#plots.length !== charts.length) {
      this.#plots = charts.map(() => new Plot())
      fill(this.#grid, ...this.#plots.map((plot) => plot.element))
    }
    for (const [i, [title, format, lines]] of charts.entries()) this.#plots[i]!.draw({ title, format, lines, timesMs })
    const lines = nodes.flatMap(({ node, problem }) =>
      problem === null ? [] : `the load of broker ${node} is unknown: ${problem}`,
    )
    fill(this.#problems, problemList(lines))
  }
}

function ofBroker(node: number): Chart[] {
  const line = (name: string, measure: Measure) => lineOf(loads, name, node, measure)
  const quantiles = (latency: (part: number) => Measure) => [line('p50', latency(0.5)), line('p99', latency(0.99))]
  return [
    ['Traffic', byteRate, [line('produced', PRODUCED), line('fetched', FETCHED)]],
    ['Records', recordRate, [line('produced', RECORDS)]],
    ['Produce latency', milliseconds, quantiles(produceLatency)],
    ['fsync latency', milliseconds, quantiles(syncLatency)],
  ]
}

function ofCluster(nodes: readonly number[]): Chart[] {
  const single = nodes.length > BROKER_LINES_MAX ? [] : nodes
  const lines = (measure: Measure) => [
    lineOf(loads, 'all:', null, measure),
    ...single.map((node) => lineOf(loads, `${node}:`, node, measure)),
  ]
  return [
    ['Produced', byteRate, lines(PRODUCED)],
    ['Fetched, also by followers', byteRate, lines(FETCHED)],
    ['Records produced', recordRate, lines(RECORDS)],
    ['Connections', rounded, lines(CONNECTIONS)],
    ['Produce latency, p99', milliseconds, lines(produceLatency(0.99))],
    ['fsync latency, p99', milliseconds, lines(syncLatency(0.99))],
  ]
}
