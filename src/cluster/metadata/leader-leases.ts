// Reads and writes the brokers' leases in the metadata. Pure.
//
// A broker acknowledges records that its in-sync followers still lack, as acks=1 asks, only while it holds its lease.
// So a leadership can be taken from a broker without a lease at any moment, even from a frozen one, and nothing that it
// has acknowledged is lost. server/broker/lifecycle/leader-lease.ts has the broker's side.
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import type { MetadataImage } from './image.ts'
import { INTEGER, separated, TypedState } from './typed-state.ts'

/** The value is the broker's epoch and the sequence of its claim, so a lease ends with the process that held it. */
const LEASE = new TypedState({
  name: 'millrace.balance.lease.<brokerId>',
  key: { brokerId: INTEGER },
  value: separated(':', INTEGER),
})

/** Returns the sequence of the claim for which the lease was granted, or null if the broker holds none. */
export function leaseSequenceOf(image: MetadataImage, brokerId: number): number | null {
  const value = LEASE.get(image, { brokerId })
  if (value === null) return null

  const [brokerEpoch, sequence = 0] = value
  return image.brokers.get(brokerId)?.epoch === brokerEpoch ? sequence : null
}

export function holdsLease(image: MetadataImage, brokerId: number): boolean {
  return leaseSequenceOf(image, brokerId) !== null
}

export function leaseGrant(brokerId: number, brokerEpoch: number, sequence: number): MetadataRecord {
  return LEASE.record({ brokerId }, [brokerEpoch, sequence])
}

/** Returns no record if nothing is stored for the broker. */
export function leaseEnd(image: MetadataImage, brokerId: number): MetadataRecord[] {
  return LEASE.changes(image, { brokerId }, null)
}
