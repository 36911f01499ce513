// Resolves a socket's host through the add-on's name cache, which never waits for a name that has resolved before.
//
// Node's own look-ups share two threads, and the process does not exit before they return. A dead node's name would
// hold up the others.
import { isIP, type LookupFunction, type Socket } from 'node:net'
import { setTimeout } from '../base/lib/timers.ts'
import type { ResolvedName, ResolveName } from '../base/native/contract.ts'

const POLL_MS = 2

/** Waits for the name's first look-up, while `isWanted`. */
export async function firstLookup(
  resolveName: ResolveName,
  host: string,
  isWanted: () => boolean,
): Promise<ResolvedName> {
  for (;;) {
    const name = resolveName(host)
    if (name.addresses.length > 0 || name.error !== null || !isWanted()) return name
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
}

/** Connects the socket. The returned function gives the IP addresses that were tried. */
export function connectByName(
  socket: Socket,
  host: string,
  port: number,
  resolveName: ResolveName,
): () => readonly string[] {
  let tried: readonly string[] = [host]
  const lookup: LookupFunction = async (_host, _options, done) => {
    const { addresses, error } = await firstLookup(resolveName, host, () => !socket.destroyed)
    tried = addresses
    const found = addresses.map((address) => ({ address, family: isIP(address) }))
    done(found.length > 0 ? null : new Error(`the name does not resolve: ${error}`), found)
  }
  socket.setNoDelay(true).connect({ host, port, autoSelectFamily: true, lookup })
  return () => tried
}
