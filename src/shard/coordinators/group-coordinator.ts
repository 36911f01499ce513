// The coordinator of the groups of one partition of __consumer_offsets: what the driver does for groups alone.
//
// Owner: the shard that owns the partition.
import type { GroupEffects, GroupEvent, ReceivedMarker, VisitCommitted } from '../../coordinator/groups/contract.ts'
import type { GroupMachine } from '../../coordinator/groups/group-machine.ts'
import { markerBatch } from '../../log/producers/transaction-marker.ts'
import type { Caller } from '../../model/caller.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import { type TxnOffsetCommitRequest, txnOffsetCommitApi } from '../../wire/generated/28-txn-offset-commit.ts'
import type { OwnTransaction } from '../produce/append.ts'
import type { Produces } from '../produce/produces.ts'
import { errorForProducer } from '../produce/transaction-verification.ts'
import { Coordinator, type CoordinatorAsker, type CoordinatorHost } from './coordinator.ts'

/** From this version on the partition is added to the transaction by the first offsets. Before, clients add it. */
const ADDS_FROM = 5
const ABORTABLE_FROM = 4

export class GroupCoordinator extends Coordinator<GroupEvent, GroupEffects> implements GroupEffects {
  readonly #machine: GroupMachine
  readonly #checkTransaction: Produces['checkTransaction']
  /** The transaction of the records that the machine appends now; undefined for none. */
  #transaction: OwnTransaction | undefined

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
  endTransaction(marker: ReceivedMarker): Promise<ErrorCode> {
    return new Promise((resolve) => {
      // Whoever sends markers knows leaders of partitions, and no coordinators.
      const token = this.admit({
        onCoordinatorAnswer: (error) => resolve((error as ErrorCode | null) ?? ErrorCode.NotLeaderOrFollower),
      })
      if (token !== 0) this.step({ type: 'marker', token, marker })
    })
  }

  appendMarker(ticket: number, marker: ReceivedMarker): void {
    const { builder, clock } = this.host
    this.appendBatch(ticket, markerBatch(builder, { ...marker, timestampMs: clock.wallMs() }), { marker })
  }

  protected override appendBatch(ticket: number, batch: Uint8Array, transaction = this.#transaction): void {
    super.appendBatch(ticket, batch, transaction)
  }

  /** Visits nothing while it is loading. */
  forEachCommitted(visit: VisitCommitted): void {
    if (this.isReady) this.#machine.forEachCommitted(visit)
  }
}

/** The error of the transaction's coordinator, to a client that asks a coordinator of groups. */
function commitError(error: ErrorCode, apiVersion: number): ErrorCode {
  // Older clients do not expect a failed connection, and try again after this one.
  if (error === ErrorCode.NetworkException) return ErrorCode.CoordinatorLoadInProgress
  return errorForProducer(error, apiVersion >= ABORTABLE_FROM)
}
