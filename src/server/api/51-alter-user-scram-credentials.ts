// AlterUserScramCredentials (key 51), version 0 (KIP-554). Runs on the control thread. The client sends a salted
// password, and the metadata keeps only the keys that follow from it. A user's connections outlast a new password, and
// end with the user: see cluster/security/sessions.ts.

import { Operation } from '../../base/model/acl.ts'
import { scramMechanism } from '../../base/model/scram.ts'
import { keysOf } from '../../base/sasl/scram.ts'
import {
  alterUserScramCredentialsCodec,
  type ScramCredentialUpsertion,
} from '../../base/wire/generated/51-alter-user-scram-credentials.ts'
import type { CredentialChange } from '../../cluster/controller/commands.ts'
import { shown } from '../../cluster/security/audit-log.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

const NO_KEYS = { storedKey: new Uint8Array(0), serverKey: new Uint8Array(0) }

export const alterUserScramCredentials = defineControlApi(
  alterUserScramCredentialsCodec,
  async ({ deletions, upsertions }, { submit, newUuid, audit, caller }) => {
    if (upsertions.length > 0) await submit('ensure-decoy-key', { key: newUuid() })
    const removals = deletions.map((each): CredentialChange => ({ type: 'RemoveUserScramCredentialRecord', ...each }))
    const results = await submit('alter-scram-credentials', { changes: [...removals, ...upsertions.map(credentialOf)] })
    for (const { user, endedTokens } of results) {
      const message = `delegation tokens have ended with their user ${shown(user)}`
      audit.tokensChanged(caller, endedTokens, { api: alterUserScramCredentialsCodec.name }, message)
    }
    return { results: results.map(({ user, error }) => ({ user, ...errorFields(error) })) }
  },
  {
    clusterOperation: Operation.Alter,
    errorResponse: (error, { deletions, upsertions }) => {
      const users = new Set([...deletions, ...upsertions].map(({ name }) => name))
      return { results: [...users].sort().map((user) => ({ user, ...errorFields(error) })) }
    },
  },
)

/** The controller rejects a credential that gets no keys here. */
function credentialOf(upsertion: ScramCredentialUpsertion): CredentialChange {
  const { name, mechanism, iterations, salt } = upsertion
  const { storedKey, serverKey } = keysIn(upsertion)
  // The fields are copied, because a Buffer would bring its whole pool along to the other threads.
  return {
    type: 'UserScramCredentialRecord',
    name,
    mechanism,
    salt: Uint8Array.from(salt),
    storedKey: Uint8Array.from(storedKey),
    serverKey: Uint8Array.from(serverKey),
    iterations,
  }
}

function keysIn({ mechanism, saltedPassword, keys }: ScramCredentialUpsertion) {
  const known = scramMechanism(mechanism)
  if (known === undefined) return NO_KEYS
  const derived = keysOf(known, saltedPassword)
  if (saltedPassword.length > 0) return derived
  const { length } = derived.storedKey
  return keys?.length === 2 * length
    ? { storedKey: keys.subarray(0, length), serverKey: keys.subarray(length) }
    : NO_KEYS
}
