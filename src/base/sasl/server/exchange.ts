// Defines what the server's side of every SASL mechanism has in common.
import type { MechanismSettings } from '../../config/security/security-settings.ts'
import type { Credential } from '../../model/caller.ts'
import type { ScramKeys, ScramMechanism } from '../../model/scram.ts'

export interface Identity {
  readonly principal: string
  /** The wall clock time at which the credential expires, or null if it never does. */
  readonly expiresAtMs: number | null
  /** A delegation token has authenticated the principal. */
  readonly isByToken: boolean
  readonly credential?: Credential
}

/**
 * It yields a challenge and gets the client's next token, until it returns the identity with its last token or throws a
 * `LoginError`.
 */
export type ServerExchange = AsyncGenerator<Uint8Array, { identity: Identity; token: Uint8Array }, Uint8Array>

interface ValidJwt {
  readonly subject: string
  readonly expiresAtMs: number
  /** It stands for the key that has signed the token. */
  readonly keyId: string
}

export type JwtVerdict = ValidJwt | { readonly problem: string }

export function identityOfJwt({ subject, expiresAtMs, keyId }: ValidJwt): Identity {
  return { principal: `User:${subject}`, expiresAtMs, isByToken: false, credential: { type: 'signing-key', id: keyId } }
}

/** The secrets that a listener checks logins against. No method rejects. */
export interface Credentials {
  scramKeysOf(user: string, mechanism: ScramMechanism): Promise<ScramKeys | undefined>
  tokenOf(tokenId: string, mechanism: ScramMechanism): Promise<(ScramKeys & { identity: Identity }) | undefined>
  verifyJwt(token: string): Promise<JwtVerdict>
  /** An unknown user gets a salt from this secret key, and one of the iteration counts that real users have. */
  decoysOf(mechanism: ScramMechanism): Promise<{ readonly key: string; readonly iterations: readonly number[] }>
}

export interface ExchangeContext {
  readonly settings: MechanismSettings
  readonly credentials: Credentials
  wallMs(): number
  randomBytes(count: number): Uint8Array
}

/** The message is for the log. The client is told only `forClient`, which never says whether its user exists. */
export class LoginError extends Error {
  override name = 'LoginError'
  /** The name that the client has claimed, if it got that far. */
  readonly user: string | null
  readonly forClient: string | null

  constructor(message: string, user: string | null = null, forClient: string | null = null) {
    super(message)
    this.user = user
    this.forClient = forClient
  }
}

export const NO_TOKEN = new Uint8Array(0)

export function textOf(token: Uint8Array): string {
  return Buffer.from(token.buffer, token.byteOffset, token.length).toString()
}

/** Nobody may act for another user. */
export function requireOwnAuthorizationId(authorizationId: string, user: string): void {
  if (authorizationId === '' || authorizationId === user) return
  const why = 'the authorization id is not the user name'
  throw new LoginError(why, user, `Authentication failed: ${why}`)
}
