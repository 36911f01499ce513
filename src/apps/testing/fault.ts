// A fault as the test sees it, and as it is sent to the nodes.
import { checkOptions } from '../../base/config/options.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'

const FAILING_APIS = [
  'Produce',
  'Fetch',
  'ListOffsets',
  'Metadata',
  'CreateTopics',
  'DeleteTopics',
  'FindCoordinator',
  'OffsetCommit',
  'OffsetFetch',
  'JoinGroup',
  'SyncGroup',
  'Heartbeat',
  'LeaveGroup',
  'ConsumerGroupHeartbeat',
  'InitProducerId',
  'AddPartitionsToTxn',
  'AddOffsetsToTxn',
  'TxnOffsetCommit',
  'EndTxn',
  'ShareGroupHeartbeat',
  'ShareFetch',
  'ShareAcknowledge',
] as const

/** The APIs whose requests `Cluster.failNext` can fail. */
export type FailingApi = (typeof FAILING_APIS)[number]

/** Selects the requests that a fault hits. */
export interface FaultOptions {
  /**
   * The number of requests, on all nodes together. The default is 1. With `Infinity` the fault lasts until it is
   * cancelled.
   */
  readonly times?: number
  /** Only requests to this node. */
  readonly node?: number
  /** Only requests with this client id. */
  readonly clientId?: string
}

/** A fault that the nodes apply to the next requests of an API. */
export interface Fault {
  /** The number of requests that it has hit so far. */
  readonly hits: number
  /** Ends the fault before it has hit all its requests. */
  cancel(): void
}

/** The words of `FaultOrder.counts`. */
export const LEFT = 0
export const HITS = 1
const TIMES_MAX = 2 ** 31 - 1

/** @internal */
export interface FaultOrder {
  readonly api: string
  readonly effect: { readonly errorCode: ErrorCode } | { readonly delayMs: number }
  readonly node: number | undefined
  readonly clientId: string | undefined
  /** All nodes share these words. */
  readonly counts: Int32Array
}

/** @internal */
export function faultOrder(call: string, api: string, effect: FaultOrder['effect'], options: FaultOptions): FaultOrder {
  checkOptions(call, options, { times: ['number'], node: ['number'], clientId: ['string'] })
  const { times = 1, node, clientId } = options
  if (!(times >= 1)) throw new RangeError(`${call}: times is ${times}, not at least 1`)
  if ('errorCode' in effect && !FAILING_APIS.includes(api as FailingApi))
    throw new RangeError(`${call} cannot fail ${api}: it can fail ${FAILING_APIS.join(', ')}`)
  const counts = new Int32Array(new SharedArrayBuffer(8))
  counts[LEFT] = Math.min(times, TIMES_MAX)
  return { api, effect, node, clientId, counts }
}

/** @internal */
export function faultOf({ counts }: FaultOrder): Fault {
  return {
    get hits() {
      return Atomics.load(counts, HITS)
    },
    cancel: () => void Atomics.store(counts, LEFT, 0),
  }
}

/** @internal */
export function errorCodeOf(error: string | number): ErrorCode {
  const code = Object.values(ErrorCode).find((each) => each === error || errorName(each) === error)
  if (!code) throw new RangeError(`${error} is not one of Kafka's errors, such as NOT_LEADER_OR_FOLLOWER or 6`)
  return code
}
