// The limits on open connections, in total (max.connections) and for each address (max.connections.per.ip).
//
// The file descriptor limit usually allows fewer than the setting does, because logs and journals get their file
// descriptors first.
import { isIP } from 'node:net'
import { connectionsWithin } from '../../base/config/limits.ts'
import { brokerListeners, type Settings } from '../../base/config/settings.ts'

export interface ConnectionQuota {
  connectionsMax: number
  /** The limit for the inter-broker listener, so that clients on other listeners cannot keep brokers out. */
  brokerConnectionsMax: number
  perAddressMax: number
  /** By IP address. */
  overrides: ReadonlyMap<string, number>
}

/** `lookUp` resolves a host name to an IP address. */
export async function connectionQuota(
  settings: Settings,
  shards: number,
  descriptors: number,
  lookUp: (host: string) => Promise<string>,
): Promise<ConnectionQuota> {
  const possible = connectionsWithin(descriptors, shards)
  const connectionsMax = Math.min(settings['max.connections'], possible)
  return {
    connectionsMax,
    brokerConnectionsMax: brokerListeners(settings).length > 1 ? possible : connectionsMax,
    ...(await addressLimits(settings, lookUp)),
  }
}

export async function addressLimits(
  settings: Settings,
  lookUp: (host: string) => Promise<string>,
): Promise<Pick<ConnectionQuota, 'perAddressMax' | 'overrides'>> {
  const overrides = new Map<string, number>()
  for (const { host, count } of settings['max.connections.per.ip.overrides']) {
    if (isIP(host) === 0) overrides.set(await lookUp(host), count)
  }
  // An entry with the address itself takes precedence over one whose name stands for it.
  for (const { host, count } of settings['max.connections.per.ip.overrides']) {
    if (isIP(host) !== 0) overrides.set(host, count)
  }
  return { perAddressMax: settings['max.connections.per.ip'], overrides }
}
