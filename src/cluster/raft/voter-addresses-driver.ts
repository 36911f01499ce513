// A leader's check that voters are at their addresses. Followers open the connections, so a wrong address would show
// only at the next election.
//
// Control thread. Nobody waits long for a probe: a voter's fetch is queued behind its request, and it asks again.
import type { Clock } from '../../base/lib/env.ts'
import { within } from '../../base/lib/within.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type Voter, WRONG_ADDRESS } from './machine/replicas.ts'

const WAIT_MS = 250
/** A result holds this long, and so does a refusal that its voter does not ask about again. */
const RESULT_MS = 1000
const REFUSAL_MS = 6000

interface Probe {
  readonly where: string
  running: Promise<void> | null
  endedMs: number
  /** It is null if the voter has responded, and undefined before the first result. */
  failure: string | null | undefined
}

export class VoterAddresses {
  readonly #clock: Clock
  readonly #send: (voter: Voter) => Promise<string | null>
  readonly #probes = new Map<string, Probe>()
  readonly #refusals = new Map<number, { readonly message: string; readonly atMs: number }>()

  constructor(clock: Clock, send: (voter: Voter) => Promise<string | null>) {
    this.#clock = clock
    this.#send = send
  }

  /** Resolves to null if the log may take the voter's new address. */
  async refusalOf(moved: Voter, logged: Voter): Promise<{ error: ErrorCode; message: string } | null> {
    const failure = await this.#failureOf('new', moved)
    if (failure === undefined) {
      return { error: ErrorCode.RequestTimedOut, message: `the new address of node ${moved.id} is being checked` }
    }
    if (failure === null) {
      this.#refusals.delete(moved.id)
      return null
    }
    const message = `node ${moved.id} keeps its old controller address, because it is not reached at the one that it advertises: ${failure}`
    this.#refusals.set(moved.id, { message, atMs: this.#clock.nowMs() })
    return {
      error: (await this.#failureOf('logged', logged)) === null ? WRONG_ADDRESS : ErrorCode.RequestTimedOut,
      message,
    }
  }

  async problemsOf(voters: readonly Voter[]): Promise<string[]> {
    const problemOf = async (voter: Voter) => {
      const refusal = this.#refusals.get(voter.id)
      if (refusal !== undefined && this.#clock.nowMs() - refusal.atMs < REFUSAL_MS) return [refusal.message]
      const failure = await this.#failureOf('logged', voter)
      return failure
        ? [
            `node ${voter.id} is not reached at its controller address, so it could not be asked for its vote: ${failure}`,
          ]
        : []
    }
    return (await Promise.all(voters.map(problemOf))).flat()
  }

  async #failureOf(kind: 'new' | 'logged', voter: Voter): Promise<Probe['failure']> {
    const key = `${kind} ${voter.id}`
    const where = JSON.stringify(voter.endpoints)
    if (this.#probes.get(key)?.where !== where)
      this.#probes.set(key, { where, running: null, endedMs: Number.NEGATIVE_INFINITY, failure: undefined })
    const probe = this.#probes.get(key)!
    if (this.#clock.nowMs() - probe.endedMs < RESULT_MS) return probe.failure
    probe.running ??= this.#send(voter).then(
      (failure) => void Object.assign(probe, { running: null, endedMs: this.#clock.nowMs(), failure }),
    )
    await within(WAIT_MS, probe.running, { clock: this.#clock })
    return probe.failure
  }
}
