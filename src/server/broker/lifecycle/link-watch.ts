// Follows the links from this broker to a set of nodes, and logs those that break and those that recover.
//
// Owner: the control thread. A link is probed when its node is new, when it is suspected, and from any failure on
// until it counts as working. Otherwise it is probed only so often that no result is trusted for ever.
//
// A link is broken if one outage lasts, or if it flaps. One success ends an outage, but it does not end the flapping.
import type { Clock } from '../../../base/lib/env.ts'
import type { FailingLink } from '../../../base/model/health/links.ts'
import type { Log } from '../../../base/observe/log.ts'

/**
 * A link that a follower uses fails within seconds, by its keepalives. This interval only bounds the age of what is
 * known of the others, and was chosen to keep an idle cluster cheap.
 */
const PROBE_INTERVAL_MS = 60_000
/** This bounds the probes of a follower that is merely late. */
const SUSPECTED_INTERVAL_MS = 5000
/** Between healthy nodes, a probe takes less than this. */
export const LATE_MS = 500
/** A link flaps from this many outages within that time on. A restart of either end causes one, and is forgotten. */
const FLAPPING_OUTAGES = 3
const FLAPPING_WINDOW_MS = 120_000
/**
 * A link that has flapped works again when it has had no failure for this long. All three were chosen, not measured.
 */
const CALM_MS = 30_000
const PROBE = -1

export interface LinkTarget {
  readonly id: number
  /** What is known of a node is forgotten when its epoch or its address changes. */
  readonly epoch: number
  readonly address: string
}

export interface LinkWatchOptions {
  readonly clock: Clock
  readonly log: Log
  readonly nodeId: number
  readonly role: FailingLink['role']
  /** A link is broken when its failures span this long. */
  readonly brokenMs: () => number
  readonly targets: () => readonly LinkTarget[]
  /** Resolves to why the node is not reached, or to null. */
  readonly probe: (id: number) => Promise<string | null>
  /** A link has broken or recovered. */
  readonly onChange: () => void
}

interface Failure {
  readonly sinceMs: number
  lastMs: number
  /**
   * These are the indexes of the shards whose fetches fail, and PROBE until a probe has succeeded. There is none
   * between two outages of a link that flaps.
   */
  readonly witnesses: Set<number>
  error: string
  isBroken: boolean
  isFlapping: boolean
}

interface Link extends LinkTarget {
  isReached: boolean
  isBeingProbed: boolean
  probedMs: number
  failure: Failure | null
  /** The times at which the last few outages began. */
  outagesMs: readonly number[]
}

export class LinkWatch {
  readonly #options: LinkWatchOptions
  readonly #links = new Map<number, Link>()

  constructor(options: LinkWatchOptions) {
    this.#options = options
  }

  /** These nodes have responded, and their links are not broken. */
  get reachedIds(): number[] {
    return this.#idsOf(({ isReached, failure }) => isReached && !failure?.isBroken)
  }

  get unreachedIds(): number[] {
    return this.#idsOf(({ failure }) => failure?.isBroken === true)
  }

