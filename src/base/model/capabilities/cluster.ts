// Tells whether the whole cluster supports a capability. Pure.

import { peerOfRegistration, type RegisteredRanges } from './peer.ts'
import type { Capability } from './table.ts'

/** The metadata image has these. */
interface Registrations {
  readonly brokers: { all(): Iterable<{ readonly id: number; readonly features: RegisteredRanges }> }
  readonly controllers: ReadonlyMap<number, { readonly features: RegisteredRanges }>
}

export interface LackingNode {
  readonly id: number
  readonly role: 'Broker' | 'Controller'
  /** It names what the node runs, for a message. */
  readonly software: string
}

/**
 * Returns the brokers and then the controllers that lack the capability. A node that is down counts too, since it would
 * return without it. The caller names the controllers, because a registration outlasts the removal from the quorum.
 */
export function nodesLacking(
  capability: Capability,
  { brokers, controllers }: Registrations,
  controllerIds: Iterable<number>,
): LackingNode[] {
  const lacking: LackingNode[] = []
  const judge = (id: number, role: LackingNode['role'], features: RegisteredRanges) => {
    const peer = peerOfRegistration(features)
    if (!peer.supports(capability)) lacking.push({ id, role, software: peer.nameWithout(capability) })
  }
  for (const { id, features } of brokers.all()) judge(id, 'Broker', features)
  for (const id of controllerIds) judge(id, 'Controller', controllers.get(id)?.features ?? [])
  return lacking
}
