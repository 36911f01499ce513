// Bugs that the simulation must find. Each is put over the product's own classes for a while. Those with a number Apache Kafka has had.
import { TransactionMachine } from '../../../src/coordinator/transactions/transaction-machine.ts'
import { isPrepared, Status, type TransactionState } from '../../../src/coordinator/transactions/transaction-state.ts'
import { TransactionalIds } from '../../../src/coordinator/transactions/transactional-ids.ts'
import { AbortedSearch } from '../../../src/log/read/aborted-search.ts'
import { ErrorCode } from '../../../src/model/error-codes.ts'
import { type AnyCoordinator, Coordinator } from '../../../src/shard/coordinators/coordinator.ts'
import { GroupCoordinator } from '../../../src/shard/coordinators/group-coordinator.ts'
import { MarkerWrites } from '../../../src/shard/transactions/marker-writes.ts'
import { PartitionSyncs } from '../../../src/shard/transactions/partition-syncs.ts'
import { TransactionCoordinator } from '../../../src/shard/transactions/transaction-coordinator.ts'
import type { PartitionRoute } from '../../../src/storage/routes.ts'
import { replaceMethod } from '../replace-method.ts'
import type { Climate } from './climate.ts'
import { Node } from './node.ts'

export interface Canary {
  /** Where it shows soon. Not given: anywhere. */
  readonly climate?: Partial<Climate>
  /** The first seeds that are played do not find it. */
  readonly firstSeed?: number
  /** Returns how to undo it. */
  install(): () => void
}

/** One transaction follows the other, and requests that were given up come all the same. */
const HASTY: Partial<Climate> = {
  ...{ level: 2, oldClients: 0, epochBefore: -1, partitionCount: 1, aborts: 0.3, thinkMsMax: 10, timeoutMs: 5000 },
  ...{ loss: 0.1, lateness: 0, lateMsMax: 300, delayMsMax: 2, diskMsMax: 1, replicationMsMax: 1 },
  ...{ fragility: 0, disturbances: ['move'], calmMsMax: 1000 },
}
/** Leaders change between any two writes, and their records are long on the way. */
const FRAGILE: Partial<Climate> = {
  ...{ epochBefore: -1, diskMsMax: 1, delayMsMax: 2, loss: 0, thinkMsMax: 10 },
  ...{ replicationMsMax: 50, metadataMsMax: 1, fragility: 0.3, calmMsMax: 300, disturbances: ['move', 'stall'] },
}
/** All brokers lose their power now and then. */
const DARK: Partial<Climate> = { ...HASTY, disturbances: [], powerCuts: 3, thinkMsMax: 300, diskMsMax: 20 }
/** Nothing is out of order, so that no producer is to be shut out. */
const LAST_EPOCHS: Partial<Climate> = { ...HASTY, loss: 0, disturbances: [], epochBefore: 32_760 }

type Change = TransactionalIds['change']

/** `change` may do something else with a state that is to be written. */
function replaceChange(change: (ids: TransactionalIds, original: Change, ...given: Parameters<Change>) => void) {
  return replaceMethod(
    TransactionalIds.prototype,
    'change',
    (original: Change) =>
      function (this: TransactionalIds, ...given: Parameters<Change>) {
        change(this, original.bind(this), ...given)
      },
  )
}

function isComplete({ status }: TransactionState): boolean {
  return status === Status.CompleteCommit || status === Status.CompleteAbort
}

