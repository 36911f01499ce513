// Decides AlterUserScramCredentials (KIP-554). Pure: the handler has derived the keys.
import { ErrorCode } from '../../model/error-codes.ts'
import { ITERATIONS_MAX, ITERATIONS_MIN, scramMechanism } from '../../model/scram.ts'
import type { ApiError, CommandOf, CredentialChange, ResultOf } from '../commands.ts'
import type { ControllerState, Outcome } from '../state.ts'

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
  return {
    records: changes.filter(({ name }) => errors.get(name) === null),
    result: Array.from(errors, ([user, error]) => ({ user, error })),
  }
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
