// Bugs that the simulation must find. Each patches the product's classes for one test. Those with a number were bugs in
// Apache Kafka.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Markers } from '../../../src/groups/coordinator/transactions/markers.ts'
import { TransactionMachine } from '../../../src/groups/coordinator/transactions/transaction-machine.ts'
import {
  isPrepared,
  Status,
  type TransactionState,
} from '../../../src/groups/coordinator/transactions/transaction-state.ts'
import { TransactionalIds } from '../../../src/groups/coordinator/transactions/transactional-ids.ts'
import { type AnyCoordinator, Coordinator } from '../../../src/server/shard/coordinators/coordinator.ts'
import { GroupCoordinator } from '../../../src/server/shard/coordinators/group-coordinator.ts'
import { MarkerWrites } from '../../../src/server/shard/transactions/marker-writes.ts'
import { PartitionSyncs } from '../../../src/server/shard/transactions/partition-syncs.ts'
import { TransactionCoordinator } from '../../../src/server/shard/transactions/transaction-coordinator.ts'
import { AbortedSearch } from '../../../src/storage/log/read/aborted-search.ts'
import type { PartitionRoute } from '../../../src/storage/shard-storage/routes.ts'
import type { Canary } from '../canary.ts'
import { around, replaceMethod, together } from '../replace-method.ts'
import { type Climate, DARK, FRAGILE, HASTY, LAST_EPOCHS } from './climate.ts'
import { Node } from './node.ts'

type Change = TransactionalIds['change']

/** Lets `change` alter or intercept a state that is about to be written. */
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

export const CANARIES: Readonly<Record<string, Canary<Climate>>> = {
  'a late marker ends the next transaction (KAFKA-19446, KAFKA-19999)': {
    breaks: /as a whole, or not at all/,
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
    breaks: /a transaction ends in time/,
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
  'the Complete record is applied twice, and ends the next transaction (KAFKA-10080)': {
    breaks: /a transaction ends in time/,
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
  'a marker is acknowledged before its offsets are applied (KAFKA-17507)': {
    breaks: /a transaction ends in time: __consumer_offsets/,
    // Only a client that has just started fetches its offsets.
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
  'the Complete record is not retried after a failed append (KAFKA-5416)': {
    breaks: /every application makes progress/,
    climate: FRAGILE,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        original(id, next, (error) => (isComplete(next) && error !== ErrorCode.None ? undefined : settled(error)))
      }),
  },
  'an id is busy for ever when its record cannot be written (KAFKA-7519)': {
    breaks: /a transaction ends in time/,
    climate: FRAGILE,
    install: () =>
      replaceChange((ids, original, id, next, settled) =>
        original(id, next, (error) => {
          if (error !== ErrorCode.None) ids.hold(id)
          settled(error)
        }),
      ),
  },
  'a producer whose epoch is exhausted does not get the next id (KAFKA-18660, KAFKA-20090)': {
    breaks: /a producer keeps running while there are no faults/,
    climate: LAST_EPOCHS,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        const hasNextId = isComplete(next) && next.producerId !== next.previousProducerId
        original(id, hasNextId ? { ...next, producerId: next.previousProducerId, epoch: 32_767 } : next, settled)
      }),
  },
  'read_committed consumers get records above the last stable offset (KAFKA-9807)': {
    breaks: /readers get what is committed/,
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
    breaks: /a transaction ends in time/,
    install: () =>
      replaceChange((_ids, original, id, next, settled) =>
        original(id, isPrepared(next) ? { ...next, partitions: next.partitions.slice(0, 1) } : next, settled),
      ),
  },
  'consumers miss an abort whose marker is in a later segment': {
    breaks: /readers get what is committed/,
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
  'a commit is acknowledged before it is in the log': {
    breaks: /as a whole, or not at all: attempt \d+ \(committed/,
    climate: FRAGILE,
    install: () =>
      replaceChange((_ids, original, id, next, settled) => {
        if (next.status !== Status.PrepareCommit) return original(id, next, settled)
        // Only the response is early. It shows the next state, and the markers still wait for the record.
        const undo = together(
          around(TransactionalIds.prototype, 'find', () => next),
          around(Markers.prototype, 'send', (send) =>
            original(id, next, (error) => error === ErrorCode.None && send(id)),
          ),
        )
        settled(ErrorCode.None)
        undo()
      }),
  },
  'a power cut loses the marker of a transaction that its coordinator has forgotten': {
    breaks: /as a whole, or not at all/,
    climate: DARK,
    install: () => replaceMethod(Node.prototype, 'syncMarker', () => async () => undefined),
  },
  'a commit does not check whether a power cut has lost some of its records': {
    breaks: /as a whole, or not at all: attempt \d+ \(committed/,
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
    breaks: /as a whole, or not at all/,
    climate: FRAGILE,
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
