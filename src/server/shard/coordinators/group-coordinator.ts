// The driver of a group machine. It adds transactional offset commits, markers and calls to share coordinators to
// `Coordinator`.
//
// Owner: the shard that owns the partition.

import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type TxnOffsetCommitRequest, txnOffsetCommitApi } from '../../../base/wire/generated/28-txn-offset-commit.ts'
import type {
  CommittedPosition,
  GroupEffects,
  GroupEvent,
  GroupSize,
  ReceivedMarker,
} from '../../../groups/coordinator/groups/contract.ts'
import type { GroupMachine } from '../../../groups/coordinator/groups/group-machine.ts'
import type { SharePartitionKey } from '../../../groups/coordinator/share/state-apis.ts'
import { markerBatch } from '../../../storage/log/producers/transaction-marker.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { InternalTransaction } from '../produce/append.ts'
import type { Produces } from '../produce/produces.ts'
import { errorForProducer } from '../produce/transaction-verification.ts'
import { Coordinator, type CoordinatorHost, type Requester } from './coordinator.ts'

/**
 * From this version on, TxnOffsetCommit adds the partition to the transaction (KIP-890). Older clients send
 * AddOffsetsToTxn.
 */
const ADDS_FROM = 5
const ABORTABLE_FROM = 4

export interface GroupServices {
  readonly verifyTransaction: Produces['verifyTransaction']
  readonly shareStates: () => {
    initialize(
      key: SharePartitionKey,
      state: { stateEpoch: number; startOffset: number },
    ): Promise<{ errorCode: number }>
    delete(key: SharePartitionKey): Promise<{ errorCode: number }>
  }
}

export class GroupCoordinator extends Coordinator<GroupEvent, GroupEffects> implements GroupEffects {
  readonly #machine: GroupMachine
  readonly #services: GroupServices
  /** The transaction that the current step's records belong to, if any. */
  #transaction: InternalTransaction | undefined

  constructor(route: PartitionRoute, host: CoordinatorHost, machine: GroupMachine, services: GroupServices) {
    super(route, host, machine)
    this.#machine = machine
    this.#services = services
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

  /**
   * A TxnOffsetCommit reaches the machine only after the transaction coordinator has verified it. It cannot be
   * cancelled.
   */
  override request(requester: Requester, apiKey: number, apiVersion: number, caller: Caller, request: unknown): number {
    if (apiKey !== txnOffsetCommitApi.key || !this.isReady) {
      return super.request(requester, apiKey, apiVersion, caller, request)
    }
    const { transactionalId, producerId, producerEpoch } = request as TxnOffsetCommitRequest
    const producer = { transactionalId, producerId, producerEpoch, addsPartition: apiVersion >= ADDS_FROM }
    this.#services.verifyTransaction(this.route, producer).then(({ verification, error }) => {
      if (error !== ErrorCode.None) requester.onResponse(null, commitError(error, apiVersion))
      else {
        this.#transaction = { verification }
        super.request(requester, apiKey, apiVersion, caller, request)
        this.#transaction = undefined
      }
    })
    return 0
  }

  /** Resolves once the marker is committed and the machine has applied it. Never rejects. */
  endTransaction(marker: ReceivedMarker): Promise<ErrorCode> {
    return new Promise((resolve) => {
      // The sender of a marker expects the errors of a partition leader, not those of a coordinator.
      const token = this.admit({
        onResponse: (error) => resolve((error as ErrorCode | null) ?? ErrorCode.NotLeaderOrFollower),
      })
      if (token !== 0) this.step({ type: 'marker', token, marker })
    })
  }

  appendMarker(ticket: number, marker: ReceivedMarker): void {
    const { builder, clock } = this.host
    this.appendBatch(ticket, markerBatch(builder, { ...marker, timestampMs: clock.wallMs() }), { marker })
  }

  initializeShareState(ticket: number, key: SharePartitionKey, stateEpoch: number, startOffset: number): void {
    this.#report(ticket, this.#services.shareStates().initialize(key, { stateEpoch, startOffset }))
  }

  deleteShareState(ticket: number, key: SharePartitionKey): void {
    this.#report(ticket, this.#services.shareStates().delete(key))
  }

  call(ticket: number, start: (onResult: (result: number) => void) => void): void {
    start((result) => this.step({ type: 'result', ticket, result }))
  }

  #report(ticket: number, result: Promise<{ readonly errorCode: number }>): void {
    void result.then(({ errorCode }) => this.step({ type: 'share-state', ticket, error: errorCode }))
  }

  protected override appendBatch(ticket: number, batch: Uint8Array, transaction = this.#transaction): void {
    super.appendBatch(ticket, batch, transaction)
  }

  /** Visits nothing during the load. */
  committedPositions(wallMs: number): Iterable<CommittedPosition> {
    return this.isReady ? this.#machine.committedPositions(wallMs) : []
  }

  /** Visits nothing during the load. */
  sizes(): Iterable<GroupSize> {
    return this.isReady ? this.#machine.sizes() : []
  }
}

/** Maps the transaction coordinator's error to one for a TxnOffsetCommit response. */
function commitError(error: ErrorCode, apiVersion: number): ErrorCode {
  // Older clients do not expect NETWORK_EXCEPTION, but retry after this error.
  if (error === ErrorCode.NetworkException) return ErrorCode.CoordinatorLoadInProgress
  return errorForProducer(error, apiVersion >= ABORTABLE_FROM)
}
