// Decides the claim of the lease that a broker's heartbeat carries: see cluster/metadata/leader-leases.ts. Pure.
//
// Invariant: the metadata has a lease whenever its broker may have acknowledged a record that an in-sync follower
// lacks.

import type { LeaseClaim, LeaseResponse } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { leaseEnd, leaseGrant, leaseSequenceOf } from '../../metadata/leader-leases.ts'
import type { ControllerState } from '../state.ts'

export interface LeaseDecision {
  readonly records: readonly MetadataRecord[]
  readonly response: LeaseResponse
}

/** The records must be the first of the heartbeat, because the response names their offset. */
export function decideLease(state: ControllerState, brokerId: number, claim: LeaseClaim): LeaseDecision {
  return {
    records: recordsFor(state, brokerId, claim),
    response: {
      grantedOffset: claim.isWanted ? state.nextOffset : -1,
      isRecalled: state.hints.recalled.includes(brokerId),
      durationMs: state.settings.cluster?.sessionTimeoutMs ?? 0,
    },
  }
}

function recordsFor({ image }: ControllerState, brokerId: number, claim: LeaseClaim): MetadataRecord[] {
  const granted = leaseSequenceOf(image, brokerId)
  const sequence = Math.max(claim.sequence, granted ?? 0)

  // A grant is written even if the broker has the lease, because only a commit proves that this controller is still the
  // active one. A broker may also hold a lease that it took under a controller that keeps none.
  if (claim.isWanted || (claim.isHeld && granted === null))
    return [leaseGrant(brokerId, image.brokers.get(brokerId)!.epoch, sequence)]

  // A heartbeat that has timed out may arrive after a later one.
  const isOvertaken = claim.sequence < sequence
  return claim.isHeld || isOvertaken ? [] : leaseEnd(image, brokerId)
}
