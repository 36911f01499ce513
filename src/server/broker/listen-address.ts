// Resolves the address that a listener of a cluster node binds. Thread: control, during the start.
//
// A node's own name may resolve only some time after its process has started, as a pod's does.
import { isIP } from 'node:net'
import { isLoopback, isWildcard } from '../../base/config/listeners.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import { NAME_REFRESH_MS, type ResolveName } from '../../base/native/contract.ts'
import type { Log } from '../../base/observe/log.ts'
import { firstLookup } from '../../client/name-lookup.ts'

const TIMEOUT = 'initial.broker.registration.timeout.ms'

export interface ListenAddressOptions {
  readonly resolveName: ResolveName
  readonly settings: Pick<Settings, typeof TIMEOUT>
  readonly clock: Clock
  readonly log: Log
}

/** Returns a wildcard or an IP address unchanged. Rejects if the name does not resolve in time. */
export async function listenAddress(host: string, options: ListenAddressOptions): Promise<string> {
  if (isWildcard(host) || isIP(host) !== 0) return host
  const address = await resolveInTime(host, options)
  // Debian maps a host's name to 127.0.1.1 in /etc/hosts.
  if (isLoopback(address) && !isLoopback(host)) {
    options.log.warn(
      `${host} is ${address} on this host, so no other host can connect to its listener. Correct /etc/hosts, or listen on ` +
        '0.0.0.0 and name the host in advertised.listeners',
    )
  }
  return address
}

async function resolveInTime(
  host: string,
  { resolveName, settings, clock, log }: ListenAddressOptions,
): Promise<string> {
  const deadlineMs = clock.nowMs() + settings[TIMEOUT]
  const isInTime = () => clock.nowMs() < deadlineMs
  for (let tries = 0; ; tries++) {
    const { addresses, error } = await firstLookup(resolveName, host, isInTime)
    if (addresses.length > 0) return addresses[0]!
    const why = `the name does not resolve (${error ?? 'no name server responds'})`
    if (!isInTime()) throw new Error(`cannot listen on ${host} after ${TIMEOUT}=${settings[TIMEOUT]}: ${why}`)
    if (tries === 0) log.warn(`cannot listen on ${host} yet: ${why}`)
    await clock.sleep(NAME_REFRESH_MS)
  }
}
