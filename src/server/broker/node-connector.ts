// Opens the control thread's connections to other nodes, whose names may resolve late, slowly, or to a new address.
//
// Invariants: a connection never waits for a name server if the name has resolved before. A refused connection counts
//             as `isRefused` only at an address that this process has connected to: elsewhere a firewall may be what
//             refuses.
import { isIP, Socket } from 'node:net'
import { formatAddress } from '../../base/config/listeners.ts'
import type { Clock } from '../../base/lib/env.ts'
import { setNewest } from '../../base/lib/set-newest.ts'
import { clearTimeout, setTimeout } from '../../base/lib/timers.ts'
import type { ResolveName } from '../../base/native/contract.ts'
import { Client } from '../../client/client.ts'
import { type Address, Connection, ConnectionError } from '../../client/connection.ts'
import { connectByName } from '../../client/name-lookup.ts'
import type { ClientSecurity } from '../../client/security.ts'
import { AddressWatch } from '../net/address-watch.ts'

/** Beyond this many addresses, the oldest is forgotten. */
const REACHED_MAX = 16_384
/** A host that accepts or refuses a connection does so at once. */
const PROBE_MS_MAX = 1000

export class NodeConnector {
  readonly resolveName: ResolveName
  readonly #clock: Clock
  readonly #security: () => ClientSecurity | undefined
  /** Each entry is an IP address with its port. */
  readonly #reached = new Map<string, true>()
  /** The bound addresses of this node's listeners, by their advertised addresses. */
  readonly #local = new Map<string, Address>()
  readonly #hungUpMs = new Map<string, number>()

  /** `security` returns the identity with which `connect` reaches controllers now. Probes only open a socket. */
  constructor(resolveName: ResolveName, clock: Clock, security: () => ClientSecurity | undefined = () => undefined) {
    this.#security = security
    this.resolveName = resolveName
    this.#clock = clock
  }

  /** This node reaches its own listener where it is bound, because its advertised name may work only on other hosts. */
  addLocal(advertised: Address, bound: Address): void {
    this.#local.set(formatAddress(advertised), bound)
  }

  isLocal(address: Address): boolean {
    return this.#local.has(formatAddress(address))
  }

  /** Rejects with a ConnectionError. */
  connect = async (address: Address, clientId: string, timeoutMs: number): Promise<Client> => {
    const security = this.#security()
    const { connection } = await this.#open(address, clientId, timeoutMs, security)
    connection.onHangUp(() => this.#hungUpMs.set(formatAddress(address), this.#clock.nowMs()))
    return Client.over(address, connection, security)
  }

  /** Returns when the controller at this address has last closed a connection of `connect` in order. */
  hungUpMs(address: Address): number {
    return this.#hungUpMs.get(formatAddress(address)) ?? Number.NEGATIVE_INFINITY
  }

  /** Resolves to the IP address that accepted a connection, or to null. */
  reach = (address: Address): Promise<Address | null> =>
    this.#open(address, '', PROBE_MS_MAX).then(
      ({ connection, reached }) => {
        connection.close()
        return reached
      },
      () => null,
    )

  /** Resolves to true only for a refused connection. A timeout or any other failure proves nothing. */
  isRefused = (address: Address): Promise<boolean> =>
    this.#open(address, '', PROBE_MS_MAX).then(
      ({ connection }) => {
        connection.close()
        return false
      },
      (error) => error instanceof ConnectionError && error.isRefused,
    )

  async #open(address: Address, clientId: string, timeoutMs: number, security?: ClientSecurity) {
    const { host, port } = this.#local.get(formatAddress(address)) ?? address
    if (port < 1 || port > 65_535) throw new ConnectionError(`cannot connect to ${host}:${port}: that is no port`)
    const socket = new Socket()
    const tried = connectByName(socket, host, port, this.resolveName)
    try {
      const connection = await Connection.over(socket, address, clientId, timeoutMs, security)
      const reached = { host: socket.remoteAddress ?? host, port }
      this.#remember(reached)
      if (isIP(host) === 0) this.#closeWhenMoved(socket, host, reached.host)
      return { connection, reached }
    } catch (error) {
      const wasReached = tried().some((each) => this.#reached.has(formatAddress({ host: each, port })))
      throw wasReached ? error : new ConnectionError((error as Error).message)
    }
  }

  #remember(address: Address): void {
    setNewest(this.#reached, formatAddress(address), true, REACHED_MAX)
  }

  #closeWhenMoved(socket: Socket, host: string, address: string): void {
    const clock = this.#clock
    const watch = new AddressWatch(this.resolveName, host, address, clock.nowMs())
    let timer: NodeJS.Timeout | undefined
    const check = () => {
      if (watch.hasMoved(clock.nowMs())) socket.destroy(new Error('the name has another address now'))
      else timer = setTimeout(check, Math.ceil(watch.dueMs - clock.nowMs())).unref()
    }
    socket.once('close', () => clearTimeout(timer))
    check()
  }
}
