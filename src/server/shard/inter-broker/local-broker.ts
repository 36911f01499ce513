// Serves the requests that a shard sends to its own broker. They reach the handlers that serve other brokers' requests,
// but as objects: nothing is encoded, no socket is involved, and no ACL or quota applies.
//
// Owner: the shard.

import { ANONYMOUS, type Caller } from '../../../base/model/caller.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import {
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
  writeTxnMarkersApi,
} from '../../../base/wire/generated/27-write-txn-markers.ts'
import { allowAll } from '../../../cluster/security/authorizer.ts'
import type { CoordinatorCalls } from '../../../groups/coordinator/coordinator-calls.ts'
import { listOffsets } from '../../api/02-list-offsets.ts'
import { offsetFetch } from '../../api/09-offset-fetch.ts'
import { listGroups } from '../../api/16-list-groups.ts'
import { addPartitionsToTxn } from '../../api/24-add-partitions-to-txn.ts'
import { describeTransactions } from '../../api/65-describe-transactions.ts'
import { listTransactions } from '../../api/66-list-transactions.ts'
import type { ShardApi, ShardContext } from '../../api/define-api.ts'
import type { ApiVersionRange } from './broker-links.ts'

/** The shard itself. The empty listener name tells a coordinator that no connection waits behind the request. */
export const INTERNAL_CALLER: Caller = { principal: ANONYMOUS, clientId: 'millrace', clientHost: '', listenerName: '' }

/** These handlers use only the members of their context that `handle` gives them. Check that before you add one. */
const apis = new Map<number, ShardApi<unknown, unknown>>(
  [listOffsets, offsetFetch, listGroups, addPartitionsToTxn, describeTransactions, listTransactions].map((api) => [
    api.key,
    api,
  ]),
)

export interface LocalBrokerOptions
  extends Pick<ShardContext, 'nodeId' | 'image' | 'routes' | 'callOwner' | 'requestPolicies' | 'awaitMetadata'> {
  /** Returns the calls to this broker's coordinators of an internal topic. */
  readonly coordinators: (topic: string, apiVersion: number) => CoordinatorCalls
  /** Takes the place of the WriteTxnMarkers handler, which writes only a few markers at a time. */
  readonly writeMarkers: (request: WriteTxnMarkersRequest) => Promise<WriteTxnMarkersResponse>
}

export class LocalBroker {
  readonly #options: LocalBrokerOptions

  constructor(options: LocalBrokerOptions) {
    this.#options = options
  }

  /** Handles the request in its highest version. Resolves to null for an API that is not served in process. */
  async handle<Response>({ key, maxVersion: apiVersion }: ApiVersionRange, request: unknown): Promise<Response | null> {
    const { nodeId, image, routes, callOwner, requestPolicies, awaitMetadata, coordinators, writeMarkers } =
      this.#options
    if (key === writeTxnMarkersApi.key) return writeMarkers(request as WriteTxnMarkersRequest) as Response
    const groups = coordinators(OFFSETS_TOPIC, apiVersion)
    const transactions = coordinators(TRANSACTIONS_TOPIC, apiVersion)
    const caller = INTERNAL_CALLER
    const context = {
      apiVersion,
      caller,
      authorizer: allowAll,
      nodeId,
      image,
      routes,
      callOwner,
      requestPolicies,
      awaitMetadata,
      groups,
      transactions,
    }
    return (apis.get(key)?.handle(request, context as ShardContext) ?? null) as Response | null
  }
}
