// How a client authenticates, and the same in the settings of librdkafka and of the Java client.
import { createHash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import type { SaslMechanism } from '../../../src/base/config/security/security-settings.ts'
import type { Environment } from '../../../test/kit/run.ts'
import { type NodeSettings, propertiesOf } from '../../../test/kit/settings.ts'

/** Each connection has TLS. */
export interface Security {
  /** The path of the authority's certificate, in PEM. */
  readonly ca: string
  /** The paths of the client's own certificate and key, in PEM. */
  readonly cert?: string
  readonly key?: string
  /** The settings with which Java finds the same in its own stores. */
  readonly stores: NodeSettings
  readonly sasl?: {
    readonly mechanism: SaslMechanism
    /** For OAUTHBEARER these are the client credentials at `tokenUrl`. */
    readonly username: string
    readonly password: string
    readonly tokenUrl: string
    readonly isDelegationToken?: boolean
  }
}

/** A program gets its OAUTHBEARER token itself, since only some builds of librdkafka can. */
export function librdkafkaSettings(security: Security | undefined): NodeSettings {
  if (security === undefined) return {}
  const { ca, cert, key, sasl } = security
  return {
    'security.protocol': sasl === undefined ? 'SSL' : 'SASL_SSL',
    'ssl.ca.location': ca,
    ...(cert && key && { 'ssl.certificate.location': cert, 'ssl.key.location': key }),
    ...(sasl && { 'sasl.mechanisms': sasl.mechanism }),
    ...(sasl && sasl.mechanism !== 'OAUTHBEARER' && { 'sasl.username': sasl.username, 'sasl.password': sasl.password }),
  }
}

/** Writes a client.properties beside the authority, and returns its path. */
export function javaProperties({ ca, stores, sasl }: Security): string {
  const text = propertiesOf({
    'security.protocol': sasl ? 'SASL_SSL' : 'SSL',
    ...stores,
    ...(sasl && javaLogin(sasl)),
  }).join('\n')
  const path = join(dirname(ca), `${createHash('sha256').update(text).digest('hex').slice(0, 8)}.properties`)
  writeFileSync(path, `${text}\n`)
  return path
}

function javaLogin({
  mechanism,
  username,
  password,
  tokenUrl,
  isDelegationToken,
}: NonNullable<Security['sasl']>): NodeSettings {
  const jaas = (options: string) => ({
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `${LOGIN_MODULES[mechanism]} required ${options};`,
  })
  if (mechanism !== 'OAUTHBEARER') {
    return jaas(`username="${username}" password="${password}"${isDelegationToken ? ' tokenauth="true"' : ''}`)
  }
  return {
    ...jaas(`clientId="${username}" clientSecret="${password}"`),
    'sasl.login.callback.handler.class': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
    'sasl.oauthbearer.token.endpoint.url': tokenUrl,
  }
}

/** Java opens only the OAuth URLs that a system property allows. */
export function allowingUrl(url: string): Environment {
  return { JAVA_TOOL_OPTIONS: `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${url}` }
}
