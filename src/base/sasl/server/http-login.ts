// Checks an HTTP Authorization header against what a SASL listener accepts. Basic carries a user's password or a
// delegation token, and Bearer a JWT.
import type { MechanismSettings } from '../../config/security/security-settings.ts'
import { type ExchangeContext, type Identity, identityOfJwt, LoginError } from './exchange.ts'
import { plainExchange } from './plain.ts'
import { checkScramPassword } from './scram.ts'

/** Rejects with a `LoginError`. */
export async function httpLogin(
  authorization: string,
  mechanisms: readonly MechanismSettings[],
  context: Omit<ExchangeContext, 'settings'>,
): Promise<Identity> {
  const [, scheme = '', token = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? []
  if (scheme.toLowerCase() === 'bearer' && mechanisms.some(({ jwt }) => jwt !== null)) {
    const verdict = await context.credentials.verifyJwt(token)
    if ('problem' in verdict) throw new LoginError(verdict.problem)
    return identityOfJwt(verdict)
  }
  const [, user, password = ''] = /^([^:]+):(.+)$/s.exec(Buffer.from(token, 'base64').toString()) ?? []
  if (scheme.toLowerCase() !== 'basic' || user === undefined)
    throw new LoginError('the header has no usable credentials')
  for (const settings of mechanisms) {
    const check = settings.name === 'PLAIN' ? checkPlainPassword : checkScramPassword
    const identity = settings.name === 'OAUTHBEARER' ? null : await check(user, password, { ...context, settings })
    if (identity !== null) return identity
  }
  throw new LoginError('the user is unknown, or the password is wrong', user)
}

async function checkPlainPassword(user: string, password: string, context: ExchangeContext): Promise<Identity | null> {
  const step = await plainExchange(Buffer.from(`\0${user}\0${password}`), context)
    .next()
    .catch(() => null)
  return step?.done ? step.value.identity : null
}
