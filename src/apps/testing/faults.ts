// The faults of one node, which its shard asks before each request.
//
// Thread: the node's. Requests of other nodes come through their own listener, and are never hit.

import { realClock } from '../../base/lib/real-env.ts'
import type { Caller } from '../../base/model/caller.ts'
import { apis } from '../../base/wire/generated/apis.ts'
import { brokerApis } from '../../server/api/table.ts'
import type { RequestFault, RequestFaults } from '../../server/net/requests.ts'
import { ERROR_RESPONSES } from './error-responses.ts'
import { type FailingApi, type FaultOrder, HITS, LEFT } from './fault.ts'
import { NODES_LISTENER } from './node-settings.ts'

export class Faults implements RequestFaults {
  /** The oldest fault that matches a request hits it. */
  #orders: (FaultOrder & { readonly apiKey: number })[] = []

  add(order: FaultOrder): void {
    const api = apis.find(
      ({ name, key, minVersion, maxVersion }) =>
        name === order.api && [minVersion, maxVersion].some((version) => brokerApis.serves(key, version)),
    )
    if (api === undefined) throw new RangeError(`${order.api} is not an API of a broker, such as Produce or JoinGroup`)
    this.#orders = [
      ...this.#orders.filter(({ counts }) => Atomics.load(counts, LEFT) > 0),
      { ...order, apiKey: api.key },
    ]
  }

  take(apiKey: number, { listenerName, clientId }: Caller): RequestFault | null {
    if (listenerName === NODES_LISTENER) return null
    const order = this.#orders.find(
      (each) => each.apiKey === apiKey && (each.clientId ?? clientId) === clientId && countHit(each.counts),
    )
    if (order === undefined) return null
    const { api, effect } = order
    if ('delayMs' in effect) return { delay: realClock.sleep(effect.delayMs) }
    return { respond: (reader, version) => ERROR_RESPONSES[api as FailingApi](reader, version, effect.errorCode) }
  }
}

/** Returns false if other nodes have used up the fault. */
function countHit(counts: Int32Array): boolean {
  for (let left = Atomics.load(counts, LEFT); left > 0; left = Atomics.load(counts, LEFT)) {
    if (Atomics.compareExchange(counts, LEFT, left, left - 1) !== left) continue
    Atomics.add(counts, HITS, 1)
    return true
  }
  return false
}
