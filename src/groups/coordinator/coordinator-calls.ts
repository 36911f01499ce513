// How a handler calls the group and transaction coordinators, on whichever shard they run.
//
// A group belongs to the partition of __consumer_offsets that its id hashes to, and a transactional id to one of
// __transaction_state. The shard that owns the partition runs the coordinator.
import { forEachLimited } from '../../base/lib/limited.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import type { Codec } from '../../base/wire/codec.ts'

const CALLS_IN_FLIGHT_MAX = 64

/** The coordinator's response, or why there is none. */
export type CoordinatorResult<Response> =
  { readonly response: Response; readonly error: null } | { readonly response: null; readonly error: ErrorCode }

/** Calls to the coordinators of one internal topic. */
export interface CoordinatorCalls {
  /**
   * Calls the coordinator of `id`. Never rejects. Never resolves if the connection closes while the request waits for a
   * rebalance.
   */
  send<Request, Response>(
    codec: Codec<Request, Response>,
    id: string,
    request: Request,
  ): Promise<CoordinatorResult<Response>>
  /** Calls every coordinator on this broker. There are none until the internal topic exists. */
  sendToAll<Request, Response>(
    codec: Codec<Request, Response>,
    request: Request,
  ): Promise<readonly CoordinatorResult<Response>[]>
}

/**
 * Makes a call for each item, a few at a time, because one request may name more ids than there should be messages in
 * flight.
 */
export async function callForEach<Item, Result>(
  items: readonly Item[],
  call: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = new Array(items.length)
  await forEachLimited(items.entries(), CALLS_IN_FLIGHT_MAX, async ([index, item]) => {
    results[index] = await call(item)
  })
  return results
}
