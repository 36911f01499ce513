// A broker with ACLs and a listener for each way to authenticate. millrace and Apache Kafka get the same settings.
import { join } from 'node:path'
import { LOGIN_MODULES, STANDARD_AUTHORIZER } from '../../../src/base/config/security/classes.ts'
import type { SaslMechanism } from '../../../src/base/config/security/security-settings.ts'
import { startBroker } from '../../../test/kit/broker-process.ts'
import { QUICK_JVM } from '../../../test/kit/kafka.ts'
import { startKafka } from '../../../test/kit/kafka-process.ts'
import { freePorts } from '../../../test/kit/ports.ts'
import { runToEnd } from '../../../test/kit/run.ts'
import type { NodeSettings } from '../../../test/kit/settings.ts'
import { startTokenIssuer } from '../../../test/kit/token-issuer.ts'
import { until } from '../../../test/kit/until.ts'
import { allowingUrl, type Security } from '../lib/security.ts'
import { Stores } from './stores.ts'

export const PASSWORD = 'a-long-password'
export const PARTITIONS = 6
/** The SASL sessions of the listener BRIEF last this long. */
export const SESSION_MS = 4000

const LISTENERS = { MUTUAL: 'SSL', TLS: 'SSL', SASL: 'SASL_SSL', BRIEF: 'SASL_SSL', CONTROLLER: 'SSL' }
type Listener = keyof typeof LISTENERS

/** A listener's address, and a client's credentials for it. */
export interface Way {
  readonly bootstrap: string
  readonly security: Security
}

export type SecuredBroker = Awaited<ReturnType<typeof startSecuredBroker>>

/**
 * `admin` and the broker are super users. `alice` has a certificate, a PLAIN password and OAuth credentials, but no
 * rights yet.
 */
export async function startSecuredBroker(isKafka: boolean, directory: string) {
  const stores = new Stores(directory)
  await stores.createAuthority()
  for (const name of ['broker', 'alice']) await stores.issue(name)
  const issuer = await startTokenIssuer(PASSWORD)
  const names = Object.keys(LISTENERS)
  const [httpPort, ...ports] = await freePorts(names.length + 1)
  const addressOf = (name: string) => `localhost:${ports[names.indexOf(name)]}`
  const settings = {
    listeners: names.map((name, i) => `${name}://127.0.0.1:${ports[i]}`).join(),
    'advertised.listeners': names.map((name) => `${name}://${addressOf(name)}`).join(),
    'controller.quorum.voters': `1@${addressOf('CONTROLLER')}`,
    'millrace.http.listener': `127.0.0.1:${httpPort}`,
    'millrace.http.metrics.public': true,
    ...stores.settings('keystore', 'broker', 'JKS'),
    ...stores.settings('truststore', 'ca', 'PKCS12'),
    ...issuer.settings,
    ...SETTINGS,
  }
  const options = { directory: join(directory, 'broker'), settings }
  const jvm = [...QUICK_JVM, allowingUrl(issuer.jwksUrl).JAVA_TOOL_OPTIONS!]
  const node = await (isKafka ? startKafka({ ...options, jvm }) : startBroker({ ...options, shards: 3 }))
  node.expectAlive('the broker')
  const way = (listener: Listener, more: Partial<Security> = {}): Way => ({
    bootstrap: addressOf(listener),
    security: { ca: stores.path('ca.pem'), stores: stores.settings('truststore', 'ca', 'JKS'), ...more },
  })
  return {
    stores,
    metricsUrl: isKafka ? null : `http://127.0.0.1:${httpPort}/metrics`,
    /** A Metadata request creates the topic, in the name of an anonymous client. */
    createTopic: (topic: string) => {
      const tls = ['-X', 'security.protocol=SSL', '-X', `ssl.ca.location=${stores.path('ca.pem')}`]
      const command = ['kcat', '-b', addressOf('TLS'), ...tls, '-X', 'allow.auto.create.topics=true', '-L', '-t', topic]
      return until(async () => (await runToEnd(command)).includes(`with ${PARTITIONS} partitions`))
    },
    anonymous: () => way('TLS'),
    withCertificate: (name: string) =>
      way('MUTUAL', {
        cert: stores.path(`${name}.pem`),
        key: stores.path(`${name}.key`),
        stores: { ...stores.settings('keystore', name, 'PKCS12'), ...stores.settings('truststore', 'ca', 'PKCS12') },
      }),
    withLogin: (
      mechanism: SaslMechanism,
      more: Partial<NonNullable<Security['sasl']>> = {},
      listener: Listener = 'SASL',
    ) =>
      way(listener, { sasl: { mechanism, username: 'alice', password: PASSWORD, tokenUrl: issuer.tokenUrl, ...more } }),
  }
}

const SETTINGS: NodeSettings = {
  'node.id': 1,
  'process.roles': 'broker,controller',
  'listener.security.protocol.map': Object.entries(LISTENERS)
    .map((pair) => pair.join(':'))
    .join(),
  'controller.listener.names': 'CONTROLLER',
  'inter.broker.listener.name': 'MUTUAL',
  'listener.name.mutual.ssl.client.auth': 'required',
  'listener.name.controller.ssl.client.auth': 'required',
  'ssl.principal.mapping.rules': 'RULE:^CN=([^,]+),O=Example$/$1/',
  'listener.name.sasl.sasl.enabled.mechanisms': Object.keys(LOGIN_MODULES).join(),
  'listener.name.sasl.plain.sasl.jaas.config': `${LOGIN_MODULES.PLAIN} required user_admin="${PASSWORD}" user_alice="${PASSWORD}";`,
  'listener.name.sasl.scram-sha-256.sasl.jaas.config': `${LOGIN_MODULES['SCRAM-SHA-256']} required;`,
  'listener.name.sasl.scram-sha-512.sasl.jaas.config': `${LOGIN_MODULES['SCRAM-SHA-512']} required;`,
  'listener.name.sasl.oauthbearer.sasl.jaas.config': `${LOGIN_MODULES.OAUTHBEARER} required;`,
  'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class':
    'org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler',
  'listener.name.brief.sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.brief.plain.sasl.jaas.config': `${LOGIN_MODULES.PLAIN} required user_alice="${PASSWORD}";`,
  'listener.name.brief.plain.connections.max.reauth.ms': SESSION_MS,
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'super.users': 'User:admin;User:broker',
  'delegation.token.secret.key': 'the-key-of-all-tokens',
  'num.partitions': PARTITIONS,
  'offsets.topic.replication.factor': 1,
  'group.initial.rebalance.delay.ms': 0,
}
