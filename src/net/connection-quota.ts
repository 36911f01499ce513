// Whether one more connection may be: how many there are at a time in all, and from one address.
//
// Pure data. What descriptors allow is less than what the operator allows, as a rule: logs and journals have theirs first.
import { isIP } from 'node:net'
import { connectionsWithin } from '../config/limits.ts'
import type { Settings } from '../config/settings.ts'

export interface ConnectionQuota {
  connectionsMax: number
  perAddressMax: number
  /** By numeric address. */
  overrides: ReadonlyMap<string, number>
}

/** `lookUp` finds the numeric address of a host that is a name. */
export async function connectionQuota(
  settings: Settings,
  shards: number,
  descriptors: number,
  lookUp: (host: string) => Promise<string>,
): Promise<ConnectionQuota> {
  return {
    connectionsMax: Math.min(settings['max.connections'], connectionsWithin(descriptors, shards)),
    ...(await addressLimits(settings, lookUp)),
  }
}

export async function addressLimits(
  settings: Settings,
  lookUp: (host: string) => Promise<string>,
): Promise<Pick<ConnectionQuota, 'perAddressMax' | 'overrides'>> {
  const overrides = new Map<string, number>()
  for (const { host, count } of settings['max.connections.per.ip.overrides']) {
    overrides.set(isIP(host) === 0 ? await lookUp(host) : host, count)
  }
  return { perAddressMax: settings['max.connections.per.ip'], overrides }
}
