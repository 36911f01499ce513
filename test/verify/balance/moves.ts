// A node joins, a node dies, a disk fills, and the hot leaders are on one node. Nobody runs a command.

import { statfsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { diskReserveBytes } from '../../../src/base/config/limits.ts'
import type { Balance } from '../../../src/client/admin/health/report.ts'
import { ClusterModel, MINUTE } from '../../simulation/balance/model.ts'
import { withDisks } from '../failover/disks.ts'
import type { Report } from '../lib/verify.ts'
import { inTurn, Site } from './site.ts'

const RESERVE_BYTES = diskReserveBytes(64 << 20, 2)

const isMoving = ({ runningCount }: Balance) => runningCount > 0
const isQuiet = ({ runningCount, waitingCount, brokers }: Balance) =>
  runningCount + waitingCount === 0 && brokers.every(({ state }) => state !== 'recovering')

/**
 * Returns each broker's traffic as a share of the mean, by the metadata and the known load. A leader sends to its
 * followers.
 */
async function sharesOf(site: Site, isHot = (_: number) => true): Promise<number[]> {
  const hot = (await site.partitions()).filter((_, i) => isHot(i))
  const loads = site.brokers.map((id) =>
    hot.reduce((sum, { leaderId, replicaNodes }) => sum + (leaderId === id ? 3 : Number(replicaNodes.includes(id))), 0),
  )
  return loads.map((load) => Math.round((100 * load * loads.length) / (5 * hot.length)))
}

async function untilEven(site: Site, { check }: Report, isHot?: (partition: number) => boolean): Promise<void> {
  for (const endMs = Date.now() + 120_000; ; await sleep(1000)) {
    await site.untilBalance(isQuiet)
    const shares = await sharesOf(site, isHot)
    const isEven = shares.every((share) => Math.abs(share - 100) <= 20)
    if (isEven || Date.now() > endMs) return check(isEven, `the brokers carry ${shares.join(', ')} % of the mean`)
  }
}

export async function join(report: Report, killsController: boolean): Promise<void> {
  const site = await new Site(report).add(1, 2, 3)
  await site.produce(inTurn(3), killsController ? { bytesEach: 40e6, warmUpMs: 0 } : { bytesEach: 100e6 })
  const usual = await site.during(() => sleep(killsController ? 1000 : 15_000))
  await site.add(4)
  await site.untilBalance(isMoving)
  if (killsController) await site.bounceController()
  const { p99, seconds } = await site.during(() => untilEven(site, report))
  if (!killsController)
    report.check(
      p99 <= 2 * usual.p99,
      `during the ${seconds} s of its moves the p99 is ${p99} ms (usually ${usual.p99})`,
    )
  await site.end()
}

export async function dead(report: Report): Promise<void> {
  const site = await new Site(report).add(1, 2, 3, 4)
  await site.produce(inTurn(4), { bytesEach: 30e6, warmUpMs: 0 })
  await site.kill(4)
  await site.untilBalance(({ moves }) => moves.some(({ reason }) => reason === 'broker 4 is lost'))
  await site.bounceController()
  await site.untilBalance((balance) => isQuiet(balance) && balance.brokers[3]!.replicaCount === 0)
  report.check(
    (await site.partitions()).every(({ isrNodes }) => isrNodes.length === 3),
    'every partition has three in-sync replicas again',
  )
  await site.end()
}

export function filling(report: Report): Promise<void> {
  return withDisks(report.directory, [4], 900 << 20, async ([disk]) => {
    const site = await new Site(report).add(1, 2, 3, 4)
    let percentMax = 0
    const percent = () => {
      const { blocks, bfree, bavail, bsize } = statfsSync(disk!.path)
      const now = Math.round((100 * (blocks - bfree)) / (blocks - bfree + bavail - RESERVE_BYTES / bsize))
      percentMax = Math.max(percentMax, now)
      return now
    }
    await site.produce(inTurn(4), { bytesEach: 36e6, recordBytes: 8000, warmUpMs: 0 })
    await site.untilBalance(({ moves }) => percent() > 0 && moves.some(({ reason }) => reason.includes('% full')))
    await site.bounceController()
    const { brokers } = await site.untilBalance((balance) => percent() < 78 && isQuiet(balance))
    const { replicaCount } = brokers[3]!
    report.check(
      site.logCount(/disk is full/) === 0 && replicaCount >= 4,
      `the disk was ${percentMax} % full at most, refused nothing, and has ${percent()} % with ${replicaCount} of its 9 replicas`,
    )
    await site.end()
  })
}

export async function hot(report: Report): Promise<void> {
  const site = await new Site(report).add(1, 2, 3)
  const first = await site.activeController()
  const isHot = (partition: number) => partition % 3 === first % 3
  await site.produce(inTurn(3, 18), { hot: [...inTurn(3, 18).keys()].filter(isHot), warmUpMs: 6000 })
  report.say(`the brokers carry ${(await sharesOf(site, isHot)).join(', ')} % of the mean`)
  await site.bounceController()
  await untilEven(site, report, isHot)
  await site.end()
}

/** The driver ends a slice after 2 ms, so a heartbeat waits for that and for one step at most. */
export async function scale({ check }: Report): Promise<void> {
  const model = new ClusterModel(19)
  model.settings = { ...model.settings, mode: 'plan' }
  for (let i = 0; i < 1000; i++)
    model.addTopic(100, null, (partition) => ({ inRate: 1e5 / (1 + partition), sizeBytes: 1e6 }))
  model.addBroker()
  model.run(15 * MINUTE, 5 * MINUTE)
  for (const what of ['a new broker', 'a leaving broker']) {
    const steps = model.planner.round(model.settings, model.play.nowMs, 0)
    const times = [] as number[]
    for (let step: ReturnType<typeof steps.next> | undefined; !step?.done;) {
      const beganMs = performance.now()
      step = steps.next()
      times.push(performance.now() - beganMs)
      if (step.done) model.report = step.value.report
    }
    const [totalMs, longestMs] = [times.reduce((sum, ms) => sum + ms), Math.max(...times)].map(Math.round)
    const count = model.report.runningCount + model.report.waitingCount
    check(
      totalMs! < 1000 && longestMs! < 100 && count > 10_000,
      `100,000 partitions on 20 brokers, ${what}: ${count} moves in ${totalMs} ms, the longest step ${longestMs} ms`,
    )
    model.setState(1, 'leaving')
  }
}
