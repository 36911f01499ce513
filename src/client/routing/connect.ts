// Opens an admin connection to a broker whose name may be slow to resolve. It falls back to Node's resolver without the
// add-on.
import { isIP } from 'node:net'
import type { ResolveName } from '../../base/native/contract.ts'
import { Client, type ClientOptions, DEFAULT_OPTIONS } from '../client.ts'
import { type Address, Connection, newSocket } from '../connection.ts'
import { connectByName } from '../name-lookup.ts'
import type { ClientSecurity } from '../security.ts'

let loaded: Promise<ResolveName | null> | undefined

/** A bootstrap address says how to connect to its cluster. */
export interface SecuredAddress extends Address {
  readonly security?: ClientSecurity
}

/** `security` is not enumerable, so that an address can be printed without its secrets. */
export function secured({ host, port }: Address, security: ClientSecurity | undefined): SecuredAddress {
  return Object.defineProperty({ host, port }, 'security', { value: security })
}

/** Works like `Client.connect`. The options' security takes precedence over the address's. */
export async function connectTo(address: SecuredAddress, options: ClientOptions): Promise<Client> {
  const { host, port } = address
  const { clientId, timeoutMs, signal, security = address.security } = { ...DEFAULT_OPTIONS, ...options }
  const resolveName = isIP(host) === 0 ? await nativeResolver() : null
  if (resolveName === null) return Client.connect(address, { ...options, security })
  const socket = newSocket(signal, security)
  connectByName(socket, host, port, resolveName)
  return Client.over(address, await Connection.over(socket, address, clientId, timeoutMs, security), security)
}

function nativeResolver(): Promise<ResolveName | null> {
  loaded ??= import('../../base/native/load.ts').then(({ loadNative }) => loadNative().resolveName).catch(() => null)
  return loaded
}
