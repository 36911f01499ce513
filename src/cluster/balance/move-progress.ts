// Follows how far each running copy has come, from the reports of the brokers that receive it. Pure.
import type { MoveProgress } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { LoadReport } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { Move, Plan } from './plan.ts'

export const UNKNOWN = -1
/** The rate is taken over at least this time, which spans a few reports. */
const RATE_WINDOW_MS = 5000
/** A move that has made no progress for this long is named in the notices. */
const STANDSTILL_MS = 60_000

interface Watched {
  readonly firstSeenMs: number
  copiedBytes: number
  advancedMs: number
  bytesPerSecond: number
  window: { readonly beganMs: number; readonly copiedBytes: number } | null
}

export class MovesProgress {
  #watched = new Map<string, Watched>()
  #progress = new Map<Move, MoveProgress>()

  /** A move that this round begins has copied nothing. */
  of(move: Move): MoveProgress {
    return this.#progress.get(move) ?? { copiedBytes: 0, bytesPerSecond: UNKNOWN, ageMs: 0, idleMs: 0 }
  }

  /** Runs once a round. `wallMs` gives the age of a move that an earlier controller has begun. */
  update(plan: Plan, reports: ReadonlyMap<number, LoadReport>, wallMs: number): void {
    const { nowMs } = plan
    const copied = copiedBytesIn(reports)
    const before = this.#watched
    this.#watched = new Map()
    this.#progress = new Map()

    for (const move of plan.running) {
      const { of: partition, to, note } = move
      const key = `${partition.topicId} ${partition.partition} ${to}`
      const watched = before.get(key) ?? newWatched(nowMs)
      this.#watched.set(key, watched)

      // The slowest new replica decides. One that is in sync grows with its leader, which is no progress of the move.
      const sizes = to.map((id) => copied.get(copyKey(id, partition.topicId, partition.partition)) ?? UNKNOWN)
      const copiedBytes = sizes.length === 0 ? UNKNOWN : Math.min(...sizes)
      const isCopying = to.some((id) => !partition.state.isr.includes(id))
      if (copiedBytes !== UNKNOWN) observe(watched, copiedBytes, isCopying, nowMs)

      // A target that serves and does not report this copy may well be advancing.
      const isHidden = isCopying && copiedBytes === UNKNOWN && to.every((id) => plan.broker(id).isServing)
      if (isHidden) watched.advancedMs = nowMs
      const idleMs = nowMs - watched.advancedMs
      if (idleMs >= STANDSTILL_MS)
        plan.notices.add(`the move of ${partition.name} has stood still for ${Math.floor(idleMs / 1000)} s`)

      const notedAgeMs = note?.beganWallMs == null ? 0 : wallMs - note.beganWallMs
      this.#progress.set(move, {
        copiedBytes: watched.copiedBytes,
        bytesPerSecond: idleMs > 2 * RATE_WINDOW_MS ? 0 : Math.round(watched.bytesPerSecond),
        ageMs: Math.round(Math.max(notedAgeMs, nowMs - watched.firstSeenMs)),
        idleMs: isHidden ? UNKNOWN : Math.round(idleMs),
      })
    }
  }
}

function newWatched(nowMs: number): Watched {
  return { firstSeenMs: nowMs, copiedBytes: UNKNOWN, advancedMs: nowMs, bytesPerSecond: UNKNOWN, window: null }
}

function observe(watched: Watched, copiedBytes: number, isCopying: boolean, nowMs: number): void {
  // Retention and compaction shrink a copy, so any change counts.
  if (isCopying && copiedBytes !== watched.copiedBytes) watched.advancedMs = nowMs
  watched.copiedBytes = copiedBytes

  watched.window ??= { beganMs: nowMs, copiedBytes }
  const elapsedMs = nowMs - watched.window.beganMs
  if (elapsedMs < RATE_WINDOW_MS) return
  watched.bytesPerSecond = (Math.max(0, copiedBytes - watched.window.copiedBytes) * 1000) / elapsedMs
  watched.window = { beganMs: nowMs, copiedBytes }
}

function copiedBytesIn(reports: ReadonlyMap<number, LoadReport>): Map<string, number> {
  const copied = new Map<string, number>()
  for (const [brokerId, { copies = [] }] of reports)
    for (const { topicId, partition, copiedBytes } of copies)
      copied.set(copyKey(brokerId, topicId, partition), copiedBytes)
  return copied
}

function copyKey(brokerId: number, topicId: string, partition: number): string {
  return `${brokerId} ${topicId} ${partition}`
}
