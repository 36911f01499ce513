// Sends requests that every broker can serve, to the first broker that responds.
//
// The brokers take turns, so that one that has lost the controllers cannot keep the command on stale metadata.
import type { Client } from '../../client/client.ts'
import { type Address, ConnectionError } from '../../client/connection.ts'
import { joinedFailure } from '../../client/routing/connections.ts'
import { isTransient } from '../../client/routing/retries.ts'
import { formatAddress } from '../../config/listeners.ts'
import type { BrokerConnections } from './broker-connections.ts'

/** When a broker has not responded for this long, the next one gets the request too. */
const STAGGER_MS = 500
const REQUEST_MS = 10_000

export class AnyBroker {
  readonly #connections: BrokerConnections
  readonly #bootstrap: readonly Address[]
  /** By node id. A broker stays when it is fenced: it may be the first one to return. */
  readonly #learned = new Map<number, Address>()
  #turn = 0

  constructor(connections: BrokerConnections, bootstrap: readonly Address[]) {
    this.#connections = connections
    this.#bootstrap = bootstrap
  }

  learn(nodeId: number, address: Address): void {
    this.#learned.set(nodeId, address)
  }

  /** Rejects when every broker has failed, or with the first error that is not retriable. */
  request<Response>(send: (broker: Client, address: Address) => Promise<Response>): Promise<Response> {
    const known = [...this.#bootstrap, ...this.#learned.values()]
    const all = [...new Map(known.map((each) => [formatAddress(each), each])).values()]
    const first = this.#turn++ % all.length
    const waiting = [...all.slice(first), ...all.slice(0, first)]
    const failures: Error[] = []
    let timer: NodeJS.Timeout | undefined
    return new Promise<Response>((resolve, reject) => {
      const onFailure = (error: unknown) => {
        if (!isTransient(error)) return reject(error)
        if (failures.push(error) === all.length) reject(summaryOf(failures))
        else sendNext()
      }
      const sendNext = () => {
        clearTimeout(timer)
        const address = waiting.shift()
        if (address === undefined) return
        timer = setTimeout(sendNext, STAGGER_MS)
        this.#connections.use('any', address, (broker) => send(broker, address), REQUEST_MS).then(resolve, onFailure)
      }
      sendNext()
    }).finally(() => {
      clearTimeout(timer)
      waiting.length = 0
    })
  }
}

/** An error response says more than the connection failures of other brokers. */
function summaryOf(failures: readonly Error[]): Error {
  const responded = failures.find((error) => !(error instanceof ConnectionError))
  return responded ?? joinedFailure(failures)
}
