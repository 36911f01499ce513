// Crashes a loaded broker at random moments, again and again on the same data directory, and checks all data after each
// restart.
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrokerOptions, type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { RESTLESS_PERIOD_MS, restless } from '../../kit/large-host.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'

const CONNECTIONS = 4
/** This share of the restarts is preceded by one that crashes during recovery. */
const RECOVERY_CRASH_SHARE = 0.3

/** Clients that remember what the broker has acknowledged. */
export interface Workload {
  /** The number of acknowledged requests. */
  readonly acknowledged: number
  /** The outcome of a run without damage, in words. */
  readonly claim: string
  /** Runs once, before the first load. */
  prepare(clients: Client[]): Promise<void>
  /** Resolves when the connections have ended. */
  load(clients: Client[], round: number): Promise<unknown>
  /** Runs after each restart. Resolves to what is wrong, or null. */
  findDamage(clients: Client[]): Promise<string | null>
}

export interface Crasher {
  /** Launches a broker and crashes it before it is ready, or soon after. */
  duringStart(options: BrokerOptions): Promise<void>
  duringLoad(broker: BrokerProcess): Promise<void>
}

export interface CrashPlan {
  readonly broker: BrokerOptions
  /** The restarts use these numbers of shards in turn. */
  readonly shards: readonly number[]
  readonly crashes: number
  readonly random: () => number
  readonly crasher: Crasher
}

export function connectMany({ port }: BrokerProcess): Promise<Client[]> {
  return Promise.all(Array.from({ length: CONNECTIONS }, () => Client.connect(port)))
}

/** Stops at the first damage, and resolves to whether there was none. */
export async function crashRepeatedly(plan: CrashPlan, workloads: Workload[], { check }: Report): Promise<boolean> {
  const { shards, crashes, random, crasher } = plan
  for (let round = 0, recoveryCrashes = 0; ; round++) {
    const options = { ...plan.broker, shards: shards[round % shards.length]! }
    if (round > 0 && random() < RECOVERY_CRASH_SHARE) {
      await crasher.duringStart(options)
      recoveryCrashes++
    }
    const broker = await startBroker(options)
    const clients = await Promise.all(workloads.map(() => connectMany(broker)))
    let damage: string | null = null
    for (const [i, workload] of workloads.entries()) {
      if (round === 0) await workload.prepare(clients[i]!)
      else damage ??= await workload.findDamage(clients[i]!)
    }
    if (damage !== null || round === crashes) {
      await broker.kill()
      const counts = `${round} crashes under load and ${recoveryCrashes} during recovery`
      check(
        damage === null,
        `shards ${restless.isOn ? 'come and go' : shards.join(', ')}: ${counts}: ${damage ?? 'no damage'}`,
      )
      if (damage === null) for (const { acknowledged, claim } of workloads) check(acknowledged > crashes, claim)
      return damage === null
    }
    const before = workloads.map(({ acknowledged }) => acknowledged)
    const loads = Promise.all(workloads.map((workload, i) => workload.load(clients[i]!, round)))
    // An error of the load is thrown after the crash.
    loads.catch(() => undefined)
    // On a slow machine all crashes could come before the first acknowledgement, so every other round waits for a few.
    const hasProgress = () => workloads.every(({ acknowledged }, i) => acknowledged > before[i]! + 2)
    if (round % 2 === 0) await Promise.race([loads, until(hasProgress)])
    // The first of these rounds lasts until shards have ended.
    if (restless.isOn) await sleep(RESTLESS_PERIOD_MS * (round === 0 ? 1 : random() ** 2))
    const haveShardsEnded = () => broker.log.includes('"shards have ended"')
    if (restless.isOn && round === 0) await Promise.race([loads, until(haveShardsEnded, 60_000)])
    await crasher.duringLoad(broker)
    await loads
  }
}
