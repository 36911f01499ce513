// Create-, Renew-, Expire- and DescribeDelegationToken (keys 38-41; KIP-48, KIP-373). They run on the control thread.
//
// Only a caller that has proven who it is may use them, and not by a token: otherwise a token could prolong its own
// life.
import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ANONYMOUS } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type CreateDelegationTokenRequest,
  createDelegationTokenCodec,
} from '../../base/wire/generated/38-create-delegation-token.ts'
import { renewDelegationTokenCodec } from '../../base/wire/generated/39-renew-delegation-token.ts'
import { expireDelegationTokenCodec } from '../../base/wire/generated/40-expire-delegation-token.ts'
import { describeDelegationTokenCodec } from '../../base/wire/generated/41-describe-delegation-token.ts'
import type { DelegationTokenRecord } from '../../base/wire/generated/metadata-records.ts'
import { NO_TIMESTAMP } from '../../base/wire/record-batch.ts'
import { shown, tokenItem } from '../../cluster/security/audit-log.ts'
import { type ControlContext, defineControlApi, type ForwardingContext } from './define-api.ts'
import { silently } from './permissions.ts'

interface Principal {
  readonly principalType: string
  readonly principalName: string
}

export const createDelegationToken = defineControlApi(createDelegationTokenCodec, create, {
  // An envelope does not tell the controller how its client has logged in.
  rejectForwarding: (request, context) =>
    isDeleted(context) ? notCreated(request, context, ErrorCode.DelegationTokenRequestNotAllowed) : null,
})

async function create(request: CreateDelegationTokenRequest, context: ControlContext) {
  const { caller, authorizer, tokens } = context
  const { owner, requester } = ownershipOf(request, context)
  const renewers = request.renewers.map(join)
  const failed = (errorCode: ErrorCode) => notCreated(request, context, errorCode)
  if (!isProven(context)) return failed(ErrorCode.DelegationTokenRequestNotAllowed)
  if (owner !== requester && !authorizer.allows(caller, Operation.CreateTokens, ResourceType.User, owner)) {
    return failed(ErrorCode.DelegationTokenAuthorizationFailed)
  }
  if (request.renewers.some(({ principalType }) => principalType !== 'User') || !owner.startsWith('User:')) {
    return failed(ErrorCode.InvalidPrincipalType)
  }
  if (tokens === null) return failed(ErrorCode.DelegationTokenAuthDisabled)
  const issueTimestamp = context.wallMs()
  const lifetimeMs = Math.min(
    tokens.lifetimeMsMax,
    request.maxLifetimeMs > 0 ? request.maxLifetimeMs : Number.POSITIVE_INFINITY,
  )
  const maxTimestamp = Math.min(issueTimestamp + lifetimeMs, Number.MAX_SAFE_INTEGER)
  const expirationTimestamp = Math.min(maxTimestamp, issueTimestamp + tokens.renewalMs)
  const tokenId = context.newUuid()
  const token = { owner, requester, renewers, issueTimestamp, maxTimestamp, expirationTimestamp, tokenId }
  const errorCode = await context.submit('create-token', { token: { type: 'DelegationTokenRecord', ...token } })
  if (errorCode !== ErrorCode.None) return failed(errorCode)
  const times = {
    issueTimestampMs: issueTimestamp,
    expiryTimestampMs: expirationTimestamp,
    maxTimestampMs: maxTimestamp,
  }
  return { errorCode: ErrorCode.None, ...principalsOf(token), ...times, tokenId, hmac: tokens.secrets.hmacOf(tokenId) }
}

export const renewDelegationToken = defineControlApi(renewDelegationTokenCodec, ({ hmac, renewPeriodMs }, context) => {
  const longestMs = context.tokens?.renewalMs ?? 0
  return changeExpiry(
    renewDelegationTokenCodec.name,
    hmac,
    renewPeriodMs > 0 ? Math.min(renewPeriodMs, longestMs) : longestMs,
    context,
  )
})

export const expireDelegationToken = defineControlApi(
  expireDelegationTokenCodec,
  ({ hmac, expiryTimePeriodMs }, context) =>
    changeExpiry(expireDelegationTokenCodec.name, hmac, expiryTimePeriodMs, context),
)

