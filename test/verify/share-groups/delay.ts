// All delayed records wait in one partition at once, and come due in random order. Ordinary records pass them all the
// while.
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { startCluster } from '../../kit/cluster.ts'
import { seededIntegers } from '../../kit/random.ts'
import { cpuSeconds } from '../lib/usage.ts'
import type { Report } from '../lib/verify.ts'
import { Queue, shareSettings } from './queue.ts'

const LATE_MS_MAX = 100

export async function delay(report: Report, isSmall: boolean): Promise<void> {
  const [count, producingMs, dueOverMs] = isSmall ? [5000, 1000, 2000] : [100_000, 10_000, 20_000]
  const cluster = await startCluster(report.directory, {
    ids: [1],
    settings: shareSettings(1),
    launch: () => ({ shards: 2 }),
  })
  const below = seededIntegers(1)
  const lateMs = { delayed: [] as number[], other: [] as number[] }
  let delayedLeft = 0
  let firstDueMs = 0
  const queue = await Queue.open(cluster, {
    replicas: [[1]],
    workers: 4,
    configs: { 'millrace.share.delay.max.ms': 3_600_000 },
    recordOf(number) {
      if (delayedLeft === 0 || number % 21 === 0) return { value: `other ${Date.now()}` }
      delayedLeft--
      const dueMs = Math.max(Date.now(), firstDueMs) + below(dueOverMs)
      return { value: `delayed ${dueMs}`, headers: [{ key: 'millrace-deliver-at', value: Buffer.from(`${dueMs}`) }] }
    },
    decide({ value, offset, deliveryCount }) {
      const [kind, dueMs] = value.split(' ')
      if (offset > 0 && deliveryCount === 1) lateMs[kind as keyof typeof lateMs].push(Date.now() - Number(dueMs))
      return AcknowledgeType.Accept
    },
  })
  ;[delayedLeft, firstDueMs] = [count, Date.now() + producingMs]
  await queue.produce((count * 21) / 20, producingMs)
  await queue.produce(count / 5, dueOverMs)
  await queue.finish(report)
  report.say(`the broker has used ${cpuSeconds(cluster.processOf(1).pid)} s of CPU`)
  const [delayed, other] = [lateMs.delayed, lateMs.other].map((all) => all.toSorted((a, b) => a - b)) as [
    number[],
    number[],
  ]
  report.check(
    delayed.length === count && delayed[0]! >= 0,
    `none of ${delayed.length} delayed records is early: the first after ${delayed[0]} ms`,
  )
  for (const [sorted, claim] of [
    [delayed, 'delayed records are late'],
    [other, 'the others wait'],
  ] as const) {
    const [p50, p99] = [0.5, 0.99].map((part) => sorted[Math.floor(part * sorted.length)]!)
    const line = `${claim} by ${p50} ms at p50, and ${p99} ms at p99`
    // At the small size other scripts share the machine.
    if (isSmall) report.say(line)
    else report.check(p99! <= LATE_MS_MAX, line)
  }
}