export const CANARIES: Readonly<Record<string, Canary>> = {
  'a late marker ends the next transaction (KAFKA-19446, KAFKA-19999)': {
    climate: HASTY,
    install: () =>
      replaceMethod(
        MarkerWrites.prototype,
        'write',
        (original: MarkerWrites['write']) =>
          function (this: MarkerWrites, ...[route, marker]: Parameters<MarkerWrites['write']>) {
            return original.call(this, route, { ...marker, transactionVersion: 0 })
          },
      ),
  },
  'markers are lost where a coordinator has been before (KAFKA-16352)': {
    climate: FRAGILE,
    install: () => {
      const left = new WeakSet<PartitionRoute>()
      const undoClose = replaceMethod(
        Coordinator.prototype,
        'close',
        (original: AnyCoordinator['close']) =>
          function (this: AnyCoordinator) {
            left.add(this.route)
            original.call(this)
          },
      )
      const undoMark = replaceMethod(
        TransactionCoordinator.prototype,
        'mark',
        (original: TransactionCoordinator['mark']) =>
          function (this: TransactionCoordinator, ...given: Parameters<TransactionCoordinator['mark']>) {
            if (!left.delete(this.route)) original.apply(this, given)
          },
      )
      return () => {
        undoClose()
        undoMark()
      }
    },
  },
  'the end of a transaction is written twice, and ends the next one (KAFKA-10080)': {
    climate: HASTY,
    install: () => {
      const ended = new Map<string, TransactionState>()
      return replaceChange((ids, original, id, next, settled) =>
        original(id, next, (error) => {
          const last = ended.get(id)
          if (error === ErrorCode.None && isComplete(next)) ended.set(id, next)
          else if (error === ErrorCode.None && next.status === Status.Ongoing && last !== undefined) {
            ids.set(id, last)
            ended.delete(id)
          }
          settled(error)
        }),
      )
    },
  },
  'the end of a transaction is answered before its offsets are known (KAFKA-17507)': {
    // Only a client that has just started asks for them.
    climate: { ...FRAGILE, disturbances: ['crash-client', 'crash-client', 'move', 'stall'] },
    install: () =>
      replaceMethod(
        GroupCoordinator.prototype,
        'endTransaction',
        (original: GroupCoordinator['endTransaction']) =>
          function (this: GroupCoordinator, ...given: Parameters<GroupCoordinator['endTransaction']>) {
            void original.apply(this, given)
            return Promise.resolve(ErrorCode.None)
          },
      ),
  },
  'the last record of a transaction is not written again when that has failed (KAFKA-5416)': {
    climate: FRAGILE,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        original(id, next, (error) => (isComplete(next) && error !== ErrorCode.None ? undefined : settled(error)))
      }),
  },
  'an id is busy for ever when its record cannot be written (KAFKA-7519)': {
    climate: FRAGILE,
    install: () =>
      replaceChange((ids, original, id, next, settled) =>
        original(id, next, (error) => {
          if (error !== ErrorCode.None) ids.hold(id)
          settled(error)
        }),
      ),
  },
  'a producer whose epochs have ended does not get the next id (KAFKA-18660, KAFKA-20090)': {
    climate: LAST_EPOCHS,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        const hasNextId = isComplete(next) && next.producerId !== next.previousProducerId
        original(id, hasNextId ? { ...next, producerId: next.previousProducerId, epoch: 32_767 } : next, settled)
      }),
  },
  'readers of committed records get what is above the last stable offset (KAFKA-9807)': {
    install: () =>
      replaceMethod(
        AbortedSearch.prototype,
        'run',
        (original: AbortedSearch['run']) =>
          function (this: AbortedSearch, ...given: Parameters<AbortedSearch['run']>) {
            const isDone = original.apply(this, given)
            this.limit = given[0].highWatermark
            return isDone
          },
      ),
  },
  'a topic of a transaction is forgotten when it ends, and gets no marker': {
    install: () =>
      replaceChange((_ids, original, id, next, settled) =>
        original(id, isPrepared(next) ? { ...next, partitions: next.partitions.slice(0, 1) } : next, settled),
      ),
  },
  'readers do not hear of an abort whose marker is in a later segment': {
    climate: HASTY,
    install: () =>
      replaceMethod(
        AbortedSearch.prototype,
        'run',
        (original: AbortedSearch['run']) =>
          function (this: AbortedSearch, ...given: Parameters<AbortedSearch['run']>) {
            const isDone = original.apply(this, given)
            const [log, offset] = given
            this.found = this.found.filter(({ lastOffset }) => log.segmentOf(lastOffset) === log.segmentOf(offset))
            return isDone
          },
      ),
  },
  'a commit is answered before it is in the log': {
    climate: FRAGILE,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        if (isPrepared(next)) settled(ErrorCode.None)
        original(id, next, (error) => (isPrepared(next) ? undefined : settled(error)))
      }),
  },
  'a power cut takes the end of a transaction that its coordinator has forgotten': {
    climate: DARK,
    install: () => replaceMethod(Node.prototype, 'syncMarker', () => async () => undefined),
  },
  'a commit does not ask whether a power cut has taken some of its records': {
    climate: DARK,
    install: () =>
      replaceMethod(
        PartitionSyncs.prototype,
        'sync',
        (original: PartitionSyncs['sync']) =>
          function (this: PartitionSyncs, ...[partitions]: Parameters<PartitionSyncs['sync']>) {
            return original.call(this, partitions, Number.POSITIVE_INFINITY)
          },
      ),
  },
  'a coordinator acts on records that other replicas may lack': {
    climate: FRAGILE,
    firstSeed: 250,
    install: () =>
      replaceMethod(
        TransactionMachine.prototype,
        'loaded',
        (original: TransactionMachine['loaded']) =>
          function (this: TransactionMachine, ...[nowMs, wallMs, effects]: Parameters<TransactionMachine['loaded']>) {
            original.call(this, nowMs, wallMs, effects, true)
          },
      ),
  },
}
