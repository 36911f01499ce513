// The faults that one node of three may have, and how `status` names each.
import type { Status } from '../../../src/client/admin/health/report.ts'
import type { Cluster } from '../../kit/cluster.ts'
import type { SettableClock } from '../../kit/settable-clock.ts'
import type { SmallDisk } from '../../kit/small-disk.ts'
import type { Choices } from '../lib/choices.ts'
import type { TestNetwork } from '../lib/test-network.ts'

const DAY_MS = 86_400_000
/** This is less than the reserve of a journal of 16 MiB. */
const LEFT_BYTES = 15e6

export interface Site {
  readonly cluster: Cluster
  readonly network: TestNetwork
  readonly clocks: ReadonlyMap<number, SettableClock>
  readonly secondDisks: ReadonlyMap<number, SmallDisk>
}

export interface Fault {
  readonly text: string
  /** `status` must name it even if nothing stalls. */
  readonly isAlwaysNamed: boolean
  /** The node is restarted while it has the fault. */
  readonly restarts?: boolean
  isNamedIn(status: Status): boolean
  end(): void
}

type Begin = (site: Site, node: number, choices: Choices) => Fault

const othersOf = ({ cluster }: Site, node: number) => cluster.ids.filter((id) => id !== node)

/** Returns a way to cut some or all links of the node, in one direction. */
function cutsOf(site: Site, node: number, choices: Choices) {
  const { cluster, network } = site
  const others = othersOf(site, node)
  const peers = choices.oneOf([others, [choices.oneOf(others)]])
  const isInbound = choices.chance(0.5)
  const links = peers.map((peer) => (isInbound ? { from: peer, to: node } : { from: node, to: peer }))
  const isCut = (link: { from: number; to: number }) =>
    links.some(({ from, to }) => link.from === from && link.to === to)
  return {
    text: links.map(({ from, to }) => `${from}→${to}`).join(', '),
    cut() {
      for (const { from, to } of links) network.cutPort(from, to, cluster.portOf(to), 'drop')
    },
    heal() {
      for (const { from } of links) network.heal(from)
    },
    isNamedIn: ({ brokenLinks = [] }: Status) => brokenLinks.length > 0 && brokenLinks.every(isCut),
  }
}

function isBlamed({ problems, advice, brokenLinks = [] }: Status, node: number): boolean {
  const isAbout = (line: string) => line.startsWith(`node ${node} `)
  return [...problems, ...advice].some(isAbout) || brokenLinks.some(({ to }) => to === node)
}

const cut: Begin = (site, node, choices) => {
  const cuts = cutsOf(site, node, choices)
  cuts.cut()
  return { text: `cut ${cuts.text}`, isAlwaysNamed: true, isNamedIn: cuts.isNamedIn, end: cuts.heal }
}

const flapping: Begin = (site, node, choices) => {
  const cuts = cutsOf(site, node, choices)
  const downSeconds = 5 + choices.below(4)
  const periodSeconds = downSeconds + 1 + choices.below(3)
  let second = 0
  const step = () => {
    if (second % periodSeconds === 0) cuts.cut()
    if (second++ % periodSeconds === downSeconds) cuts.heal()
  }
  step()
  const timer = setInterval(step, 1000)
  const end = () => {
    clearInterval(timer)
    cuts.heal()
  }
  const text = `${cuts.text} down for ${downSeconds} s in ${periodSeconds}`
  return { text, isAlwaysNamed: false, isNamedIn: cuts.isNamedIn, end }
}

const lossy: Begin = (site, node, choices) => {
  const percent = 10 + choices.below(30)
  site.network.lose(node, othersOf(site, node), percent)
  const text = `node ${node} loses ${percent} % of its peers' packets`
  return {
    text,
    isAlwaysNamed: false,
    isNamedIn: (status) => isBlamed(status, node),
    end: () => site.network.heal(node),
  }
}

const narrow: Begin = ({ network }, node, choices) => {
  const kilobits = choices.oneOf([64, 128, 256])
  network.narrow(node, 1000 * kilobits)
  const text = `node ${node} sends ${kilobits} kbit/s`
  return {
    text,
    isAlwaysNamed: false,
    isNamedIn: (status) => isBlamed(status, node),
    end: () => network.narrow(node, null),
  }
}

const wrongClock: Begin = ({ clocks }, node, choices) => {
  const days = choices.oneOf([8, 30, 800, -8, -30, -800])
  clocks.get(node)!.set(days * DAY_MS)
  return {
    text: `the clock of node ${node} is set by ${days} days`,
    isAlwaysNamed: true,
    restarts: choices.chance(0.5),
    isNamedIn: ({ problems }) =>
      problems.some((line) => line.startsWith(`the clock of node ${node} is ${Math.abs(days)} days`)),
    end: () => clocks.get(node)!.set(0),
  }
}

const fullDisk: Begin = ({ secondDisks }, node, choices) => {
  const disk = secondDisks.get(node)!
  disk.fill(LEFT_BYTES)
  return {
    text: `the second disk of node ${node} is full`,
    isAlwaysNamed: true,
    restarts: choices.chance(0.3),
    isNamedIn: ({ nodes }) => nodes.every(({ node: id, state }) => (state === 'disk full') === (id === node)),
    end: () => disk.free(),
  }
}

export const FAULTS: readonly Begin[] = [cut, flapping, wrongClock, lossy, fullDisk, narrow]
