// The hooks through which a shard drives its parts. A new part implements the hooks that it needs, and is added to
// `ShardParts.parts`.

export interface ShardPart {
  /** Does the part's work of one tick. */
  run?(nowMs: number, wallMs: number): void
  /** The latest time at which `run` must be called, or Infinity. */
  nextDeadlineMs?(): number
  /** Whether the next tick must follow at once. */
  readonly hasMore?: boolean
  /** Called after a whole batch of metadata is applied. A part that needs single changes is an `ImageListener`. */
  onMetadataApplied?(): void
  /** The first step of a shutdown, before the shard waits for its appends in flight: closes connections to other brokers. */
  beginClose?(): void
  /** The second step of a shutdown. The logs are closed once every part has resolved. */
  close?(): Promise<void> | void
}
