// Refuses a broker that has been replaced by a later incarnation. Pure.
import { ErrorCode } from '../model/error-codes.ts'
import type { ApiError } from './commands.ts'
import type { ControllerState } from './state.ts'

/** Null if the broker is registered with this epoch. */
export function brokerEpochRefusal({ image }: ControllerState, brokerId: number, brokerEpoch: number): ApiError | null {
  const epoch = image.brokers.get(brokerId)?.epoch
  if (epoch === brokerEpoch) return null
  const message =
    epoch === undefined
      ? `No broker registration found for broker id ${brokerId}`
      : `Expected broker epoch ${epoch}, but got broker epoch ${brokerEpoch}`
  return { error: ErrorCode.StaleBrokerEpoch, message }
}
