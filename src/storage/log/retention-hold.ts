// Keeps records of a log for groups that have not read them yet. Pure.
//
// A group that names the topic in its `millrace.retention.hold.topics` keeps every record from its offset on, without a
// limit. The rest of this comment is about the groups that the topic names in `millrace.retention.hold.groups`.
//
// From the slowest group's committed offset on, two kinds of data are held: segments that retention would delete, and
// tombstones and transaction markers that compaction would drop. Older values of a key are not held: compaction
// promises only the latest.
//
// Each kind is limited separately, in bytes and in the time since it was due for removal. Beyond a limit, records are
// removed unread: the oldest segments first, but the newest tombstones first, because a compaction pass reaches the
// oldest first.
import type { HoldLimits, HoldSettings } from '../../base/config/topic-configs.ts'
import type { Retained } from './tier-state.ts'

interface HeldLog {
  readonly config: { readonly retentionHold: HoldSettings }
  readonly retained: readonly Retained[]
  readonly logStartOffset: number
  readonly endOffset: number
}

/** The limits for one compaction pass. Plain data, which is posted to the cleaner's thread. */
export interface TombstoneLimits {
  /** Everything before this offset was read. */
  readonly readOffset: number
  /** Everything before this offset was held for too long. */
  readonly overdueOffset: number
  readonly bytes: number
}

/** The tombstones and markers that were due for removal in a pass: those it held, and those it removed. */
export interface TombstoneReport {
  readonly heldBytes: number
  /** The offset of the first one that is held; Infinity if none is. */
  readonly heldStartOffset: number
  /** The offset after the last one that is held. */
  readonly heldEndOffset: number
  /** The bytes of those that were removed unread. */
  readonly unreadBytes: number
}

export const NOTHING_HELD: TombstoneLimits = { readOffset: Number.POSITIVE_INFINITY, overdueOffset: 0, bytes: 0 }

/** A warning is logged when this share of a limit is used. It repeats only after use has fallen below CALM_SHARE. */
const ALARM_SHARE = 0.8
const CALM_SHARE = 0.5
/** The number of points in time that are tracked within `HoldLimits.ms`. */
const MOMENTS_MAX = 64

/** A hold as plain data. All threads read the same monotonic clock, so its times are valid on another shard. */
export type HoldCopy = ReturnType<RetentionHold['copy']>

export class RetentionHold {
  readonly #log: HeldLog
  readonly #segments = new Held()
  readonly #tombstones = new Held()
  #limitedOffset = 0
  /** The offsets of the groups without a limit, as far as their coordinators have told. */
  #unlimitedOffsets: ReadonlyMap<string, number> = new Map()
  /** Retention would have deleted this much, but for the groups without a limit. */
  unlimitedBytes = 0
  #isAlarmed = false

  constructor(log: HeldLog) {
    this.#log = log
  }

