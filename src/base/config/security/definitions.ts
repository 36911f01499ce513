// Defines the settings of TLS, SASL, authorization and quotas. ../definitions.ts adds them to the others.
//
// Pure data.
import type { KeyFacts } from '../values.ts'

const NO_PLUGINS = 'A class that is not one of Kafka prevents startup, since millrace runs no Java.'

/**
 * A listener reads these with its prefix first. They have an effect only where a listener or the authorizer uses them.
 */
export const SECURITY_DEFINITIONS = {
  'ssl.keystore.location': {
    documentation:
      'The file with the private key and its certificate chain: PEM, PKCS#12 or JKS. It is read again when it changes.',
  },
  'ssl.keystore.password': { documentation: 'The password of the keystore.' },
  'ssl.key.password': { documentation: 'The password of the private key, if it is not that of the keystore.' },
  'ssl.keystore.type': {
    documentation: 'One of `PEM`, `PKCS12` and `JKS`. The first bytes of the file decide how it is read.',
  },
  'ssl.keystore.key': { documentation: 'The private key as PEM text, instead of a file.' },
  'ssl.keystore.certificate.chain': { documentation: 'The certificate chain of `ssl.keystore.key`, as PEM text.' },
  'ssl.truststore.location': {
    documentation:
      'The file with the trusted certificates: PEM, PKCS#12 or JKS. It is read again when it changes. Without one, a node trusts the CAs that Node.js trusts when it connects to another.',
  },
  'ssl.truststore.password': { documentation: 'The password of the truststore.' },
  'ssl.truststore.type': {
    documentation: 'One of `PEM`, `PKCS12` and `JKS`. The first bytes of the file decide how it is read.',
  },
  'ssl.truststore.certificates': { documentation: 'The trusted certificates as PEM text, instead of a file.' },
  'ssl.client.auth': {
    documentation: 'Whether clients must show a certificate. A SASL_SSL listener reads it only with its own prefix.',
  },
  'ssl.principal.mapping.rules': {
    documentation:
      'Rules that turn the subject of a client certificate into a user name. Patterns have the syntax of RE2.',
  },
  'ssl.enabled.protocols': { documentation: 'The TLS versions. Versions before TLSv1.2 are never enabled.' },
  'ssl.cipher.suites': {
    documentation: 'The cipher suites by their IANA names, best first. Defaults to ECDHE with AES-GCM or ChaCha20.',
  },
  'ssl.endpoint.identification.algorithm': {
    documentation:
      'With `https`, the certificate of another node must name its host. An empty value disables the check.',
  },
  'ssl.allow.dn.changes': { documentation: 'Whether a renewed certificate may have another subject.' },
  'ssl.allow.san.changes': { documentation: 'Whether a renewed certificate may lack host names of the one in use.' },
  'ssl.engine.factory.class': { documentation: NO_PLUGINS },
  'sasl.enabled.mechanisms': {
    documentation:
      'The mechanisms of a SASL listener: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. GSSAPI prevents startup.',
  },
  'sasl.jaas.config': {
    documentation:
      'The users of PLAIN, and the login of this node. It counts only with the prefix `listener.name.<listener>.<mechanism>.`.',
  },
  'sasl.mechanism.inter.broker.protocol': {
    documentation: 'The mechanism by which this broker logs in to other brokers.',
  },
  'sasl.mechanism.controller.protocol': { documentation: 'The mechanism by which this node logs in to controllers.' },
  'sasl.server.max.receive.size': { documentation: 'The maximum size of a request before the login.' },
  'connection.failed.authentication.delay.ms': { documentation: 'How long the response to a failed login is delayed.' },
  'connections.max.reauth.ms': { documentation: 'A SASL client must log in again within this time. 0 means no limit.' },
  'sasl.oauthbearer.jwks.endpoint.url': {
    documentation: 'The `https`, `http` or `file` URL of the keys that sign tokens. OAUTHBEARER requires it.',
  },
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': { documentation: 'How often those keys are fetched again.' },
  'sasl.oauthbearer.expected.issuer': { documentation: 'The issuer that a token must name. OAUTHBEARER requires it.' },
  'sasl.oauthbearer.expected.audience': {
    documentation: 'A token must name one of these audiences. OAUTHBEARER requires it.',
  },
  'sasl.oauthbearer.sub.claim.name': { documentation: 'The claim of a token that has the user name.' },
  'sasl.oauthbearer.clock.skew.seconds': {
    documentation: 'How far the clock of the issuer may differ from that of this node.',
  },
  'sasl.oauthbearer.token.endpoint.url': {
    documentation:
      'Where this node gets its own token: an `https` or `http` URL for client credentials, or a `file` URL.',
  },
  'sasl.oauthbearer.client.credentials.client.id': {
    documentation: 'The client id with which this node asks for its token.',
  },
  'sasl.oauthbearer.client.credentials.client.secret': { documentation: 'The secret of that client id.' },
  'sasl.oauthbearer.scope': { documentation: 'The scope that this node asks for with its token.' },
  'sasl.oauthbearer.jwt.retriever.class': {
    documentation: `${NO_PLUGINS} So does the retriever for the jwt-bearer grant.`,
  },
  'sasl.oauthbearer.jwt.validator.class': { documentation: NO_PLUGINS },
  'sasl.server.callback.handler.class': { documentation: NO_PLUGINS },
  'sasl.client.callback.handler.class': { documentation: NO_PLUGINS },
  'sasl.login.callback.handler.class': { documentation: NO_PLUGINS },
  'sasl.login.class': { documentation: NO_PLUGINS },
  'delegation.token.secret.key': {
    documentation: 'The key that signs delegation tokens, the same on every node. Without it, there are no tokens.',
  },
  'delegation.token.expiry.time.ms': {
    documentation: 'A delegation token expires unless it is renewed within this time.',
  },
  'delegation.token.max.lifetime.ms': { documentation: 'A delegation token cannot be renewed beyond this age.' },
  'delegation.token.expiry.check.interval.ms': { documentation: 'How often expired delegation tokens are removed.' },
  'authorizer.class.name': {
    documentation:
      'With `org.apache.kafka.metadata.authorizer.StandardAuthorizer`, ACLs are enforced. If not set, every client may do everything.',
  },
  'principal.builder.class': { documentation: `${NO_PLUGINS} A node without TLS, SASL and authorizer ignores it.` },
  'client.quota.callback.class': { documentation: `${NO_PLUGINS} A node without TLS, SASL and authorizer ignores it.` },
} as const

