// A worker's locks against a model of a share partition. Jobs take up to three lock durations, and the worker sometimes
// freezes.
import { ok } from 'node:assert'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { HeldRecords, Lock, requestsOf } from '../../../src/client/share/held-records.ts'
import type { Random } from '../../kit/random.ts'

const LOCK_MS = 1000
const { Accept, Release, Renew } = AcknowledgeType

export function work(random: Random) {
  const counts = { renewals: 0, lostLocks: 0 }
  const jobs = Array.from({ length: 30 }, () => ({ lockedUntilMs: 0, isDone: false, isAccepted: false }))
  const held = new HeldRecords()
  const running = new Map<Lock, number>()
  for (let nowMs = 1; jobs.some(({ isAccepted }) => !isAccepted);) {
    ok(nowMs < 1e7, 'a job is never accepted')
    const isFrozen = random.chance(100)
    nowMs += isFrozen ? 2 * LOCK_MS : random.below(200)
    if (random.chance(150)) {
      held.loseAll()
      for (const job of jobs) job.lockedUntilMs = 0
    }
    for (const [offset, job] of jobs.entries()) {
      ok(
        isFrozen || job.lockedUntilMs === 0 || job.lockedUntilMs > nowMs,
        `the lock of job ${offset} has ended under a live worker`,
      )
      if (job.lockedUntilMs <= nowMs) job.lockedUntilMs = 0
      if (job.isAccepted || job.lockedUntilMs > 0 || running.size >= 8 || random.chance(2)) continue
      job.lockedUntilMs = nowMs + LOCK_MS
      running.set(held.add(new Lock({ topicId: 't', partition: 0 }, offset, nowMs)), nowMs + random.below(3 * LOCK_MS))
    }
    for (const [lock, endMs] of running) {
      if (endMs > nowMs) continue
      const isDone = !lock.isLost && !random.chance(4)
      jobs[lock.firstOffset]!.isDone ||= isDone
      counts.lostLocks += Number(lock.isLost)
      lock.settle(isDone ? Accept : Release, nowMs + (isDone ? 0 : random.below(2 * LOCK_MS)))
      running.delete(lock)
    }
    const due = held.takeDue(nowMs, LOCK_MS)
    let next = 0
    for (const {
      firstOffset,
      lastOffset,
      acknowledgeTypes: [type],
    } of requestsOf(due)[0]?.acknowledgements ?? []) {
      ok(firstOffset >= next, 'acknowledgements overlap')
      for (next = firstOffset; next <= lastOffset; next++) {
        const job = jobs[next]!
        if (job.lockedUntilMs === 0) held.lose(due.find(({ lock }) => lock.firstOffset === next)!.lock)
        else Object.assign(job, { isAccepted: type === Accept, lockedUntilMs: type === Renew ? nowMs + LOCK_MS : 0 })
        counts.renewals += Number(type === Renew)
        ok(job.isDone || !job.isAccepted, `job ${next} is accepted and not done`)
      }
    }
  }
  return counts
}
