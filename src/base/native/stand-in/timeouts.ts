// Connection timeouts: native/net/timeouts.h in TypeScript. Time is counted in sweeps, so it stands still while the
// process is stalled.
import type { ReactorTables } from '../contract.ts'
import type { FrameInput } from './frame-input.ts'

const PROGRESS_BYTES_MIN = 4096
const PROGRESS_PARTS = 64
export const SWEEP_MS = 1000

/** The timeout state of one connection. */
export class Watched {
  readonly addedMs: number
  /** When bytes were last received or sent. */
  activeMs: number
  /** When bytes were last sent. */
  sentMs: number
  /** When the partial frame's current interval began; Infinity if there is none. */
  markedMs = Number.POSITIVE_INFINITY
  markedFrame = 0
  markedBytes = 0
  isTrusted = false

  constructor(nowMs: number) {
    this.addedMs = nowMs
    this.activeMs = nowMs
    this.sentMs = nowMs
  }

  onSent(nowMs: number): void {
    this.activeMs = nowMs
    this.sentMs = nowMs
  }
}

export type Verdict = 'ok' | 'no-request' | 'slow-frame' | 'idle'

export function judge(
  watched: Watched,
  input: FrameInput,
  { firstFrameMs, progressMs, idleMs }: Pick<ReactorTables, 'firstFrameMs' | 'progressMs' | 'idleMs'>,
  { nowMs, isRead, isShort }: { nowMs: number; isRead: boolean; isShort: boolean },
): Verdict {
  if (!watched.isTrusted && isRead && nowMs >= watched.addedMs + firstFrameMs) return 'no-request'
  if (!isRead || !input.isBegun) watched.markedMs = Number.POSITIVE_INFINITY
  else {
    const interval = isShort ? Math.min(progressMs, SWEEP_MS) : progressMs
    const isMarked = watched.markedMs !== Number.POSITIVE_INFINITY && watched.markedFrame === input.frames
    if (!isMarked || nowMs >= watched.markedMs + interval) {
      const progressMin = Math.max(PROGRESS_BYTES_MIN, Math.floor(input.length / PROGRESS_PARTS))
      if (isMarked && input.filled - watched.markedBytes < progressMin) return 'slow-frame'
      watched.markedMs = nowMs
      watched.markedFrame = input.frames
      watched.markedBytes = input.filled
    }
  }
  if (nowMs < watched.activeMs + idleMs) return 'ok'
  watched.activeMs = nowMs
  return 'idle'
}
