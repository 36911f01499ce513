// Validates a member's acknowledgements of one partition. Pure.
import { AcknowledgeType, DELAY_MS_MAX } from '../../base/model/acknowledge-type.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { AcknowledgementBatch } from './contract.ts'
import type { Records } from './records.ts'
import { State } from './window.ts'

/** Every offset from the start on must be acquired by this holder. */
export function errorOfAcknowledgements(
  { window, knownEnd }: Records,
  holder: number | undefined,
  batches: readonly AcknowledgementBatch[],
): number {
  if (!areWellFormed(batches)) return ErrorCode.InvalidRequest
  for (const { firstOffset, lastOffset } of batches) {
    // After a load nothing is acquired, though the member may have had these records from another leader.
    if (lastOffset >= knownEnd)
      return window.start === knownEnd ? ErrorCode.InvalidRecordState : ErrorCode.InvalidRequest
    for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
      const slot = window.slotFrom(offset)
      const isAcquired = window.isOpen(slot, offset) && window.states[slot] === State.Acquired
      if (!isAcquired || window.holders[slot] !== holder) return ErrorCode.InvalidRecordState
    }
  }
  return ErrorCode.None
}

function areWellFormed(batches: readonly AcknowledgementBatch[]): boolean {
  let before = -1
  for (const { firstOffset, lastOffset, acknowledgeTypes: types, delayMs = 0 } of batches) {
    if (delayMs < 0 || delayMs > DELAY_MS_MAX) return false
    const hasTypes = types.length === 1 || types.length === lastOffset - firstOffset + 1
    const areKnown = types.every((type) => type >= AcknowledgeType.Gap && type <= AcknowledgeType.Renew)
    if (firstOffset <= before || lastOffset < firstOffset || !hasTypes || !areKnown) return false
    before = lastOffset
  }
  return true
}
