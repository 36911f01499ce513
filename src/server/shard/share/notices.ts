// Collects what holds up a shard's share partitions, and what they have lost: for the log, `group describe`, `status`
// and the metrics.
//
// Owner: the shard. A notice ends by itself unless it is raised again, so none outlives its cause for long.
import type { Clock } from '../../../base/lib/env.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import { NOTICE_CAUSES, type QueueNotice } from '../../../groups/share/contract.ts'

/** The limits on the notices that are kept, and on those of one cause in a report. */
const KEPT_MAX = 10_000
const REPORTED_MAX = 100
/** A notice whose text has changed is logged again after this time. */
const LOG_INTERVAL_MS = 60_000

export type Subject = Pick<QueueNotice, 'group' | 'topic' | 'partition'>
type Cause = QueueNotice['cause']

interface Kept {
  readonly notice: QueueNotice
  readonly endMs: number
  readonly logged: { readonly text: string; readonly atMs: number }
}

export class Notices {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #log: LimitedLog
  /** The one that was raised longest ago is first. */
  readonly #kept = new Map<string, Kept>()

  constructor(clock: Pick<Clock, 'nowMs'>, log: LimitedLog) {
    this.#clock = clock
    this.#log = log
  }

  raise(subject: Subject, cause: Cause, text: string, durationMs: number): void {
    const key = keyOf(subject, cause)
    const nowMs = this.#clock.nowMs()
    let logged = this.#current(key)?.logged
    if (logged === undefined || (logged.text !== text && nowMs >= logged.atMs + LOG_INTERVAL_MS)) {
      logged = { text, atMs: nowMs }
      this.#log.write('warn', () => ({ ...subject, cause }), text)
    }
    setNewest(this.#kept, key, { notice: { ...subject, cause, text }, endMs: nowMs + durationMs, logged }, KEPT_MAX)
  }

  clear(subject: Subject, ...causes: Cause[]): void {
    if (this.#kept.size > 0) for (const cause of causes) this.#kept.delete(keyOf(subject, cause))
  }

  of(subject: Subject): QueueNotice[] {
    return NOTICE_CAUSES.flatMap((cause) => this.#current(keyOf(subject, cause))?.notice ?? [])
  }

  report(): QueueNotice[] {
    const all = [...this.#kept.keys()].flatMap((key) => this.#current(key)?.notice ?? [])
    return NOTICE_CAUSES.flatMap((cause) => all.filter((each) => each.cause === cause).slice(0, REPORTED_MAX))
  }

  #current(key: string): Kept | undefined {
    if ((this.#kept.get(key)?.endMs ?? 0) <= this.#clock.nowMs()) this.#kept.delete(key)
    return this.#kept.get(key)
  }
}

function keyOf({ group, topic, partition }: Subject, cause: Cause): string {
  return `${cause} ${topic} ${partition} ${group}`
}