  get doubtedIds(): number[] {
    const lateMs = this.#options.clock.nowMs() - LATE_MS
    return this.#idsOf((link) =>
      link.failure ? !link.failure.isBroken : link.isBeingProbed && link.probedMs <= lateMs,
    )
  }

  get failing(): FailingLink[] {
    const { clock, role } = this.#options
    return [...this.#links.values()].flatMap(({ id: to, address, failure }) => {
      if (!failure?.isBroken) return []
      const error = failure.isFlapping ? `it fails again and again, last with: ${failure.error}` : failure.error
      return { to, role, address, error, failingMs: Math.round(clock.nowMs() - failure.sinceMs) }
    })
  }

  /**
   * Takes the current targets, and probes those that are due or whose last probe is older than `ageMsMax`. Resolves
   * when these probes have ended, and never rejects.
   */
  run(ageMsMax = PROBE_INTERVAL_MS): Promise<unknown> {
    const { clock, targets } = this.#options
    const probes: Promise<void>[] = []
    const known = new Map(this.#links)
    this.#links.clear()
    for (const target of targets()) {
      const last = known.get(target.id)
      const isSame = last?.epoch === target.epoch && last.address === target.address
      const link = isSame ? last : newLink(target)
      this.#links.set(target.id, link)
      const isWatched = link.failure?.isFlapping || link.failure?.witnesses.has(PROBE)
      const isDue = isWatched || clock.nowMs() - link.probedMs >= ageMsMax
      if (isDue && !link.isBeingProbed) probes.push(this.#probe(link))
    }
    return Promise.all(probes)
  }

  /** Something hints at a fault of the link, so it is probed unless that has just been done. */
  suspect(id: number): void {
    const link = this.#links.get(id)
    if (link === undefined || link.isBeingProbed) return
    if (this.#options.clock.nowMs() - link.probedMs >= SUSPECTED_INTERVAL_MS) void this.#probe(link)
  }

  /** A shard's fetch has failed, or with null its failures have ended. */
  onFetchFailure(shardIndex: number, id: number, error: string | null): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    // The shard may stop fetching because a leadership has moved, so only a probe shows that the link works.
    if (error === null) this.#acquit(link, shardIndex)
    else this.#accuse(link, [shardIndex, PROBE], error)
  }

  async #probe(link: Link): Promise<void> {
    const { clock, probe } = this.#options
    link.isBeingProbed = true
    link.probedMs = clock.nowMs()
    const error = await probe(link.id).catch((cause: Error) => cause.message)
    link.isBeingProbed = false
    if (this.#links.get(link.id) !== link) return

    link.isReached ||= error === null
    if (error === null) this.#acquit(link, PROBE)
    else this.#accuse(link, [PROBE], error)
  }

  #accuse(link: Link, witnesses: readonly number[], error: string): void {
    const { clock, log, nodeId, role, targets, brokenMs, onChange } = this.#options
    const nowMs = clock.nowMs()
    link.failure ??= { sinceMs: nowMs, lastMs: nowMs, witnesses: new Set(), error, isBroken: false, isFlapping: false }
    const { failure, id, epoch, address } = link
    if (failure.witnesses.size === 0) {
      const recent = [...link.outagesMs, nowMs].filter((ms) => nowMs - ms <= FLAPPING_WINDOW_MS)
      link.outagesMs = recent.slice(-FLAPPING_OUTAGES)
      failure.isFlapping ||= recent.length >= FLAPPING_OUTAGES
    }
    failure.lastMs = nowMs
    failure.error = error
    for (const witness of witnesses) failure.witnesses.add(witness)
    if (failure.isBroken || (!failure.isFlapping && nowMs - failure.sinceMs < brokenMs())) return
    // The node may have been fenced since the last run.
    if (!targets().some((each) => each.id === id && each.epoch === epoch)) return

    failure.isBroken = true
    const { isFlapping } = failure
    const fields = { from: nodeId, to: id, address, error, ...(isFlapping && { isFlapping }) }
    log.warn(fields, `a link is broken: node ${nodeId} cannot reach ${role} ${id}`)
    onChange()
  }

  #acquit(link: Link, witness: number): void {
    const { clock, log, nodeId, role, onChange } = this.#options
    const { failure, id, address } = link
    failure?.witnesses.delete(witness)
    if (failure === null || failure.witnesses.size > 0) return
    if (failure.isFlapping && clock.nowMs() - failure.lastMs < CALM_MS) return

    link.failure = null
    if (!failure.isBroken) return
    log.info({ from: nodeId, to: id, address }, `a link works again: node ${nodeId} reaches ${role} ${id}`)
    onChange()
  }

  #idsOf(isChosen: (link: Link) => boolean): number[] {
    return [...this.#links.values()].filter(isChosen).map(({ id }) => id)
  }
}

function newLink(target: LinkTarget): Link {
  return {
    ...target,
    isReached: false,
    isBeingProbed: false,
    probedMs: Number.NEGATIVE_INFINITY,
    failure: null,
    outagesMs: [],
  }
}
