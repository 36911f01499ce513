// Bugs of the client's machines that the simulation must find.
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { PartitionWork } from '../../../src/client/consumer/partition-work.ts'
import { PartitionQueue } from '../../../src/client/producer/partition-queue.ts'
import { HeldRecords } from '../../../src/client/share/held-records.ts'
import { type Canary, canaryAround } from '../canary.ts'

export const CANARIES: Readonly<Record<string, Canary>> = {
  'a retry gets a new sequence': canaryAround(/stored twice/, PartitionQueue.prototype, 'onSent', (onSent, _, batch) =>
    onSent(Object.assign(batch, { stamp: null })),
  ),
  'a new producer pipelines its first batches': canaryAround(
    /out of order/,
    PartitionQueue.prototype,
    'mayPipeline',
    (_, queue) => queue.inFlightCount < 5,
  ),
  'a lost response counts as a refusal': canaryAround(
    /error denies|stored twice/,
    PartitionQueue.prototype,
    'onResponse',
    (onResponse, _, batch, code, ...rest) =>
      onResponse(batch, code === ErrorCode.NetworkException ? ErrorCode.LeaderNotAvailable : code, ...rest),
  ),
  'the sequence of a timed-out batch is used again': canaryAround(
    /acknowledged offset/,
    PartitionQueue.prototype,
    'giveUp',
    (giveUp, queue) => {
      Object.assign(queue.oldest, { isInDoubt: false, isInFlight: false })
      return Object.assign(giveUp(), { isInDoubt: true })
    },
  ),
  'the fetch position is committed': canaryAround(
    /passes an unfinished/,
    PartitionWork.prototype,
    'firstUnfinished',
    () => null,
  ),
  'a failed record lets the next of its key go ahead': canaryAround(
    /handled out of order/,
    PartitionWork.prototype,
    'giveBack',
    (giveBack, _, task) => {
      if (task.successor !== null) giveBack(task.successor)
      giveBack(Object.assign(task, { successor: null }))
    },
  ),
  'no lock is renewed': canaryAround(/under a live worker/, HeldRecords.prototype, 'takeDue', (takeDue, _, nowMs) =>
    takeDue(nowMs, Number.POSITIVE_INFINITY),
  ),
  'a job is accepted when it is acquired': canaryAround(
    /accepted and not done/,
    HeldRecords.prototype,
    'add',
    (add, _, lock) => {
      lock.settle(AcknowledgeType.Accept, 0)
      return add(lock)
    },
  ),
}
