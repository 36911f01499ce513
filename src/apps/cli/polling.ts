// Chooses the broker for each poll of a command that keeps running, such as `group watch` or `cluster spread`. The
// command stays with one broker until that fails, so that its view of the cluster does not jump back and forth.
//
// Each poll has a connection of its own, which ends with it. So a command has nothing to close.
import { formatAddress } from '../../base/config/listeners.ts'
import type { Client } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import type { SecuredAddress } from '../../client/routing/connect.ts'
import { metadataOf, soleAddressOf } from '../../client/routing/metadata.ts'
import { Failures, type Notify } from '../../client/routing/retries.ts'
import { Router } from '../../client/routing/router.ts'
import { CLIENT } from './remote.ts'

/** A command outlasts an election or the restart of a node, and gives up on a longer outage. */
const OUTAGE_MS_MAX = 60_000

export class Polling {
  readonly #router: Router
  readonly #leavingId: number | null
  /**
   * Brokers are tried in ascending order of these ranks, which are kept by address. The broker that has responded last
   * has the lowest, the one that has failed last has the highest, and one that was never tried has 0.
   */
  readonly #ranks = new Map<string, number>()
  #rankCount = 0

  /** The node `leavingId` is about to be removed, so it is used only if no other responds. */
  constructor(bootstrap: readonly SecuredAddress[], leavingId: number | null = null) {
    this.#router = new Router(bootstrap, {
      clientId: CLIENT.clientId,
      notify: () => undefined,
      closedMessage: 'the command has ended',
      checksCluster: true,
    })
    this.#leavingId = leavingId
  }

  /** Polls the first broker that responds, once. */
  async use<Found>(poll: (client: Client) => Promise<Found>): Promise<Found> {
    const lane = this.#router.newLane()
    let client: Client | undefined
    try {
      client = await this.#connect(lane)
      return await poll(client)
    } catch (error) {
      if (client !== undefined) this.putLast(client.address)
      throw error
    } finally {
      this.#router.drop(lane, 'the connection was closed')
    }
  }

  /** Repeats the poll while brokers or controllers fail over, so it must be safe to repeat. */
  retry<Found>(poll: (client: Client) => Promise<Found>, notify: Notify): Promise<Found> {
    const failures = new Failures('the cluster', notify, OUTAGE_MS_MAX)
    return failures.retry(this.#router.closed, () => this.use(poll))
  }

  /** Makes the next poll prefer every other broker to this one. */
  putLast(address: Address): void {
    this.#ranks.set(formatAddress(address), ++this.#rankCount)
  }

  /** A broker that rejects the login is skipped like any other: it alone may have an expired certificate. */
  async #connect(lane: string): Promise<Client> {
    const { client, metadata, sole } = await this.#router.atFirst(this.#addressesInOrder(), lane, async (client) => {
      const metadata = await metadataOf(client, [])
      return { client, metadata, sole: await soleAddressOf(client, metadata) }
    })
    this.#router.learn(metadata, sole)
    this.#ranks.set(formatAddress(client.address), -++this.#rankCount)
    return client
  }

  #addressesInOrder(): Address[] {
    const rankOf = (address: Address) => this.#ranks.get(formatAddress(address)) ?? 0
    const ranked = this.#router.knownAddresses().sort((a, b) => rankOf(a) - rankOf(b))
    if (this.#leavingId === null) return ranked

    // A bootstrap address may be another name of the leaving node. So only the addresses that the other nodes advertise
    // are known to stay.
    const stayingNames = new Set<string>()
    for (const [nodeId, address] of this.#router.brokerAddresses) {
      if (nodeId !== this.#leavingId) stayingNames.add(formatAddress(address))
    }
    const stays = (address: Address) => stayingNames.has(formatAddress(address))
    return [...ranked.filter(stays), ...ranked.filter((address) => !stays(address))]
  }
}
