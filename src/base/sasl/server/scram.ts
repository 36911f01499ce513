// The server's side of SCRAM (RFC 5802), for users and for delegation tokens (KIP-48). There is no channel binding.
//
// An unknown user gets an invented salt, and fails at the same step as a wrong password.
import { timingSafeEqual } from 'node:crypto'
import { ITERATIONS_MIN, passwordIdOf, type ScramKeys, type ScramMechanism, scramMechanism } from '../../model/scram.ts'
import { digestOf, hmacOf, keysOf, printable, RANDOM_BYTES, saltPassword, unescapeName, xor } from '../scram.ts'
import {
  type Credentials,
  type ExchangeContext,
  type Identity,
  LoginError,
  requireOwnAuthorizationId,
  type ServerExchange,
  textOf,
} from './exchange.ts'

/** A login keeps its first message until the second comes. */
const MESSAGE_BYTES_MAX = 8192
const CLIENT_FIRST = /^([ny],(?:a=([^,]+))?,)(n=([^,]+),r=([!-+\--~]+)(,.*)?)$/s
const CLIENT_FINAL = /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([A-Za-z0-9+/=]+)$/s

interface Account extends ScramKeys {
  readonly identity: Identity
}

export async function* scramExchange(first: Uint8Array, context: ExchangeContext): ServerExchange {
  const { settings, credentials } = context
  const mechanism = scramMechanism(settings.name)!
  const [, header, escapedId = '', bare, escapedUser = '', clientNonce, extensions = ''] = parse(CLIENT_FIRST, first)
  const user = unescapeName(escapedUser)
  const authorizationId = unescapeName(escapedId)
  if (user === null || authorizationId === null) throw new LoginError('a name has an invalid escape')
  requireOwnAuthorizationId(authorizationId, user)
  const isByToken = extensions.toLowerCase().split(',').includes('tokenauth=true')
  const account = await (isByToken ? credentials.tokenOf(user, mechanism) : userOf(credentials, user, mechanism))
  // A known user takes as long as an unknown one.
  const decoy = await decoyOf(credentials, user, mechanism, isByToken)

  const { salt, iterations, storedKey, serverKey } = account ?? decoy
  const nonce = `${clientNonce}${printable(context.randomBytes(RANDOM_BYTES))}`
  const challenge = `r=${nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`
  const [, withoutProof, binding, finalNonce, proof] = parse(CLIENT_FINAL, yield Buffer.from(challenge))

  // librdkafka before 2.6.1 sends its own nonce twice.
  if (finalNonce !== nonce && finalNonce !== `${clientNonce}${nonce}`) throw new LoginError('the nonce is wrong', user)
  if (binding !== Buffer.from(header!).toString('base64')) throw new LoginError('the channel binding is wrong', user)
  const signed = `${bare},${challenge},${withoutProof}`
  const provenKey = digestOf(mechanism, xor(Buffer.from(proof!, 'base64'), hmacOf(mechanism, storedKey, signed)))
  const isProven = storedKey.length === provenKey.length && timingSafeEqual(provenKey, storedKey)
  if (account === undefined) {
    throw new LoginError(
      isByToken ? 'the delegation token is unknown' : `the user has no ${mechanism.name} credential`,
      user,
    )
  }
  if (!isProven) throw new LoginError('the password is wrong', user)
  const { identity } = account
  if ((identity.expiresAtMs ?? Number.POSITIVE_INFINITY) <= context.wallMs())
    throw new LoginError('the delegation token has expired', user)
  return { identity, token: Buffer.from(`v=${hmacOf(mechanism, serverKey, signed).toString('base64')}`) }
}

/** Checks a password that a user or a delegation token has sent whole. The caller checks when the identity expires. */
export async function checkScramPassword(
  user: string,
  password: string,
  { settings, credentials }: ExchangeContext,
): Promise<Identity | null> {
  const mechanism = scramMechanism(settings.name)!
  const account = (await userOf(credentials, user, mechanism)) ?? (await credentials.tokenOf(user, mechanism))
  const { salt, iterations, storedKey } = account ?? (await decoyOf(credentials, user, mechanism))
  const given = keysOf(mechanism, await saltPassword(mechanism, password, salt, iterations)).storedKey
  return given.length === storedKey.length && timingSafeEqual(given, storedKey) ? (account?.identity ?? null) : null
}

function parse(pattern: RegExp, token: Uint8Array): (string | undefined)[] {
  const fields = token.length > MESSAGE_BYTES_MAX ? null : pattern.exec(textOf(token))
  if (fields === null) throw new LoginError('the token is not the SCRAM message that is due')
  return fields
}

async function userOf(credentials: Credentials, user: string, mechanism: ScramMechanism): Promise<Account | undefined> {
  const keys = await credentials.scramKeysOf(user, mechanism)
  if (keys === undefined) return undefined
  const credential = { type: 'password', id: passwordIdOf(keys) } as const
  return { ...keys, identity: { principal: `User:${user}`, expiresAtMs: null, isByToken: false, credential } }
}

/** A name has another salt as a token's id. Otherwise the two would be equal exactly if the user is unknown. */
async function decoyOf(
  credentials: Credentials,
  name: string,
  mechanism: ScramMechanism,
  isToken = false,
): Promise<ScramKeys> {
  const { key, iterations: counts } = await credentials.decoysOf(mechanism)
  const noise = hmacOf(mechanism, Buffer.from(key), `${isToken ? 'token' : 'user'} ${name}`)
  const salt = Buffer.from(printable(noise.subarray(0, RANDOM_BYTES)))
  const iterations =
    isToken || counts.length === 0 ? ITERATIONS_MIN : counts[noise.readUInt32BE(RANDOM_BYTES) % counts.length]!
  return { salt, iterations, storedKey: noise, serverKey: noise }
}
