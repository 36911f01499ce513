// A broker is frozen, cut off, on a slow disk, or far behind.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault } from '../../kit/disk-faults.ts'
import { untilInSync } from '../lib/cluster-admin.ts'
import { currentNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'
import { inTurn, Site, TOPIC } from './site.ts'

const BACK_MS = 3000
/** The p99 of a few seconds varies this much without any fault. */
const USUAL_FACTOR = 2
const SLOW_DISK: Fault = { action: 'delay', calls: ['sync'], lasting: true, delayMicros: 200_000 }

async function checkBack(site: Site, { check }: Report, what: string, usualMs: number, ms: number): Promise<void> {
  const { p99From, maxMs } = await site.during(() => sleep(ms))
  check(
    maxMs < BACK_MS && p99From(BACK_MS) <= USUAL_FACTOR * usualMs,
    `${what}: the longest wait is ${maxMs} ms, and from 3 s on the p99 is ${p99From(BACK_MS)} ms (usually ${usualMs})`,
  )
}

export async function frozen(report: Report, isSmall: boolean): Promise<void> {
  const site = await new Site(report, { faults: true }).add(1, 2, 3)
  const id = await site.activeController()
  const others = site.voters.filter((each) => each !== id)
  await site.produce(inTurn(3).map((_, i) => [others[i % 2]!, others[1 - (i % 2)]!, id]))
  const { p99 } = await site.during(() => sleep(8000))
  for (const [what, ms] of [
    ['a follower that is the active controller', 10_000],
    ['a follower', isSmall ? 12_000 : 60_000],
  ] as const) {
    await site.processOf(id).suspend()
    await checkBack(site, report, `${what} is frozen for ${ms / 1000} s`, p99, ms)
    site.processOf(id).signal('SIGCONT')
    await untilInSync(site, others[0]!, [TOPIC])
  }
  currentNetwork()!.cut(id, others, 'both')
  await checkBack(site, report, 'a follower is cut off', p99, 10_000)
  currentNetwork()!.heal(id)
  await untilInSync(site, others[0]!, [TOPIC])
  await site.end()
}

export async function slowDisk(report: Report): Promise<void> {
  const site = await new Site(report, { faults: true }).add(1, 2, 3)
  await site.produce(inTurn(3))
  const { p99 } = await site.during(() => sleep(8000))
  for (const disk of site.disks.values()) disk.arm(SLOW_DISK)
  await sleep(10_000)
  for (const disk of site.disks.values()) disk.disarm()
  await site.fill('burst', inTurn(3), 30e6)
  report.check(
    site.logCount(/ISR has changed|keeps its peers waiting/) === 0,
    'slow disks on all nodes, and a burst of 360 MB, change no ISR',
  )
  await sleep(3000)
  const id = 1 + ((await site.activeController()) % 3)
  site.disks.get(id)!.arm(SLOW_DISK)
  await checkBack(site, report, 'a leader and follower takes 200 ms for each fsync', p99, 20_000)
  await site.bounceController()
  await sleep(5000)
  await checkBack(site, report, 'under the next controller', p99, 12_000)
  report.check(
    (await site.partitions()).every(({ isrNodes }) => isrNodes.length === 2 && !isrNodes.includes(id)),
    'it is in no ISR',
  )
  site.disks.get(id)!.disarm()
  await site.untilBalance(({ brokers }) => brokers[id - 1]!.state === 'serves' && brokers[id - 1]!.leaderCount === 8)
  report.say('with a sound disk it has returned, and leads again')
  await site.end()
}

export async function behind(report: Report): Promise<void> {
  const site = await new Site(report, { faults: true }).add(1, 2, 3)
  await site.produce(inTurn(3))
  await site.fill('missed', inTurn(3), 0)
  await site.stop(3)
  await site.fill('missed', [], 50e6)
  const { p99, maxMs } = await site.during(() => site.start(3).then(() => untilInSync(site, 1, [TOPIC, 'missed'])))
  report.check(
    maxMs < BACK_MS,
    `a broker returns ten minutes of this load behind: the p99 is ${p99} ms, and the longest wait ${maxMs} ms`,
  )
  await site.end()
}
