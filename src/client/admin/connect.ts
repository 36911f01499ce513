// Opens an admin connection to a broker whose name may be slow to resolve. It falls back to Node's resolver without the add-on.
import { isIP, Socket } from 'node:net'
import type { ResolveName } from '../../native/contract.ts'
import { Client, type ClientOptions, DEFAULT_OPTIONS } from '../client.ts'
import { type Address, Connection } from '../connection.ts'
import { connectByName } from '../name-lookup.ts'

let loaded: Promise<ResolveName | null> | undefined

/** Works like `Client.connect`. */
export async function connectTo(address: Address, options: ClientOptions): Promise<Client> {
  const { host, port } = address
  if (isIP(host) !== 0) return Client.connect(address, options)
  loaded ??= import('../../native/load.ts').then(({ loadNative }) => loadNative().resolveName).catch(() => null)
  const resolveName = await loaded
  if (resolveName === null) return Client.connect(address, options)
  const { clientId, timeoutMs, signal } = { ...DEFAULT_OPTIONS, ...options }
  const socket = new Socket(signal === undefined ? {} : { signal })
  connectByName(socket, host, port, resolveName)
  return Client.over(address, await Connection.over(socket, address, clientId, timeoutMs))
}
