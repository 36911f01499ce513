// Opens a command's connection to a broker, whose name may be slow to resolve.
//
// Node looks names up on two threads, and does not exit before they return: a dead node's name would hold up the living ones, and the end
// of the command. The add-on has a thread for each name. Commands also work without the add-on.
import { connect, isIP, type LookupFunction } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, type ClientOptions, DEFAULT_OPTIONS } from '../client/client.ts'
import { type Address, Connection } from '../client/connection.ts'
import type { ResolveName } from '../native/contract.ts'

const POLL_MS = 2

let loaded: Promise<ResolveName | null> | undefined

/** As `Client.connect`. */
export async function connectTo(address: Address, options: ClientOptions): Promise<Client> {
  const { host, port } = address
  if (isIP(host) !== 0) return Client.connect(address, options)
  loaded ??= import('../native/load.ts').then(({ loadNative }) => loadNative().resolveName).catch(() => null)
  const resolveName = await loaded
  if (resolveName === null) return Client.connect(address, options)
  const lookup: LookupFunction = async (_host, _options, done) => {
    let name = resolveName(host)
    while (name.addresses.length === 0 && name.error === null) {
      await sleep(POLL_MS)
      if (socket.destroyed) return
      name = resolveName(host)
    }
    const found = name.addresses.map((each) => ({ address: each, family: isIP(each) }))
    process.nextTick(done, found.length > 0 ? null : new Error(`the name does not resolve: ${name.error}`), found)
  }
  const { clientId, timeoutMs, signal } = { ...DEFAULT_OPTIONS, ...options }
  const socket = connect({ host, port, noDelay: true, autoSelectFamily: true, lookup, signal })
  return Client.over(address, await Connection.over(socket, address, clientId, timeoutMs))
}
