// The hooks through which a shard drives its parts. A new part implements the hooks that it needs, and is added to
// the list in shard-parts.ts.

export interface ShardPart {
  /** Does the part's work of one tick. */
  run?(nowMs: number, wallMs: number): void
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

/** Calls the hooks of a list of parts, in order. */
export class PartList {
  #parts: readonly ShardPart[] = []
  // The hooks of every tick are looked up once. A lookup across a dozen classes in each tick would double the cost of
  // an idle one.
  #runs: readonly ((nowMs: number, wallMs: number) => void)[] = []
  #deadlines: readonly (() => number)[] = []
  #resumable: readonly ShardPart[] = []
  /** The steps of the shutdown so far. */
  readonly #steps = new Set<'beginClose' | 'close'>()

  /** A part that joins during a shutdown goes through the steps that it has missed. */
  set(parts: readonly ShardPart[]): void {
    const joined = parts.filter((part) => !this.#parts.includes(part))
    this.#parts = parts
    this.#runs = parts.flatMap((part) => part.run?.bind(part) ?? [])
    this.#deadlines = parts.flatMap((part) => part.nextDeadlineMs?.bind(part) ?? [])
    this.#resumable = parts.filter((part) => 'hasMore' in part)
    for (const step of this.#steps) for (const part of joined) part[step]?.()
  }

  run(nowMs: number, wallMs: number): void {
    const runs = this.#runs
    for (let i = 0; i < runs.length; i++) runs[i]!(nowMs, wallMs)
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

  onMetadataApplied(except: ShardPart | null = null): void {
    for (const part of this.#parts) if (part !== except) part.onMetadataApplied?.()
  }

  beginClose(): void {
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
