// Decides the life of delegation tokens (KIP-48, KIP-900). Pure: the handlers bring the time, and find a token by its
// HMAC.
//
// The caller's proof is judged here too, so that no request overtakes the change of a password or a logout.

import { EVERY_USER } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { DelegationTokenRecord, MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { NO_TIMESTAMP } from '../../../base/wire/record-batch.ts'
import { isOutdated, logoutRecords } from '../../metadata/logouts.ts'
import type { CommandOf, ResultOf } from '../commands.ts'
import type { ControllerState, Outcome } from '../state.ts'

const REMOVALS_PER_SWEEP_MAX = 10_000
/** Any user may create tokens, and every thread of every node keeps them. So one owner gets only a part of the room. */
const TOKENS_MAX = 20_000
const OWNER_TOKENS_MAX = 2000
const TOKEN_CHARACTERS_MAX = 8192
const OWNER_CHARACTERS_MAX = 512 << 10

/** A broker of Apache Kafka forwards no proof, and keeps connections that are older than any logout. */
const UNPROVEN = { logouts: 0 }

export function createToken(
  { image }: ControllerState,
  { token, proof }: CommandOf<'create-token'>,
): Outcome<ErrorCode> {
  if (isOutdated(image, token.requester, proof ?? UNPROVEN))
    return { records: [], result: ErrorCode.DelegationTokenRequestNotAllowed }
  const { tokens } = image.security
  const owned = [...tokens.values(), token].filter(({ owner }) => owner === token.owner)
  const fits =
    tokens.size < TOKENS_MAX &&
    owned.length <= OWNER_TOKENS_MAX &&
    charactersOf(token) <= TOKEN_CHARACTERS_MAX &&
    owned.reduce((sum, each) => sum + charactersOf(each), 0) <= OWNER_CHARACTERS_MAX
  return fits ? { records: [token], result: ErrorCode.None } : { records: [], result: ErrorCode.PolicyViolation }
}

/** Renews or expires a token. Only its owner and its renewers may prolong it. */
export function changeTokenExpiry(
  { image }: ControllerState,
  { tokenId, principal, proof, isAdmin, periodMs, wallMs }: CommandOf<'change-token-expiry'>,
): Outcome<ResultOf<'change-token-expiry'>> {
  const failed = (errorCode: ErrorCode) => ({ records: [], result: { errorCode, expiryTimestampMs: NO_TIMESTAMP } })
  const done = (record: MetadataRecord, expiryTimestampMs: number) => {
    return { records: [record], result: { errorCode: ErrorCode.None, expiryTimestampMs } }
  }
  if (proof && isOutdated(image, principal, proof)) return failed(ErrorCode.DelegationTokenRequestNotAllowed)
  const token = tokenId === null ? undefined : image.security.tokens.get(tokenId)
  if (token === undefined) return failed(ErrorCode.DelegationTokenNotFound)
  const mayProlong = mayRenew(token, principal)
  if (!mayProlong && !isAdmin) return failed(ErrorCode.DelegationTokenOwnerMismatch)
  if (periodMs < 0) return done(removalOf(token), wallMs)
  if (hasExpired(token, wallMs)) return failed(ErrorCode.DelegationTokenExpired)
  const expirationTimestamp = Math.min(mayProlong ? token.maxTimestamp : token.expirationTimestamp, wallMs + periodMs)
  return done({ ...token, expirationTimestamp }, expirationTimestamp)
}

export function mayRenew({ owner, renewers }: DelegationTokenRecord, principal: string): boolean {
  return owner === principal || renewers.includes(principal)
}

/** Ends the sessions of the principals, and the tokens that they own or have created for others. */
export function logOut({ image }: ControllerState, principals: ReadonlySet<string>): Outcome<DelegationTokenRecord[]> {
  const ended = [...image.security.tokens.values()].filter(({ owner, requester }) =>
    [owner, requester, EVERY_USER].some((each) => principals.has(each)),
  )
  return { records: [...logoutRecords(image, principals), ...ended.map(removalOf)], result: ended }
}

export function removeExpiredTokens(
  { image, judge }: ControllerState,
  command: CommandOf<'remove-expired-tokens'>,
  nowMs: number,
): Outcome<ResultOf<'remove-expired-tokens'>> {
  const wallMs = Math.min(command.wallMs, judge.majorityMs(nowMs) ?? command.wallMs)
  const expired = [...image.security.tokens.values()].filter((token) => hasExpired(token, wallMs))
  const removed = expired.slice(0, REMOVALS_PER_SWEEP_MAX)
  return { records: removed.map(removalOf), result: removed }
}

export function removalOf({ tokenId }: DelegationTokenRecord): MetadataRecord {
  return { type: 'RemoveDelegationTokenRecord', tokenId }
}

function charactersOf({ owner, requester, renewers }: DelegationTokenRecord): number {
  const others = requester === owner ? renewers : [requester, ...renewers]
  return others.reduce((sum, { length }) => sum + 1 + length, owner.length)
}

function hasExpired({ maxTimestamp, expirationTimestamp }: DelegationTokenRecord, wallMs: number): boolean {
  return Math.min(maxTimestamp, expirationTimestamp) < wallMs
}