export const QUOTA_DEFINITIONS = {
  'quota.window.num': { documentation: 'The number of windows over which the rates of client quotas are measured.' },
  'quota.window.size.seconds': { documentation: 'The length of each such window.' },
  'controller.quota.window.num': { documentation: 'The number of windows of `controller_mutation_rate`.' },
  'controller.quota.window.size.seconds': { documentation: 'The length of each such window.' },
} as const

/** Kafka's authorizer reads these itself, so they are not among Kafka's broker settings. */
const AUTHORIZER_DEFINITIONS = {
  'super.users': {
    type: 'STRING',
    default: '',
    documentation:
      'The principals that may do everything, separated by semicolons: `User:admin;User:CN=node`. The nodes belong here.',
  },
  'allow.everyone.if.no.acl.found': {
    type: 'BOOLEAN',
    default: 'false',
    documentation: 'Whether everybody may use a resource that no ACL matches.',
  },
} as const

export const OWN_SECURITY_DEFINITIONS = {
  ...AUTHORIZER_DEFINITIONS,
  'millrace.insecure.listeners': {
    type: 'LIST',
    default: '',
    documentation: 'The listeners that may let strangers do everything although another listener is secured.',
  },
  'millrace.security.required': {
    type: 'BOOLEAN',
    default: 'false',
    documentation:
      'Whether startup fails if any listener lets strangers do everything, or if the HTTP port is beyond loopback without TLS and a metrics token.',
  },
  'millrace.audit.log': {
    type: 'STRING',
    default: 'changes',
    values: ['off', 'denials', 'changes', 'all'],
    documentation:
      'What the audit log has: `denials`; with `changes` also logins and changes; with `all` also reads and writes.',
  },
  'millrace.audit.lines.max': {
    type: 'INT',
    default: '100',
    min: 1,
    documentation:
      'The maximum audit lines per second, user, level and thread. The rest are counted in one line. A change that was made is always logged.',
  },
  'millrace.tls.handshake.timeout.ms': {
    type: 'INT',
    default: '10000',
    min: 1,
    documentation: 'A connection is closed if its TLS handshake takes longer.',
  },
  'millrace.http.ssl': {
    type: 'BOOLEAN',
    default: 'false',
    documentation:
      'Whether the HTTP port and the schema registry speak HTTPS, with the keystore of `listener.name.http.ssl.*`, or else of `ssl.*`.',
  },
  'millrace.http.metrics.token': {
    type: 'PASSWORD',
    default: null,
    documentation:
      'Bearer token for `/metrics`, 16 or more printable characters. It allows nothing else. A secured node serves no metrics without it.',
  },
  'millrace.http.metrics.public': {
    type: 'BOOLEAN',
    default: null,
    documentation:
      'Whether anybody may read `/metrics`, which names topics and groups. If not set, that holds only on a node without TLS, SASL, an authorizer and `millrace.http.metrics.token`.',
  },
} as const satisfies Readonly<Record<string, KeyFacts & { documentation: string }>>

export type SecurityKey = keyof typeof SECURITY_DEFINITIONS | keyof typeof AUTHORIZER_DEFINITIONS

export function isSecurityKey(key: string): key is SecurityKey {
  return Object.hasOwn(SECURITY_DEFINITIONS, key) || Object.hasOwn(AUTHORIZER_DEFINITIONS, key)
}
