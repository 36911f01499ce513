// Decides AlterUserScramCredentials (KIP-554). Pure: the handler has derived the keys.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { ITERATIONS_MAX, ITERATIONS_MIN, scramMechanism } from '../../../base/model/scram.ts'
import type { DelegationTokenRecord } from '../../../base/wire/generated/metadata-records.ts'
import { decoyKeyOf, decoyKeyRecord } from '../../metadata/decoy-key.ts'
import type { ApiError, CommandOf, CredentialChange, ResultOf } from '../commands.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'
import { removalOf } from './delegation-tokens.ts'

/** A request may change one credential of each user. */
export function alterScramCredentials(
  state: ControllerState,
  { changes }: CommandOf<'alter-scram-credentials'>,
): Outcome<ResultOf<'alter-scram-credentials'>> {
  const errors = new Map<string, ApiError | null>()
  const twice = {
    code: ErrorCode.DuplicateResource,
    message: 'A user credential cannot be altered twice in the same request',
  }
  for (const change of changes) {
    const earlier = errors.get(change.name)
    errors.set(change.name, earlier === undefined ? validate(state, change) : (earlier ?? twice))
  }
  const room = new Room(state)
  for (const change of changes) if (errors.get(change.name) === null) errors.set(change.name, room.take([change]))
  const valid = changes.filter(({ name }) => errors.get(name) === null)
  const ended = tokensOfDeleted(state, valid)
  return {
    records: [...valid, ...[...ended.values()].flat().map(removalOf)],
    result: Array.from(errors, ([user, error]) => ({ user, error, endedTokens: ended.get(`User:${user}`) ?? [] })),
  }
}

export function ensureDecoyKey({ image }: ControllerState, { key }: CommandOf<'ensure-decoy-key'>): Outcome<null> {
  return { records: decoyKeyOf(image) === undefined ? [decoyKeyRecord(key)] : [], result: null }
}

/**
 * A user's last credential takes along the tokens that the user owns or has created for others. They are returned by
 * principal.
 */
function tokensOfDeleted({ image }: ControllerState, changes: readonly CredentialChange[]) {
  const { users, tokens } = image.security
  const deleted = changes.filter(
    ({ type, name }) => type === 'RemoveUserScramCredentialRecord' && users.get(name)!.size === 1,
  )
  const ended = new Map<string, DelegationTokenRecord[]>(deleted.map(({ name }) => [`User:${name}`, []]))
  for (const token of tokens.values()) (ended.get(token.owner) ?? ended.get(token.requester))?.push(token)
  return ended
}

function validate({ image }: ControllerState, change: CredentialChange): ApiError | null {
  const unacceptable = (message: string) => ({ code: ErrorCode.UnacceptableCredential, message })
  if (change.name === '') return unacceptable('Username must not be empty')
  if (scramMechanism(change.mechanism) === undefined) {
    return { code: ErrorCode.UnsupportedSaslMechanism, message: 'Unknown SCRAM mechanism' }
  }
  if (change.type === 'RemoveUserScramCredentialRecord') {
    if (image.security.users.get(change.name)?.has(change.mechanism)) return null
    return { code: ErrorCode.ResourceNotFound, message: 'Attempt to delete a user credential that does not exist' }
  }
  if (change.iterations < ITERATIONS_MIN) return unacceptable('Too few iterations')
  if (change.iterations > ITERATIONS_MAX) return unacceptable('Too many iterations')
  return change.storedKey.length === 0 ? unacceptable('The salted password must not be empty') : null
}
