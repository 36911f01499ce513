// Lists, adds and deletes the users of SCRAM. A password is salted here, and never reaches a broker.
import { randomBytes } from 'node:crypto'
import { LOG_OUT } from '../../base/model/controller-calls.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SCRAM_MECHANISMS, scramMechanism } from '../../base/model/scram.ts'
import { printable, RANDOM_BYTES, saltPassword } from '../../base/sasl/scram.ts'
import type { AlterUserScramCredentialsRequest } from '../../base/wire/generated/51-alter-user-scram-credentials.ts'
import { alterUserScramCredentials, describeUserScramCredentials } from '../apis.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../client.ts'
import { callController } from './private-calls.ts'

/** Returns why a new user cannot have this name, or null. */
export function flawOfUserName(name: string): string | null {
  if (name === '' || /\p{Cc}/u.test(name)) return 'a name is not empty, and has no control characters'
  return name.startsWith('User:') ? `leave User: out: the principal would be User:${name}` : null
}

export async function usersOf(client: Client) {
  return (await describe(client, null))
    .map(({ user: name, credentialInfos }) => ({
      name,
      credentials: credentialInfos
        .toSorted((a, b) => a.mechanism - b.mechanism)
        .map(({ mechanism, iterations }) => ({
          mechanism: scramMechanism(mechanism)?.name ?? `${mechanism}`,
          iterations,
        })),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** No earlier password stays valid, for any mechanism. Resolves to the names of the user's mechanisms. */
export async function setPassword(
  client: Client,
  name: string,
  password: string,
  earlier: readonly number[],
  { mechanism: only, iterations }: { readonly mechanism?: string; readonly iterations: number },
): Promise<string[]> {
  const wanted = SCRAM_MECHANISMS.filter((each) => (only ?? each.name) === each.name)
  for (const mechanism of wanted) {
    const salt = Buffer.from(printable(randomBytes(RANDOM_BYTES)))
    const saltedPassword = await saltPassword(mechanism, password, salt, iterations)
    await alter(client, { upsertions: [{ name, mechanism: mechanism.type, iterations, salt, saltedPassword }] })
  }
  await deleteCredentials(
    client,
    name,
    earlier.filter((type) => !wanted.some((each) => each.type === type)),
  )
  return wanted.map((each) => each.name)
}

/** Resolves to a warning if a node may still serve the user, or to null. */
export async function deleteUser(client: Client, name: string): Promise<string | null> {
  const mechanisms = await mechanismsOf(client, name)
  if (mechanisms.length === 0) throw new RefusedError(ErrorCode.ResourceNotFound, 'there is no such user')
  await deleteCredentials(client, name, mechanisms)
  // The deletion itself ends the user's connections, but only a logout waits for each node to confirm that.
  try {
    await callController(client, LOG_OUT, { principals: [`User:${name}`] })
  } catch (error) {
    // Any other failure is that of a user who has deleted itself.
    if (hasCode(error, ErrorCode.RequestTimedOut) || hasCode(error, ErrorCode.UnsupportedVersion))
      return `User:${name} is deleted, but may not be logged out everywhere: ${(error as Error).message}`
  }
  return null
}

async function describe(client: Client, users: { name: string }[] | null) {
  const { errorCode, errorMessage, results } = await client.request(describeUserScramCredentials, { users })
  throwIfError(errorCode, errorMessage)
  const found = results.filter((result) => result.errorCode !== ErrorCode.ResourceNotFound)
  for (const result of found) throwIfError(result.errorCode, result.errorMessage)
  return found
}

export async function mechanismsOf(client: Client, name: string): Promise<number[]> {
  return (await describe(client, [{ name }])).flatMap(({ credentialInfos }) =>
    credentialInfos.map(({ mechanism }) => mechanism),
  )
}

async function deleteCredentials(client: Client, name: string, mechanisms: readonly number[]): Promise<void> {
  for (const mechanism of mechanisms) await alter(client, { deletions: [{ name, mechanism }] })
}

/** A request may name a user only once, so each mechanism takes its own. */
async function alter(client: Client, change: Partial<AlterUserScramCredentialsRequest>): Promise<void> {
  const { results } = await client.request(alterUserScramCredentials, { deletions: [], upsertions: [], ...change })
  for (const { errorCode, errorMessage } of results) throwIfError(errorCode, errorMessage)
}
