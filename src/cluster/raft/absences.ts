// Decides when a node that does not respond to quorum requests is worth a warning. Pure.
//
// A follower does not announce its stop, and the nodes of a cluster start one after the other. So only its length tells
// a failure from a restart. The times were chosen, not measured.

/** While the quorum has a leader, nothing waits for the absent node. */
const RESTART_MS = 30_000
/** Without a leader, the absence may be what keeps the quorum from electing one. */
const ELECTION_MS = 10_000
/** A node that has not been asked for this long may have been back meanwhile, so its absence begins anew. */
const UNASKED_MS = 10_000

interface Absence {
  readonly firstFailureMs: number
  readonly lastFailureMs: number
}

export class Absences {
  readonly #byNode = new Map<number, Absence>()

  onHeard(id: number): void {
    this.#byNode.delete(id)
  }

  /** Returns whether the node has been absent for long enough. */
  onFailure(id: number, sentMs: number, nowMs: number, isLeaderHeard: boolean): boolean {
    const known = this.#byNode.get(id)
    const goesOn = known !== undefined && sentMs - known.lastFailureMs < UNASKED_MS
    const firstFailureMs = goesOn ? known.firstFailureMs : nowMs
    this.#byNode.set(id, { firstFailureMs, lastFailureMs: nowMs })
    return nowMs - firstFailureMs >= (isLeaderHeard ? RESTART_MS : ELECTION_MS)
  }
}
