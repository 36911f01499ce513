// An issuer of tokens behind a private authority, which asks for client certificates.
import { resolve } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { realClock } from '../../../src/base/lib/real-env.ts'
import { bearerTokenOf } from '../../../src/base/sasl/client/bearer-token.ts'
import { JwtValidator } from '../../../src/base/sasl/server/jwt-validator.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { type NodeSettings, propertiesOf } from '../../kit/settings.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'

const authority = new TestAuthority()
const issuer = await startTokenIssuer('secret', {
  ...authority.issue('issuer'),
  ca: authority.issuer.cert,
  requestCert: true,
})

afterAll(async () => {
  issuer.close()
  await authority.remove()
})

function nodeWith(jaasOptions: NodeSettings) {
  const options = Object.entries({ clientId: 'node', clientSecret: 'secret', ...jaasOptions }).map(
    ([key, value]) => `${key}=${JSON.stringify(`${value}`)}`,
  )
  const overrides = propertiesOf({
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    ...issuer.settings,
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.mechanism.inter.broker.protocol': 'OAUTHBEARER',
    'sasl.oauthbearer.token.endpoint.url': issuer.tokenUrl,
    'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config': `${LOGIN_MODULES.OAUTHBEARER} required ${options.join(' ')};`,
  })
  const { listeners, toBrokers } = loadSettings({ overrides }).settings.security
  const problems: string[] = []
  const validator = new JwtValidator(listeners.SASL_PLAINTEXT!.sasl!.mechanisms[0]!.jwt!, realClock, {
    onProblem: (line) => problems.push(line),
    onWithdrawn() {},
  })
  return { validator, problems, token: () => bearerTokenOf(toBrokers.login as Parameters<typeof bearerTokenOf>[0]) }
}

test('the stores of the JAAS text serve for tokens and for keys', async () => {
  const { validator, token } = nodeWith(authority.storeSettings('node'))
  expect(await validator.verify(await token())).toMatchObject({ subject: 'node' })
})

test.each([
  [{}, 'name its authority with ssl.truststore.location in the JAAS text'],
  [
    { 'ssl.truststore.location': '/no/such/file' },
    `ssl.truststore.location=${resolve('/no/such/file')} cannot be read`,
  ],
])('with %o both say what is wrong', async (options, words) => {
  const { validator, problems, token } = nodeWith(options)
  await expect(token()).rejects.toThrow(words)
  await validator.refresh()
  expect(problems).toEqual([expect.stringContaining(words)])
})

test('a token function that never resolves fails like an issuer that is away', async () => {
  const login = { mechanism: 'OAUTHBEARER', token: () => new Promise<string>(() => {}) } as const
  await expect(bearerTokenOf(login, 10)).rejects.toMatchObject({ name: 'TokenUnavailableError' })
})
