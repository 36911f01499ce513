// The pure machines of the Node API under faults. Their drivers meet real brokers in test/apps/node-api and
// `verify node-api`.

import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { PartitionWork } from '../../../src/client/consumer/partition-work.ts'
import { PartitionQueue } from '../../../src/client/producer/partition-queue.ts'
import { HeldRecords } from '../../../src/client/share/held-records.ts'
import { Random } from '../../kit/random.ts'
import { testCanaries, testHistories } from '../histories.ts'
import { around } from '../replace-method.ts'
import { consume } from './consuming.ts'
import { produce } from './producing.ts'
import { work } from './working.ts'

function play(seed: number) {
  try {
    return { ...produce(new Random(seed)), ...consume(new Random(seed)), ...work(new Random(seed)) }
  } catch (cause) {
    throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause })
  }
}

const events = [
  'acknowledged',
  'duplicates',
  'inDoubt',
  'conflicts',
  'splits',
  'handled',
  'crashes',
  'renewals',
  'lostLocks',
]
testHistories(
  'sends are stored once and in order, and no record or job is lost',
  500,
  play,
  Object.fromEntries(events.map((name) => [name, 1000])),
)

const canary = (breaks: RegExp, ...patch: Parameters<typeof around>) => ({ breaks, install: () => around(...patch) })

testCanaries(
  {
    'a retry gets a new sequence': canary(/stored twice/, PartitionQueue.prototype, 'onSent', (onSent, _, batch) =>
      onSent(Object.assign(batch, { stamp: null })),
    ),
    'a new producer pipelines its first batches': canary(
      /out of order/,
      PartitionQueue.prototype,
      'mayPipeline',
      (_, queue) => queue.inFlightCount < 5,
    ),
    'a lost response counts as a refusal': canary(
      /error denies|stored twice/,
      PartitionQueue.prototype,
      'onResponse',
      (onResponse, _, batch, code, ...rest) =>
        onResponse(batch, code === ErrorCode.NetworkException ? ErrorCode.LeaderNotAvailable : code, ...rest),
    ),
    'the sequence of a timed-out batch is used again': canary(
      /acknowledged offset/,
      PartitionQueue.prototype,
      'giveUp',
      (giveUp, queue) => {
        Object.assign(queue.oldest, { isInDoubt: false, isInFlight: false })
        return Object.assign(giveUp(), { isInDoubt: true })
      },
    ),
    'the fetch position is committed': canary(
      /passes an unfinished/,
      PartitionWork.prototype,
      'firstUnfinished',
      () => null,
    ),
    'a failed record lets the next of its key go ahead': canary(
      /handled out of order/,
      PartitionWork.prototype,
      'giveBack',
      (giveBack, _, task) => {
        if (task.successor !== null) giveBack(task.successor)
        giveBack(Object.assign(task, { successor: null }))
      },
    ),
    'no lock is renewed': canary(/under a live worker/, HeldRecords.prototype, 'takeDue', (takeDue, _, nowMs) =>
      takeDue(nowMs, Number.POSITIVE_INFINITY),
    ),
    'a job is accepted when it is acquired': canary(
      /accepted and not done/,
      HeldRecords.prototype,
      'add',
      (add, _, lock) => {
        lock.settle(AcknowledgeType.Accept, 0)
        return add(lock)
      },
    ),
  },
  500,
  play,
)
