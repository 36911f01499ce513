// Fences requests of a broker that a later incarnation has replaced (KIP-380). Pure.
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ApiError } from './commands.ts'
import type { ControllerState } from './state.ts'

/** Returns null if the broker is registered with this epoch. */
export function validateBrokerEpoch(
  { image }: ControllerState,
  brokerId: number,
  brokerEpoch: number,
): ApiError | null {
  const epoch = image.brokers.get(brokerId)?.epoch
  if (epoch === brokerEpoch) return null
  const message =
    epoch === undefined
      ? `No broker registration found for broker id ${brokerId}`
      : `Expected broker epoch ${epoch}, but got broker epoch ${brokerEpoch}`
  return { code: ErrorCode.StaleBrokerEpoch, message }
}
