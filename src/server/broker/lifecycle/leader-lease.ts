// The broker's side of its lease, which lets it acknowledge records before its followers have them. Pure.
// cluster/metadata/leader-leases.ts explains what the lease is for.
//
//   wanted ─► granted ─► in use ─► being returned ─► returned
//
// A grant names an offset of the metadata log, and counts only once every shard has applied that offset. By then the
// broker knows of each leadership that it lost before. So a broker that has been paused or cut off simply asks again.
//
// Invariant: `isHeld` in a claim is false only if every acknowledged record is on all in-sync replicas, and stays so.
import type { LeaseClaim, LeaseResponse } from '../../../base/wire/generated/63-broker-heartbeat.ts'

export class LeaderLease {
  #isNeeded = false
  #isRecalled = false
  #isHeld = false
  #isInUse = false
  #isInDoubt = false
  /** The offset of a grant that the shards have not applied yet. */
  #grantedOffset: number | null = null
  #appliedOffset = -1
  #sequence = 0
  /** Claims up to this one were made before the last lapse, so their responses prove nothing about it. */
  #voidSequence = 0
  /** A controller without leases has responded since the last lapse. */
  #hasHeardForeignController = false
  #grantCount = 0

  /** The shards may acknowledge records that their followers lack. */
  get isInUse(): boolean {
    return this.#isInUse
  }

  /** After a lapse, the metadata may name this broker as the leader of partitions that it has lost. */
  get isInDoubt(): boolean {
    return this.#isInDoubt
  }

  /** The next heartbeat should not wait for its interval: it asks for the lease, or for the end of a recall. */
  get isUrgent(): boolean {
    return this.#isWanted || (this.#isRecalled && this.#isNeeded)
  }

  /** Returns a ticket for `onReplicated` while the lease waits for the followers to be returned, and otherwise null. */
  get returnTicket(): number | null {
    const isReturning = this.#isHeld && !this.#isInUse && this.#grantedOffset === null && !this.#isWanted
    return isReturning ? this.#grantCount : null
  }

  get #isWanted(): boolean {
    if (this.#grantedOffset !== null) return false
    return this.#isInDoubt || (this.#isNeeded && !this.#isRecalled && !this.#isInUse)
  }

  setNeeded(isNeeded: boolean): void {
    this.#isNeeded = isNeeded
    if (!isNeeded) this.#isInUse = false
  }

  /** The process has been paused, or has lost touch with the controller. */
  onLapsed(): void {
    this.#isInDoubt = true
    this.#isInUse = false
    this.#grantedOffset = null
    this.#voidSequence = this.#sequence
    this.#hasHeardForeignController = false
  }

  claim(): LeaseClaim {
    return { sequence: ++this.#sequence, isHeld: this.#isHeld, isWanted: this.#isWanted }
  }

  /** A controller of Apache Kafka gives no `response`. */
  onResponse(claim: LeaseClaim, response: LeaseResponse | undefined): void {
    this.#isRecalled = response?.isRecalled ?? false
    if (this.#isRecalled) this.#isInUse = false
    if (!claim.isWanted || claim.sequence <= this.#voidSequence) return

    // Such a controller names no offset. The metadata has the time until a second heartbeat to catch up.
    if (response === undefined && this.#isInDoubt && !this.#hasHeardForeignController) {
      this.#hasHeardForeignController = true
      return
    }

    this.#isHeld = true
    this.#grantCount++
    this.#grantedOffset = response?.grantedOffset ?? this.#appliedOffset
    this.onApplied(this.#appliedOffset)
  }

  /** All shards have the metadata up to and including `offset`. */
  onApplied(offset: number): void {
    this.#appliedOffset = offset
    if (this.#grantedOffset === null || offset < this.#grantedOffset) return

    this.#grantedOffset = null
    this.#isInDoubt = false
    this.#isInUse = this.#isNeeded && !this.#isRecalled
  }

  /** Since the ticket was drawn, every shard has found that its in-sync followers have all acknowledged records. */
  onReplicated(ticket: number): void {
    if (ticket === this.returnTicket) this.#isHeld = false
  }
}
