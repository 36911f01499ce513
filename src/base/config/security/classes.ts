// Lists the Java classes that settings may name, because millrace does what they do. Any other is a plugin that it
// cannot run.
import type { Scope } from './scope.ts'

export const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'

const inSecurity = (...names: string[]) => names.map((name) => `org.apache.kafka.common.security.${name}`)

export const LOGIN_MODULES = {
  PLAIN: 'org.apache.kafka.common.security.plain.PlainLoginModule',
  'SCRAM-SHA-256': 'org.apache.kafka.common.security.scram.ScramLoginModule',
  'SCRAM-SHA-512': 'org.apache.kafka.common.security.scram.ScramLoginModule',
  OAUTHBEARER: 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule',
} as const

const KNOWN_CLASSES = {
  'authorizer.class.name': [STANDARD_AUTHORIZER],
  'principal.builder.class': inSecurity('authenticator.DefaultKafkaPrincipalBuilder'),
  'client.quota.callback.class': [] as string[],
  'ssl.engine.factory.class': inSecurity('ssl.DefaultSslEngineFactory'),
  'sasl.server.callback.handler.class': inSecurity(
    'oauthbearer.OAuthBearerValidatorCallbackHandler',
    'oauthbearer.secured.OAuthBearerValidatorCallbackHandler',
    'plain.internals.PlainServerCallbackHandler',
    'scram.internals.ScramServerCallbackHandler',
  ),
  'sasl.client.callback.handler.class': inSecurity(
    'authenticator.SaslClientCallbackHandler',
    'oauthbearer.internals.OAuthBearerSaslClientCallbackHandler',
  ),
  'sasl.login.callback.handler.class': inSecurity(
    'oauthbearer.OAuthBearerLoginCallbackHandler',
    'oauthbearer.secured.OAuthBearerLoginCallbackHandler',
  ),
  'sasl.login.class': inSecurity('authenticator.DefaultLogin', 'oauthbearer.internals.OAuthBearerRefreshingLogin'),
  'sasl.oauthbearer.jwt.validator.class': inSecurity(
    'oauthbearer.DefaultJwtValidator',
    'oauthbearer.BrokerJwtValidator',
  ),
  'sasl.oauthbearer.jwt.retriever.class': inSecurity(
    'oauthbearer.DefaultJwtRetriever',
    'oauthbearer.ClientCredentialsJwtRetriever',
    'oauthbearer.FileJwtRetriever',
  ),
}

export function requireKnownClasses(scope: Scope, ...keys: (keyof typeof KNOWN_CLASSES)[]): void {
  for (const key of keys) {
    const name = scope.get(key)
    const known = KNOWN_CLASSES[key]
    if (!name || known.includes(name)) continue
    const instead = known.length === 0 ? '' : `; it has ${known.join(', ')}`
    scope.problem(key, `names a Java class that millrace cannot run${instead}`)
  }
}
