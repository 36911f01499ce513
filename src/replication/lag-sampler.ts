// Finds a broker that keeps taking far longer than its peers to store what this shard's leaders append. Pure.
//
// A round notes the end of some busy logs. A replica is prompt if it has that after a quarter of the round, and late if it lacks it at the
// end. So a frozen process, a cut link and a slow disk look alike, the leader's own disk included, and no append pays for the measurement.
import { NO_BROKER } from '../model/ids.ts'
import type { ReplicaEnd } from './high-watermark.ts'

/** A slow broker stands out in each of the last spans of rounds, so that one short stall does not count. */
const [SPAN_ROUNDS, SPANS] = [3, 4]
export const WINDOW_ROUNDS = SPAN_ROUNDS * SPANS
/** It is late this many times as often as any other broker. */
const FACTOR = 4

export interface Probe {
  readonly endOffset: number
  /** Returns the replicas that are compared, or none if the leadership has ended. */
  replicas(): readonly ReplicaEnd[]
}

interface Round {
  readonly late: Set<number>
  /** These were late in a log whose other replicas, two or more, were all prompt. */
  readonly alone: Set<number>
}

export class LagSampler {
  readonly #rounds: Round[] = []
  #probes: readonly Probe[] = []
  #lacking: number[][] = []

  begin(probes: readonly Probe[]): void {
    this.#probes = probes
  }

  onQuarter(): void {
    this.#lacking = this.#probes.map(lackingIn)
  }

  /** Returns the slow broker, or NO_BROKER. */
  end(): number {
    const round: Round = { late: new Set(), alone: new Set() }
    for (const [i, probe] of this.#probes.entries()) {
      for (const id of lackingIn(probe)) {
        round.late.add(id)
        if (`${this.#lacking[i]}` === `${id}` && probe.replicas().length > 2) round.alone.add(id)
      }
    }
    if (this.#rounds.unshift(round) > WINDOW_ROUNDS) this.#rounds.pop()
    return [...round.alone].find((id) => this.#standsOut(id)) ?? NO_BROKER
  }

  #standsOut(id: number): boolean {
    const spans = new Set<number>()
    const lateCounts = new Map<number, number>()
    for (const [i, { late, alone }] of this.#rounds.entries()) {
      if (alone.has(id)) spans.add(Math.floor(i / SPAN_ROUNDS))
      for (const each of late) lateCounts.set(each, (lateCounts.get(each) ?? 0) + 1)
    }
    return (
      spans.size === SPANS &&
      [...lateCounts].every(([other, count]) => other === id || count * FACTOR <= lateCounts.get(id)!)
    )
  }
}

/** A follower that has not fetched from this leader yet may still be applying the metadata. */
function lackingIn(probe: Probe): number[] {
  return probe.replicas().flatMap(({ id, end }) => (end >= 0 && end < probe.endOffset ? id : []))
}
