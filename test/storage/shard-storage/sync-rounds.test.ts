// Which logs share a round of writes and fsyncs. A log is a letter here, and each has ten bytes.
import { expect, test } from 'vitest'
import { SyncRounds } from '../../../src/storage/shard-storage/write/sync-rounds.ts'

function roundsOf(closed = '') {
  const corked: string[] = []
  const begun: string[] = []
  const rounds = new SyncRounds<string>({
    waitingBytesOf: () => 10,
    begin: (log, queue) => !closed.includes(log) && corked.push(`${log}${queue}`) > 0,
    onBegun: () => begun.push(...corked.splice(0)),
  })
  /** Ends a write in each of `doneQueues`, adds the logs, and returns those that begin, with their queues. */
  return (logs: string, ...doneQueues: number[]) => {
    for (const queue of doneQueues) rounds.onDone(queue)
    for (const log of logs) rounds.add(log)
    rounds.run()
    return begun.splice(0).join(' ')
  }
}

test('a second round waits until it is nearly as large as the first, and a third for a queue', () => {
  const tick = roundsOf()
  expect([tick('abc'), tick('de'), tick('f'), tick('ghi'), tick('', 0, 0), tick('', 0)]).toEqual([
    'a0 b0 c0',
    '',
    'd1 e1 f1',
    '',
    '',
    'g0 h0 i0',
  ])
})

test('logs that have just been acknowledged give way to one that has waited', () => {
  const tick = roundsOf()
  expect([tick('abc'), tick('d'), tick('abc', 0, 0, 0), tick('', 0, 0)]).toEqual(['a0 b0 c0', '', 'd0 a0', 'b0 c0'])
})

test('no log waits while the disk is idle, even behind closed ones', () => {
  const tick = roundsOf('xy')
  expect([tick('a'), tick('a', 0), tick('xya', 0)]).toEqual(['a0', 'a0', 'a0'])
})
