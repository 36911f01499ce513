// The hooks through which a shard drives its parts. A new part implements the hooks that it needs, and is added to
// the list in shard-parts.ts.

export interface ShardPart {
  /** Does the part's work of one tick. */
  run?(nowMs: number): void
  /** The latest time at which `run` must be called, or Infinity. */
  nextDeadlineMs?(): number
  /** Whether the next tick must follow at once. */
  readonly hasMore?: boolean
  /** Called after a whole batch of metadata is applied. A part that needs single changes is an `ImageListener`. */
  onMetadataApplied?(): void
  /**
   * The first step of a shutdown, before the shard waits for its appends in flight: closes connections to other
   * brokers.
   */
  beginClose?(): void
  /** The second step of a shutdown. The logs are closed once every part has resolved. */
  close?(): Promise<void> | void
}

/** The hooks of every tick, looked up once. A lookup across a dozen classes would double the cost of an idle tick. */
class TickHooks {
  readonly #runs: readonly ((nowMs: number) => void)[]
  readonly #deadlines: readonly (() => number)[]
  readonly #resumable: readonly ShardPart[]

  constructor(parts: readonly ShardPart[]) {
    this.#runs = parts.flatMap((part) => part.run?.bind(part) ?? [])
    this.#deadlines = parts.flatMap((part) => part.nextDeadlineMs?.bind(part) ?? [])
    this.#resumable = parts.filter((part) => 'hasMore' in part)
  }

  run(nowMs: number): void {
    const runs = this.#runs
    for (let i = 0; i < runs.length; i++) runs[i]!(nowMs)
  }

  nextDeadlineMs(): number {
    const deadlines = this.#deadlines
    let nextMs = Number.POSITIVE_INFINITY
    for (let i = 0; i < deadlines.length; i++) nextMs = Math.min(nextMs, deadlines[i]!())
    return nextMs
  }

  get hasMore(): boolean {
    return this.#resumable.some(hasMore)
  }
}

/**
 * A resting part is run this long after the last time at the latest, if there was a tick since. That is as often as an
 * idle journal's timer ticks anyway.
 */
const REST_MS_MAX = 50

/**
 * Calls the hooks of a list of parts, in order.
 *
 * Most parts have nothing to do with a Produce or a Fetch. Asking them all took a third of a tick under a light load,
 * whose caches are cold. So they rest until their earliest deadline, or until `alert`, which each `wake` calls.
 */
export class PartList {
  #parts: readonly ShardPart[] = []
  #all = new TickHooks([])
  #restless = new TickHooks([])
  #resting = new TickHooks([])
  #isAlerted = true
  /** Whether the last tick has left the resting parts out. */
  #haveRested = false
  /** All parts run again at this time. It is known only after `nextDeadlineMs`. */
  #restEndMs = 0
  #ranAllAtMs = 0
  /** The steps of the shutdown so far. */
  readonly #steps = new Set<'beginClose' | 'close'>()

  /**
   * The `resting` ones of the parts run only in some ticks. A part that joins during a shutdown goes through the steps
   * that it has missed.
   */
  set(parts: readonly ShardPart[], resting: readonly unknown[] = []): void {
    const joined = parts.filter((part) => !this.#parts.includes(part))
    this.#parts = parts
    this.#all = new TickHooks(parts)
    this.#restless = new TickHooks(parts.filter((part) => !resting.includes(part)))
    this.#resting = new TickHooks(parts.filter((part) => resting.includes(part)))
    this.alert()
    for (const step of this.#steps) for (const part of joined) part[step]?.()
  }

  /** A resting part may have work, or a new deadline. */
  alert(): void {
    this.#isAlerted = true
  }

  run(nowMs: number): void {
    this.#haveRested = !this.#isAlerted && nowMs < this.#restEndMs
    if (this.#haveRested) {
      this.#restless.run(nowMs)
      return
    }
    this.#isAlerted = false
    this.#ranAllAtMs = nowMs
    this.#restEndMs = nowMs
    this.#all.run(nowMs)
  }

  nextDeadlineMs(): number {
    if (this.#haveRested) return Math.min(this.#restless.nextDeadlineMs(), this.#restEndMs)
    const restingMs = this.#resting.nextDeadlineMs()
    if (!this.#resting.hasMore) this.#restEndMs = Math.min(restingMs, this.#ranAllAtMs + REST_MS_MAX)
    return Math.min(this.#restless.nextDeadlineMs(), restingMs)
  }

  get hasMore(): boolean {
    return this.#haveRested ? this.#isAlerted || this.#restless.hasMore : this.#all.hasMore
  }

  onMetadataApplied(except: ShardPart | null = null): void {
    this.alert()
    for (const part of this.#parts) if (part !== except) part.onMetadataApplied?.()
  }

  beginClose(): void {
    this.alert()
    this.#steps.add('beginClose')
    for (const part of this.#parts) part.beginClose?.()
  }

  async close(): Promise<void> {
    this.#steps.add('close')
    await Promise.all(this.#parts.map((part) => part.close?.()))
  }
}

function hasMore(part: ShardPart): boolean {
  return part.hasMore === true
}
