// A partition's handlers finish, fail and crash in any order, in a log with gaps and several leader epochs.
import { ok } from 'node:assert'
import { PartitionWork, type Task } from '../../../src/client/consumer/partition-work.ts'
import { addRecords, batchOf, type FetchedRecord } from '../../../src/client/records.ts'
import type { Random } from '../../kit/random.ts'

export function consume(random: Random) {
  const order = random.oneOf(['partition', 'key', 'batch'] as const)
  const log: { bytes: Uint8Array; base: number; next: number; epoch: number }[] = []
  const records: { offset: number; lane: string }[] = []
  for (
    let base = 0, epoch = 0;
    log.length < 20;
    base = log.at(-1)!.next + random.below(2), epoch += Number(random.chance(5))
  ) {
    const keys = Array.from({ length: 1 + random.below(5) }, () => `${random.below(4)}`)
    const bytes = batchOf(
      keys.map((key) => ({ key, value: '', timestampMs: 0 })),
      { baseOffset: base, leaderEpoch: epoch },
    )
    log.push({ bytes, base, next: base + keys.length, epoch })
    records.push(...keys.map((key, i) => ({ offset: base + i, lane: order === 'key' ? key : '' })))
  }
  const counts = { handled: 0, crashes: -1 }
  for (let committed = 0; committed < log.at(-1)!.next; counts.crashes++) {
    const work = new PartitionWork<FetchedRecord>(order, addRecords)
    const running: Task<FetchedRecord>[] = []
    const left = records.filter(({ offset }) => offset >= committed)
    for (let position = committed, step = 0; left.length > 0 && (counts.crashes > 3 || !random.chance(60)); step++) {
      ok(step < 10_000, 'a record is never handled')
      const fetched = log.filter(({ next }) => next > position).slice(0, random.chance(4) ? 1 + random.below(3) : 0)
      if (fetched.length > 0)
        work.add({
          batches: fetched.map(({ bytes }) => bytes),
          startOffset: position,
          endOffset: fetched.at(-1)!.next,
          endEpoch: fetched.at(-1)!.epoch,
          bytes: 1,
        })
      position = fetched.at(-1)?.next ?? position
      const taken = running.length < 4 ? work.take() : undefined
      if (taken !== undefined) running.push(taken)
      const [task] = random.chance(2) ? running.splice(random.below(4), 1) : []
      if (task !== undefined) {
        const count = random.chance(5) ? 0 : order === 'batch' ? task.records.length : 1 + random.below(6)
        for (const { offset } of task.records.slice(task.index, task.index + count)) {
          const at = left.findIndex((each) => each.offset === offset)
          ok(at >= 0, `offset ${offset} is handled twice`)
          ok(at === left.findIndex(({ lane }) => lane === left[at]!.lane), `offset ${offset} is handled out of order`)
          left.splice(at, 1)
          task.index++
          counts.handled++
        }
        if (task.index === task.records.length) work.finish(task)
        else work.giveBack(task)
      }
      const mark = work.firstUnfinished
      committed = mark?.offset ?? position
      ok(left.length === 0 || committed <= left[0]!.offset, `the commit ${committed} passes an unfinished record`)
      ok(
        mark === null || log.findLast(({ base }) => base <= committed)!.epoch === mark.epoch,
        'the commit has a wrong epoch',
      )
    }
    ok(left.length > 0 || work.heldBytes === 0, 'memory stays held')
  }
  return counts
}
