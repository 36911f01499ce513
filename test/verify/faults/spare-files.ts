// The one disk error that a broker gets past: if a file that can be made anew does not open, a new file takes its name.
import type { FaultPlan } from '../../kit/disk-faults.ts'

const SPARE_FILE = /\.(index|timeindex|txnindex|txnsum|checksums|snapshot)$|\/partition\.metadata$/

export function isOpeningOfSpareFile(hit: FaultPlan['hit']): boolean {
  return hit?.call === 'create' && SPARE_FILE.test(hit.path)
}
