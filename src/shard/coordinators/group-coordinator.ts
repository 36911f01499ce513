// The coordinator of the groups of one partition of __consumer_offsets: what the driver does for groups alone.
//
// Owner: the shard that owns the partition.
import type { MarkerRequest } from '../../api/define-api.ts'
import type {
  CoordinatorRecord,
  EndedTransaction,
  GroupEffects,
  GroupEvent,
  GroupMachine,
  TransactionProducer,
  VisitCommitted,
} from '../../coordinator/groups/group-machine.ts'
import { type AskedMarker, markerBatch } from '../../log/producers/transaction-marker.ts'
import type { Caller } from '../../model/caller.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import { writeTxnMarkersApi } from '../../wire/generated/27-write-txn-markers.ts'
import { type TxnOffsetCommitRequest, txnOffsetCommitApi } from '../../wire/generated/28-txn-offset-commit.ts'
import type { OwnTransaction } from '../produce/append.ts'
import type { Produces } from '../produce/produces.ts'
import { errorForProducer } from '../produce/transaction-verification.ts'
import { Coordinator, type CoordinatorAsker, type CoordinatorHost } from './coordinator.ts'
import { OWN_CALLER } from './coordinator-requests.ts'

/** From this version on the partition is added to the transaction by the first offsets. Before, clients add it. */
const ADDS_FROM = 5
const ABORTABLE_FROM = 4

type WholeMarker = AskedMarker & MarkerRequest

export class GroupCoordinator extends Coordinator<GroupEvent, GroupEffects> implements GroupEffects {
  readonly #machine: GroupMachine
  readonly #checkTransaction: Produces['checkTransaction']
  /** The transaction of the records that the machine appends now; undefined for none. */
  #transaction: OwnTransaction | undefined
  /** What the machine is asked to write now. */
  #marker: WholeMarker | undefined
  /** Topics that went while it was loading: what it loads may be theirs. */
  #deletedTopicIds: string[] = []

  constructor(
    route: PartitionRoute,
    host: CoordinatorHost,
    machine: GroupMachine,
    checkTransaction: Produces['checkTransaction'],
  ) {
    super(route, host, machine)
    this.#machine = machine
    this.#checkTransaction = checkTransaction
  }

  protected override get effects(): GroupEffects {
    return this
  }

  override open(isCommitted = true): void {
    super.open(isCommitted)
    const topicIds = this.#deletedTopicIds
    this.#deletedTopicIds = []
    if (topicIds.length > 0) this.onTopicsDeleted(topicIds)
  }

  override replayPending(key: Uint8Array, value: Uint8Array | null, producerId: number): void {
    this.#machine.replayPending(key, value, producerId)
  }

  override replayEnd(producerId: number, isCommit: boolean): void {
    this.#machine.replayEnd(producerId, isCommit)
  }

  /** Offsets in a transaction are nobody's concern until the transaction's coordinator has answered. Nothing of them is cancelled. */
  override request(
    asker: CoordinatorAsker,
    apiKey: number,
    apiVersion: number,
    caller: Caller,
    request: unknown,
  ): number {
    if (apiKey !== txnOffsetCommitApi.key || !this.isReady) {
      return super.request(asker, apiKey, apiVersion, caller, request)
    }
    const { transactionalId, producerId, producerEpoch } = request as TxnOffsetCommitRequest
    const producer = { transactionalId, producerId, producerEpoch, addsPartition: apiVersion >= ADDS_FROM }
    this.#checkTransaction(this.route, producer).then(({ check, error }) => {
      if (error !== ErrorCode.None) asker.onCoordinatorAnswer(null, commitError(error, apiVersion))
      else {
        this.#transaction = { check }
        super.request(asker, apiKey, apiVersion, caller, request)
        this.#transaction = undefined
      }
    })
    return 0
  }

  /** Resolves when the marker is in the log, and what it ends has ended here. Never rejects. */
  endTransaction(marker: WholeMarker): Promise<ErrorCode> {
    return new Promise((resolve) => {
      // Whoever sends markers knows leaders of partitions, and no coordinators.
      const onCoordinatorAnswer = (response: unknown) =>
        resolve((response as { errorCode: ErrorCode } | null)?.errorCode ?? ErrorCode.NotLeaderOrFollower)
      this.#marker = marker
      super.request({ onCoordinatorAnswer }, writeTxnMarkersApi.key, 0, OWN_CALLER, marker)
      this.#marker = undefined
    })
  }

  override append(
    ticket: number,
    records: readonly CoordinatorRecord[],
    transaction?: TransactionProducer | EndedTransaction,
  ): void {
    if (transaction === undefined || !('isCommit' in transaction)) super.append(ticket, records, transaction)
    else {
      const { builder, clock } = this.host
      const marker = this.#marker!
      const batch = markerBatch(builder, { ...marker, timestampMs: clock.wallMs() })
      this.appendBatch(ticket, batch, { marker })
    }
  }

  protected override appendBatch(ticket: number, batch: Uint8Array, transaction = this.#transaction): void {
    super.appendBatch(ticket, batch, transaction)
  }

  /** Visits nothing while it is loading. */
  forEachCommitted(visit: VisitCommitted): void {
    if (this.isReady) this.#machine.forEachCommitted(visit)
  }

  onTopicsDeleted(topicIds: readonly string[]): void {
    if (this.isReady) this.step({ type: 'topics-deleted', topicIds })
    else if (this.isLoading) this.#deletedTopicIds.push(...topicIds)
  }
}

/** The error of the transaction's coordinator, to a client that asks a coordinator of groups. */
function commitError(error: ErrorCode, apiVersion: number): ErrorCode {
  // Older clients do not expect a failed connection, and try again after this one.
  if (error === ErrorCode.NetworkException) return ErrorCode.CoordinatorLoadInProgress
  return errorForProducer(error, apiVersion >= ABORTABLE_FROM)
}
