// This thread's cache of host names. Lookups run in libuv's pool, so two slow names delay the others.
import { lookup } from 'node:dns/promises'
import { setNewest } from '../../lib/set-newest.ts'
import { setTimeout } from '../../lib/timers.ts'
import { NAME_REFRESH_MS, NAMES_MAX, type ResolvedName } from '../contract.ts'

const PENDING: ResolvedName = { addresses: [], error: null }

/** The name that was looked up longest ago comes first. */
const known = new Map<string, ResolvedName>()
/** These names are being looked up, or were a moment ago. */
const fresh = new Set<string>()

export function resolveName(host: string): ResolvedName {
  if (!fresh.has(host) && fresh.size < NAMES_MAX) refresh(host)
  return known.get(host) ?? PENDING
}

async function refresh(host: string): Promise<void> {
  fresh.add(host)
  const resolved = await lookup(host, { all: true }).then(
    (found) => ({ addresses: found.map(({ address }) => address), error: null }),
    ({ message }: Error) => ({ addresses: known.get(host)?.addresses ?? [], error: message }),
  )
  setNewest(known, host, resolved, NAMES_MAX)
  setTimeout(() => fresh.delete(host), NAME_REFRESH_MS).unref()
}
