// Decides the life of delegation tokens (KIP-48, KIP-900). Pure: the handlers bring the time, and find a token by its HMAC.
import { ErrorCode } from '../../model/error-codes.ts'
import type { DelegationTokenRecord, MetadataRecord } from '../../wire/generated/metadata-records.ts'
import type { CommandOf, ResultOf } from '../commands.ts'
import type { ControllerState, Outcome } from '../state.ts'

const REMOVALS_PER_SWEEP_MAX = 10_000
const NO_TIMESTAMP = -1

export function createToken(_state: ControllerState, { token }: CommandOf<'create-token'>): Outcome<null> {
  return { records: [token], result: null }
}

/** Renews or expires a token. Only its owner and its renewers may. */
export function changeTokenExpiry(
  { image }: ControllerState,
  { tokenId, principal, periodMs, wallMs }: CommandOf<'change-token-expiry'>,
): Outcome<ResultOf<'change-token-expiry'>> {
  const failed = (errorCode: ErrorCode) => ({ records: [], result: { errorCode, expiryTimestampMs: NO_TIMESTAMP } })
  const done = (record: MetadataRecord, expiryTimestampMs: number) => {
    return { records: [record], result: { errorCode: ErrorCode.None, expiryTimestampMs } }
  }
  const token = tokenId === null ? undefined : image.security.tokens.get(tokenId)
  if (token === undefined) return failed(ErrorCode.DelegationTokenNotFound)
  if (token.owner !== principal && !token.renewers.includes(principal))
    return failed(ErrorCode.DelegationTokenOwnerMismatch)
  if (periodMs < 0) return done({ type: 'RemoveDelegationTokenRecord', tokenId: token.tokenId }, wallMs)
  if (hasExpired(token, wallMs)) return failed(ErrorCode.DelegationTokenExpired)
  const expirationTimestamp = Math.min(token.maxTimestamp, wallMs + periodMs)
  return done({ ...token, expirationTimestamp }, expirationTimestamp)
}

export function removeExpiredTokens(
  { image }: ControllerState,
  { wallMs }: CommandOf<'remove-expired-tokens'>,
): Outcome<null> {
  const expired = [...image.security.tokens.values()].filter((token) => hasExpired(token, wallMs))
  const removed = expired.slice(0, REMOVALS_PER_SWEEP_MAX)
  return { records: removed.map(({ tokenId }) => ({ type: 'RemoveDelegationTokenRecord', tokenId })), result: null }
}

function hasExpired({ maxTimestamp, expirationTimestamp }: DelegationTokenRecord, wallMs: number): boolean {
  return Math.min(maxTimestamp, expirationTimestamp) < wallMs
}
