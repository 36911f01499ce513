// The cuts that a seed makes in the network of a cluster.
import type { Cluster } from '../../kit/cluster.ts'
import type { Choices } from '../lib/choices.ts'
import { HUB_HOST, type TestNetwork } from '../lib/test-network.ts'

export interface Cut {
  readonly from: number
  readonly to: number
  /** The connections to that role's port, or all packets in that direction, which ends connections in both. */
  readonly what: 'broker' | 'controller' | 'packets'
  /** The sender gets an error, and not silence. */
  readonly isRejected?: boolean
}

export function textOf({ from, to, what, isRejected }: Cut): string {
  return `${from === HUB_HOST ? 'clients' : from}→${to} ${what}${isRejected ? ' rejected' : ''}`
}

/** Whether the cut keeps `from` from connecting to that role of `to`. */
export function breaks(cut: Cut, from: number, to: number, role: string): boolean {
  if (cut.from === from && cut.to === to) return cut.what === 'packets' || cut.what === role
  return cut.from === to && cut.to === from && cut.what === 'packets'
}

export function chooseCuts(choices: Choices, ids: readonly number[]): Cut[] {
  const node = choices.oneOf(ids)
  const others = ids.filter((id) => id !== node)
  const other = choices.oneOf(others)
  const what = choices.oneOf(['broker', 'broker', 'controller', 'packets'] as const)
  const isRejected = choices.chance(0.2)
  const between = (froms: readonly number[], tos: readonly number[]): Cut[] =>
    froms.flatMap((from) => tos.map((to) => ({ from, to, what, isRejected })))
  const side = ids.length > 3 ? [node, other] : [node]
  const rest = ids.filter((id) => !side.includes(id))
  return choices.oneOf<Cut[]>([
    between([other], [node]),
    [...between([other], [node]), ...between([node], [other])],
    between(others, [node]),
    between([node], others),
    between(ids, ids).filter(({ from, to }) => from !== to),
    [...between(side, rest), ...between(rest, side)],
    others.map((to) => ({ from: node, to, what: 'packets' })),
    [...between([other], [node]), { from: HUB_HOST, to: choices.oneOf(ids), what: 'packets' }],
  ])
}

/** Replaces all cuts. A cut that stays is open for some milliseconds. */
export function applyCuts(network: TestNetwork, cluster: Cluster, cuts: readonly Cut[]): void {
  for (const id of cluster.ids) {
    network.heal(id)
    for (const { from, to, what, isRejected } of cuts) {
      if (from === HUB_HOST && to === id) network.cut(id, [HUB_HOST], 'received')
      if (from !== id) continue
      const port = what === 'broker' ? cluster.portOf(to) : cluster.controllerPortOf(to)
      if (what !== 'packets') network.cutPort(id, to, port, isRejected ? 'reject' : 'drop')
      else if (isRejected) network.reject(id, [to])
      else network.cut(id, [to], 'sent')
    }
  }
}
