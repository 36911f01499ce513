// The overview's tables of the busiest and the largest topics.
import type { ClusterTraffic, Page, TopicRow } from '../../responses.ts'
import { get, isDenied } from '../api.ts'
import { type Child, element, fill, linkTo, problemList } from '../dom.ts'
import { bytes, rounded, UNKNOWN } from '../format.ts'
import { type Column, table } from '../table.ts'
import { type TopicRates, topicRates } from './topic-rates.ts'

const ROWS = 5
/** For the sizes every broker lists all its partitions, so they are asked for less often than the traffic. */
const SIZES_POLL_MS = 20_000

const TOPIC: Column<{ readonly topic: string }> = {
  title: 'Topic',
  cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic }) }, topic),
}
const BUSIEST: readonly Column<TopicRates>[] = [
  TOPIC,
  { title: 'Produced', isNumber: true, cell: ({ inBytes }) => `${bytes(inBytes)}/s` },
  { title: 'Records', isNumber: true, isMinor: true, cell: ({ inRecords }) => `${rounded(inRecords)}/s` },
  { title: 'Consumed', isNumber: true, cell: ({ outBytes }) => `${bytes(outBytes)}/s` },
]
const LARGEST: readonly Column<TopicRow>[] = [
  TOPIC,
  { title: 'Size of one copy', isNumber: true, cell: (row) => bytes(row.bytes, UNKNOWN) },
]

export class TopTopics {
  readonly #busiest = new PolledPart('Busiest topics')
  readonly #largest = new PolledPart('Largest topics')
  readonly element = element('div', {}, this.#busiest.element, this.#largest.element)
  #last: ClusterTraffic | null = null
  #sizesDueMs = 0

  poll(signal: AbortSignal): void {
    void this.#busiest.draw(() => this.#loadBusiest(signal))
    if (performance.now() < this.#sizesDueMs) return
    this.#sizesDueMs = performance.now() + SIZES_POLL_MS
    void this.#largest.draw(() => loadLargest(signal))
  }

  async #loadBusiest(signal: AbortSignal): Promise<Child[]> {
    const earlier = this.#last
    const later = await get<ClusterTraffic>('traffic', {}, signal)
    this.#last = later
    const problems = later.nodes.flatMap(({ node, problem }) =>
      problem === null ? [] : `the traffic of broker ${node} is left out: ${problem}`,
    )
    const rows = earlier === null ? [] : topicRates(earlier, later).slice(0, ROWS)
    const none = element('p', { class: 'quiet' }, earlier === null ? 'Measuring…' : 'No traffic was measured.')
    return [problemList(problems), rows.length === 0 ? none : table('Busiest topics', BUSIEST, rows)]
  }
}

async function loadLargest(signal: AbortSignal): Promise<Child[]> {
  const query = { sort: 'bytes', order: 'down', internal: 'yes', limit: `${ROWS}` }
  const { rows, problems = [] } = await get<Page<TopicRow>>('topics', query, signal)
  return [problemList(problems), table('Largest topics', LARGEST, rows)]
}

/** It has one request in flight and shows its own failure, so it neither delays nor hides the cluster's health. */
class PolledPart {
  readonly #content = element('div')
  readonly element: HTMLElement
  #isLoading = false

  constructor(title: string) {
    this.element = element('section', { hidden: true }, element('h2', {}, title), this.#content)
  }

  async draw(load: () => Promise<Child[]>): Promise<void> {
    if (this.#isLoading) return
    this.#isLoading = true
    try {
      fill(this.#content, ...(await load()))
      this.element.hidden = false
    } catch (error) {
      fill(this.#content, problemList([`they are unknown: ${(error as Error).message}`]))
      this.element.hidden = isDenied(error)
    } finally {
      this.#isLoading = false
    }
  }
}
