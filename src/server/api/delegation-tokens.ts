// Create-, Renew-, Expire- and DescribeDelegationToken (keys 38-41; KIP-48, KIP-373). They run on the control thread.
//
// Only a caller that has proven who it is may use them, and not by a token: otherwise a token could prolong its own
// life. That proof must still hold, because connections outlast a deleted user, a changed password and a withdrawn CA.
// A broker checks it before it forwards a request: only it knows the CAs, and the controller may be of another make.
import { Operation, ResourceType } from '../../base/model/acl.ts'
import { changeItem } from '../../base/model/audited-change.ts'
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
import { mayRenew } from '../../cluster/controller/security/delegation-tokens.ts'
import { isOutdated } from '../../cluster/metadata/logouts.ts'
import { shown, tokenItem } from '../../cluster/security/audit-log.ts'
import { type ControlContext, defineControlApi, type ForwardingContext } from './define-api.ts'
import { hasClusterWide, silently } from './permissions.ts'

interface Principal {
  readonly principalType: string
  readonly principalName: string
}

export const createDelegationToken = defineControlApi(createDelegationTokenCodec, create, {
  rejectForwarding: (request, context) =>
    isProven(context) ? null : notCreated(request, context, ErrorCode.DelegationTokenRequestNotAllowed),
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
  const errorCode = await context.submit('create-token', {
    token: { type: 'DelegationTokenRecord', ...token },
    proof: caller.proof,
  })
  if (errorCode !== ErrorCode.None) return failed(errorCode)
  const times = {
    issueTimestampMs: issueTimestamp,
    expiryTimestampMs: expirationTimestamp,
    maxTimestampMs: maxTimestamp,
  }
  return { errorCode: ErrorCode.None, ...principalsOf(token), ...times, tokenId, hmac: tokens.secrets.hmacOf(tokenId) }
}

export const renewDelegationToken = defineControlApi(
  renewDelegationTokenCodec,
  ({ hmac, renewPeriodMs }, context) => {
    const longestMs = context.tokens?.renewalMs ?? 0
    const periodMs = renewPeriodMs > 0 ? Math.min(renewPeriodMs, longestMs) : longestMs
    return changeExpiry(renewDelegationTokenCodec.name, hmac, periodMs, context)
  },
  { rejectForwarding: ({ hmac }, context) => rejectUnproven(renewDelegationTokenCodec.name, hmac, context) },
)

export const expireDelegationToken = defineControlApi(
  expireDelegationTokenCodec,
  ({ hmac, expiryTimePeriodMs }, context) =>
    changeExpiry(expireDelegationTokenCodec.name, hmac, expiryTimePeriodMs, context),
  { rejectForwarding: ({ hmac }, context) => rejectUnproven(expireDelegationTokenCodec.name, hmac, context) },
)

export const describeDelegationToken = defineControlApi(describeDelegationTokenCodec, ({ owners }, context) => {
  const { tokens, image } = context
  if (!isProven(context)) {
    const errorCode = ErrorCode.DelegationTokenRequestNotAllowed
    context.audit.changed(context.caller, {
      api: describeDelegationTokenCodec.name,
      items: [changeItem('tokens', errorCode)],
    })
    return { errorCode, tokens: [] }
  }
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
  const { tokens, caller, audit } = context
  const rejection = rejectUnproven(api, hmac, context)
  if (rejection !== null) return rejection
  if (tokens === null) return { errorCode: ErrorCode.DelegationTokenAuthDisabled, expiryTimestampMs: NO_TIMESTAMP }
  const token = tokenOf(hmac, context)
  const { principal, proof } = caller
  const isOfOthers = api === expireDelegationTokenCodec.name && token !== undefined && !mayRenew(token, principal)
  const isAdmin = isOfOthers && hasClusterWide(context, Operation.Alter)
  const command = { tokenId: token?.tokenId ?? null, principal, proof, isAdmin, periodMs, wallMs: context.wallMs() }
  const result = await context.submit('change-token-expiry', command)
  const { errorCode, expiryTimestampMs } = result
  if (errorCode === ErrorCode.DelegationTokenOwnerMismatch)
    audit.denied(caller, { api }, `denied: ${shown(principal)} neither owns nor renews ${tokenItem(token!)}`)
  if (errorCode === ErrorCode.None)
    audit.tokensChanged(caller, [token!], { api, expiryTimestampMs, errors: [] }, `${shown(principal)} has sent ${api}`)
  else auditRefusal(api, token, errorCode, context)
  return result
}

function rejectUnproven(api: string, hmac: Uint8Array, context: ForwardingContext) {
  if (isProven(context)) return null
  const errorCode = ErrorCode.DelegationTokenRequestNotAllowed
  auditRefusal(api, tokenOf(hmac, context), errorCode, context)
  return { errorCode, expiryTimestampMs: NO_TIMESTAMP }
}

function auditRefusal(
  api: string,
  token: DelegationTokenRecord | undefined,
  errorCode: ErrorCode,
  { audit, caller }: ForwardingContext,
): void {
  audit.changed(caller, { api, items: [changeItem(token === undefined ? 'a token' : tokenItem(token), errorCode)] })
}

function tokenOf(hmac: Uint8Array, { tokens, image }: ForwardingContext): DelegationTokenRecord | undefined {
  return image.security.tokens.get(tokens?.secrets.find(image.security.tokens.values(), hmac) ?? '')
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

function isProven({ caller, image }: ForwardingContext): boolean {
  const { principal, isByToken, proof } = caller
  if (principal === ANONYMOUS || isByToken === true) return false
  return proof === undefined || !isOutdated(image, principal, proof)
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
