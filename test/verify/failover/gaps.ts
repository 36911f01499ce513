// Measures how long producers get no acknowledgement when a node goes down, and when the preferred leaders return.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Report } from '../lib/verify.ts'
import type { Producer } from './producer.ts'
import type { World } from './world.ts'

/** The high watermark of other partitions may wait for the lost replica, so their gap can begin later. */
const SETTLE_MS = 500

interface Gap {
  readonly ms: number
  readonly trace: string
}

export class Gaps {
  readonly #world: World
  readonly #bySituation = new Map<string, Gap[]>()
  /** The gaps of producers whose leader went down. */
  readonly #failoversMs: number[] = []

  constructor(world: World) {
    this.#world = world
  }

  /** Takes a node down by `bringDown`, starts it again, and elects the preferred leaders. */
  async bounce(id: number, bringDown: () => Promise<void>): Promise<void> {
    const world = this.#world
    const role = id === (await world.controller()) ? 'the active controller' : 'another node'
    const affected = world.producers.filter(({ leadership }) => leadership.leaderId === id)
    const others = world.producers.filter((each) => !affected.includes(each))
    world.beginGap()
    const record = () => this.#failoversMs.push(...this.#record(`the leader went down, ${role}`, affected))
    await Promise.all([bringDown(), world.untilAcknowledged(affected, id).then(record)])
    await sleep(SETTLE_MS)
    await world.untilAcknowledged(world.producers, id)
    this.#record('a follower went down', others)
    await world.cluster.start(id)
    await world.recover()
    world.beginGap()
    await world.electPreferredLeaders()
    await sleep(SETTLE_MS)
    await world.untilAcknowledged()
    this.#record('preferred leader election', world.producers)
  }

  /** `limitsMs` has the limit of each percentile. */
  check({ check, say }: Report, limitsMs: Readonly<Record<number, number>>): void {
    for (const [situation, gaps] of this.#bySituation) {
      say(`gaps, ${situation}: ${summary(gaps.map(({ ms }) => ms))}`)
      say(`  the longest: ${gaps.toSorted((a, b) => b.ms - a.ms)[0]?.trace}`)
    }
    for (const [percent, limitMs] of Object.entries(limitsMs)) {
      const ms = percentile(this.#failoversMs, Number(percent))
      check(ms <= limitMs, `the gap when the leader goes down: p${percent} ${ms.toFixed(0)} ms (limit ${limitMs} ms)`)
    }
  }

  #record(situation: string, producers: readonly Producer[]): number[] {
    const gaps = producers.map(({ gapMs, name, trace }) => ({ ms: gapMs, trace: `${name}: ${trace}` }))
    this.#bySituation.set(situation, [...(this.#bySituation.get(situation) ?? []), ...gaps])
    return gaps.map(({ ms }) => ms)
  }
}

export function percentile(values: readonly number[], percent: number): number {
  const index = Math.min(values.length - 1, Math.floor((values.length * percent) / 100))
  return values.toSorted((a, b) => a - b)[index] ?? Number.NaN
}

export function summary(timesMs: readonly number[]): string {
  const [p50, p99, max] = [50, 99, 100].map((percent) => percentile(timesMs, percent).toFixed(0))
  return `p50 ${p50} ms, p99 ${p99} ms, max ${max} ms, of ${timesMs.length}`
}