export const describeDelegationToken = defineControlApi(describeDelegationTokenCodec, ({ owners }, context) => {
  const { tokens, image } = context
  if (!isProven(context)) return { errorCode: ErrorCode.DelegationTokenRequestNotAllowed, tokens: [] }
  if (tokens === null) return { errorCode: ErrorCode.DelegationTokenAuthDisabled, tokens: [] }
  const wanted = owners === null ? null : new Set(owners.map(join))
  const described = [...image.security.tokens.values()]
    .filter(
      (token) => (wanted === null || partiesOf(token).some((each) => wanted.has(each))) && mayDescribe(token, context),
    )
    .map((token) => ({
      ...principalsOf(token),
      issueTimestamp: token.issueTimestamp,
      expiryTimestamp: token.expirationTimestamp,
      maxTimestamp: token.maxTimestamp,
      tokenId: token.tokenId,
      hmac: tokens.secrets.hmacOf(token.tokenId),
      renewers: token.renewers.map(split),
    }))
  return { errorCode: ErrorCode.None, tokens: described }
})

async function changeExpiry(api: string, hmac: Uint8Array, periodMs: number, context: ControlContext) {
  const { tokens, image, caller, audit } = context
  if (!isProven(context))
    return { errorCode: ErrorCode.DelegationTokenRequestNotAllowed, expiryTimestampMs: NO_TIMESTAMP }
  if (tokens === null) return { errorCode: ErrorCode.DelegationTokenAuthDisabled, expiryTimestampMs: NO_TIMESTAMP }
  const tokenId = tokens.secrets.find(image.security.tokens.values(), hmac)
  const token = image.security.tokens.get(tokenId ?? '')
  const { principal } = caller
  const result = await context.submit('change-token-expiry', { tokenId, principal, periodMs, wallMs: context.wallMs() })
  const { errorCode, expiryTimestampMs } = result
  if (errorCode === ErrorCode.DelegationTokenOwnerMismatch)
    audit.denied(caller, { api }, `denied: ${shown(principal)} neither owns nor renews ${tokenItem(token!)}`)
  if (errorCode === ErrorCode.None)
    audit.tokensChanged(caller, [token!], { api, expiryTimestampMs, errors: [] }, `${shown(principal)} has sent ${api}`)
  return result
}

function ownershipOf(
  { ownerPrincipalType, ownerPrincipalName }: CreateDelegationTokenRequest,
  { caller }: ForwardingContext,
) {
  const requester = caller.principal
  return { owner: ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : requester, requester }
}

function notCreated(request: CreateDelegationTokenRequest, context: ForwardingContext, errorCode: ErrorCode) {
  const times = { issueTimestampMs: NO_TIMESTAMP, expiryTimestampMs: NO_TIMESTAMP, maxTimestampMs: NO_TIMESTAMP }
  return { errorCode, ...principalsOf(ownershipOf(request, context)), ...times, tokenId: '', hmac: new Uint8Array(0) }
}

function isProven(context: ControlContext): boolean {
  return context.caller.principal !== ANONYMOUS && context.caller.isByToken !== true && !isDeleted(context)
}

/** The connections of a deleted user stay open, and must not get a new way in. */
function isDeleted({ caller, image }: ForwardingContext): boolean {
  return caller.isByScram === true && !image.security.users.has(split(caller.principal).principalName)
}

function mayDescribe(token: DelegationTokenRecord, context: ControlContext): boolean {
  const { caller, authorizer } = silently(context)
  return (
    partiesOf(token).includes(caller.principal) ||
    authorizer.allows(caller, Operation.Describe, ResourceType.DelegationToken, token.tokenId) ||
    authorizer.allows(caller, Operation.DescribeTokens, ResourceType.User, token.owner)
  )
}

function partiesOf({ owner, requester, renewers }: DelegationTokenRecord): string[] {
  return [owner, requester, ...renewers]
}

function principalsOf({ owner, requester }: Pick<DelegationTokenRecord, 'owner' | 'requester'>) {
  const { principalType, principalName } = split(requester)
  return { ...split(owner), tokenRequesterPrincipalType: principalType, tokenRequesterPrincipalName: principalName }
}

function join({ principalType, principalName }: Principal): string {
  return `${principalType}:${principalName}`
}

function split(principal: string): Principal {
  const colon = principal.indexOf(':')
  return { principalType: principal.slice(0, colon), principalName: principal.slice(colon + 1) }
}