  copy() {
    return {
      segments: { ...this.#segments },
      tombstones: { ...this.#tombstones },
      limitedOffset: this.#limitedOffset,
      unlimitedOffsets: this.#unlimitedOffsets,
      unlimitedBytes: this.unlimitedBytes,
      isAlarmed: this.#isAlarmed,
    }
  }

  /** Goes on where the hold on another shard has ended. */
  resume(copy: HoldCopy): void {
    Object.assign(this.#segments, copy.segments)
    Object.assign(this.#tombstones, copy.tombstones)
    this.#limitedOffset = copy.limitedOffset
    this.#unlimitedOffsets = copy.unlimitedOffsets
    this.unlimitedBytes = copy.unlimitedBytes
    this.#isAlarmed = copy.isAlarmed
  }

  /** The committed offset of the slowest group; 0 while it has none, or it is unknown. */
  get readOffset(): number {
    return Math.min(this.#limitedReadOffset, this.keptOffset)
  }

  /** No record from this offset on is deleted or compacted away. It is Infinity if only limited groups hold the log. */
  get keptOffset(): number {
    let offset = Number.POSITIVE_INFINITY
    for (const group of this.#log.config.retentionHold.unlimitedGroups) offset = Math.min(offset, this.#offsetOf(group))
    return offset
  }

  /** The group without a limit that holds the most. */
  get slowestGroup(): string | undefined {
    const { keptOffset } = this
    return this.#log.config.retentionHold.unlimitedGroups.find((group) => this.#offsetOf(group) === keptOffset)
  }

  get #limitedReadOffset(): number {
    return this.#log.config.retentionHold.groups.length > 0 ? this.#limitedOffset : Number.POSITIVE_INFINITY
  }

  #offsetOf(unlimitedGroup: string): number {
    return this.#unlimitedOffsets.get(unlimitedGroup) ?? 0
  }

  onCommitted(limitedOffset: number): void {
    this.#limitedOffset = limitedOffset
    this.#tombstones.release(limitedOffset)
  }

  /** A group that is missing holds all. */
  onUnlimitedOffsets(offsets: ReadonlyMap<string, number>): void {
    this.#unlimitedOffsets = offsets
  }

  get bytes(): number {
    return this.#segments.bytes + this.#tombstones.bytes + this.unlimitedBytes
  }

  /** The used share of the nearest limit. Above 1, records are removed unread. */
  usedShare(nowMs: number): number {
    const { retentionHold } = this.#log.config
    return Math.max(this.#segments.usedShare(retentionHold, nowMs), this.#tombstones.usedShare(retentionHold, nowMs))
  }

  /** Returns true once when a limit is nearly reached, and again only after use has fallen. */
  isAlarming(nowMs: number): boolean {
    const share = this.usedShare(nowMs)
    const wasAlarmed = this.#isAlarmed
    this.#isAlarmed = share >= (wasAlarmed ? CALM_SHARE : ALARM_SHARE)
    return this.#isAlarmed && !wasAlarmed
  }

  /** Retention would delete the `due` oldest segments. Returns how many may be deleted, and their unread bytes. */
  release(due: number, nowMs: number): { count: number; unreadBytes: number } {
    const { retained: segments, logStartOffset, endOffset, config } = this.#log
    const limits = config.retentionHold
    const endOf = (index: number): number => segments[index + 1]?.baseOffset ?? endOffset
    const keptOffset = Math.max(this.keptOffset, logStartOffset)
    let expired = due
    this.unlimitedBytes = 0
    while (expired > 0 && endOf(expired - 1) > keptOffset) this.unlimitedBytes += segments[--expired]!.appendedBytes

    let count = 0
    while (count < expired && endOf(count) <= Math.max(this.#limitedReadOffset, logStartOffset)) count++
    let heldBytes = 0
    for (let i = count; i < expired; i++) heldBytes += segments[i]!.appendedBytes
    if (count < expired) this.#segments.hold(endOf(expired - 1), limits, nowMs)
    const overdueOffset = this.#segments.overdueOffset(limits, nowMs)
    let unreadBytes = 0
    for (; count < expired && (heldBytes > limits.bytes || endOf(count) <= overdueOffset); count++) {
      heldBytes -= segments[count]!.appendedBytes
      unreadBytes += segments[count]!.appendedBytes
    }
    this.#segments.bytes = heldBytes
    this.#segments.release(count < expired ? segments[count]!.baseOffset : Number.POSITIVE_INFINITY)
    return { count, unreadBytes }
  }

  tombstoneLimits(nowMs: number): TombstoneLimits {
    const { retentionHold } = this.#log.config
    const overdueOffset = this.#tombstones.overdueOffset(retentionHold, nowMs)
    return { readOffset: this.#limitedReadOffset, overdueOffset, bytes: retentionHold.bytes }
  }

  onCleaned({ heldBytes, heldStartOffset, heldEndOffset }: TombstoneReport, nowMs: number): void {
    this.#tombstones.release(heldStartOffset)
    if (heldBytes > 0) this.#tombstones.hold(heldEndOffset, this.#log.config.retentionHold, nowMs)
    this.#tombstones.bytes = heldBytes
  }
}

/** The hold during one compaction pass, which presents tombstones and markers in log order. */
export class TombstoneHold implements TombstoneReport {
  readonly #limits: TombstoneLimits
  heldBytes = 0
  heldStartOffset = Number.POSITIVE_INFINITY
  heldEndOffset = 0
  unreadBytes = 0

  constructor(limits: TombstoneLimits) {
    this.#limits = limits
  }

  /** Returns whether a tombstone or marker that is due for removal is kept all the same. */
  keeps(offset: number, recordBytes: number): boolean {
    const { readOffset, overdueOffset, bytes } = this.#limits
    if (offset < readOffset) return false
    if (offset < overdueOffset || this.heldBytes + recordBytes > bytes) {
      this.unreadBytes += recordBytes
      return false
    }
    this.heldBytes += recordBytes
    this.heldStartOffset = Math.min(this.heldStartOffset, offset)
    this.heldEndOffset = offset + 1
    return true
  }
}

/** The held segments, or the held tombstones. */
class Held {
  bytes = 0
  /** Each moment holds the offsets from the moment before up to `endOffset`, since `sinceMs`. Both grow. */
  readonly moments: { endOffset: number; readonly sinceMs: number }[] = []

  /** Holds everything before `endOffset` from now on, unless it is held already. */
  hold(endOffset: number, { ms }: HoldLimits, nowMs: number): void {
    const { moments } = this
    while (moments.length > 1 && moments.at(-2)!.endOffset >= endOffset) moments.pop()
    const last = moments.at(-1)
    const isKnown = last !== undefined && (last.endOffset >= endOffset || nowMs - last.sinceMs < ms / MOMENTS_MAX)
    if (isKnown) last.endOffset = endOffset
    else moments.push({ endOffset, sinceMs: nowMs })
  }

  /** Releases everything before `offset`. */
  release(offset: number): void {
    while (this.moments.length > 0 && this.moments[0]!.endOffset <= offset) this.moments.shift()
    if (this.moments.length === 0) this.bytes = 0
  }

  /** Everything before the returned offset was held for too long. */
  overdueOffset({ ms }: HoldLimits, nowMs: number): number {
    return this.moments.findLast(({ sinceMs }) => nowMs - sinceMs >= ms)?.endOffset ?? 0
  }

  usedShare(limits: HoldLimits, nowMs: number): number {
    const oldest = this.moments[0]
    if (oldest === undefined) return 0
    return Math.max(this.bytes / limits.bytes, (nowMs - oldest.sinceMs) / limits.ms)
  }
}
