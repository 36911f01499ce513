// How a client secures its connections: its certificates and its login, from settings or from the options of
// `Client.connect`.
import type { ConnectionOptions, PeerCertificate } from 'node:tls'
import { checkOptions } from '../base/config/options.ts'
import type { ConnectionSecurity, StoreSettings, TlsSettings } from '../base/config/security/security-settings.ts'
import { contextOptionsOf } from '../base/native/node-tls-options.ts'
import type { TlsOptions } from '../base/native/tls-contract.ts'
import type { Login } from '../base/sasl/client/exchange.ts'
import { nodeTls } from '../base/tls/node-tls.ts'
import { loadTlsOptions } from '../base/tls/options.ts'

/** The TLS of a connection. Certificates and keys are the contents of PEM files, not their paths. */
export interface ClientTlsOptions {
  /** The authorities to trust. The default is those that Node trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[]
  /** The client's certificate and its chain, for mutual TLS. */
  readonly cert?: string | Uint8Array
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array
  /** The password of `key`, if that is encrypted. */
  readonly passphrase?: string
  /** The broker's certificate must name the host that the client connects to. The default is true. */
  readonly checkHostName?: boolean
  /** The client's certificate and key as PKCS#12, in place of `cert` and `key`. `passphrase` opens it. */
  readonly pfx?: Uint8Array
  /** The name to ask for (SNI) and to verify, if it is not the broker's host, as behind a tunnel. */
  readonly servername?: string
  /** With false, any certificate is accepted, so anyone on the way can read and change the traffic. */
  readonly rejectUnauthorized?: boolean
  /** Replaces the check of the host name, as in Node. It returns an error to refuse the broker. */
  readonly checkServerIdentity?: (host: string, certificate: PeerCertificate) => Error | undefined
  /** The oldest version of TLS; `TLSv1.2` by default. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3'
  /** The newest version of TLS; `TLSv1.3` by default. */
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3'
  /** The cipher suites, in OpenSSL's notation. */
  readonly ciphers?: string
}

/** A SASL login with a password. */
export interface PasswordLogin {
  /** One of the listener's `sasl.enabled.mechanisms`. */
  readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
  /** The user's name, without `User:`. */
  readonly username: string
  /** The user's password. */
  readonly password: string
  /** With SCRAM: `username` is the id of a delegation token, and `password` is its HMAC in base64. */
  readonly isDelegationToken?: boolean
}

/** A SASL login with a bearer token. */
export interface TokenLogin {
  /** The mechanism of RFC 7628. */
  readonly mechanism: 'OAUTHBEARER'
  /** A function is called for each login and each re-authentication, so it can return a fresh token. */
  readonly token: string | (() => Promise<string>)
  /** SASL extensions (KIP-342), such as the `logicalCluster` and `identityPoolId` that a managed service asks for. */
  readonly extensions?: Readonly<Record<string, string>>
}

/** @internal Both are null for PLAINTEXT. It has secrets, and never goes into a log. */
export interface ClientSecurity {
  readonly tls: (TlsOptions & { readonly checksHostName: boolean; readonly forNode?: ConnectionOptions }) | null
  readonly login: Login | null
}

/** @internal */
export const PLAINTEXT: ClientSecurity = { tls: null, login: null }

/** @internal The command passes the security of its profile to `connect` under this key, across their two bundles. */
export const GIVEN_SECURITY = Symbol.for('millrace.security')

const CALL = 'Client.connect'
const OWN_TLS_OPTIONS = { ca: null, cert: null, key: null, passphrase: ['string'], checkHostName: ['boolean'] } as const
/** These are passed on to node:tls. */
const NODE_TLS_OPTIONS = {
  pfx: null,
  servername: ['string'],
  rejectUnauthorized: ['boolean'],
  checkServerIdentity: ['function'],
  minVersion: ['string'],
  maxVersion: ['string'],
  ciphers: ['string'],
} as const
/** RFC 7628 allows only these characters in the name and the value of an extension. */
const EXTENSION_NAME = /^(?!auth$)[A-Za-z]+$/
const EXTENSION_VALUE = /^[ -~\t\r\n]+$/
const PASSWORD_MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']

/** @internal Reads the stores. Throws an error that says why one cannot be used. */
export function clientSecurityOf({ tls, login }: ConnectionSecurity): ClientSecurity {
  return { tls: tls && loaded(tls), login }
}

/** @internal Throws a TypeError for a malformed option, and an Error for a certificate or a key that cannot be used. */
export function securityOfOptions(tls?: boolean | ClientTlsOptions, sasl?: PasswordLogin | TokenLogin): ClientSecurity {
  if (sasl !== undefined) checkLogin(sasl)
  return { tls: tls ? tlsOfOptions(tls === true ? {} : tls) : null, login: sasl ?? null }
}

function tlsOfOptions(options: ClientTlsOptions): ClientSecurity['tls'] {
  checkOptions(`${CALL}: tls`, options, { ...OWN_TLS_OPTIONS, ...NODE_TLS_OPTIONS })
  const own = loaded(tlsSettingsOf(options))!
  const given = Object.entries(options).filter(([name, value]) => name in NODE_TLS_OPTIONS && value !== undefined)
  if (given.length === 0) return own

  const { pfx, passphrase } = options
  const forNode: ConnectionOptions = { ...Object.fromEntries(given), ...(pfx && passphrase && { passphrase }) }
  // An unusable option fails here, and not with each connection.
  forNode.secureContext = nodeTls().createSecureContext({ ...contextOptionsOf(own), ...forNode })
  return { ...own, forNode }
}

function loaded(tls: TlsSettings): ClientSecurity['tls'] {
  return { ...loadTlsOptions(tls, 'client'), checksHostName: tls.checksHostName }
}

function tlsSettingsOf(options: ClientTlsOptions): TlsSettings {
  const { ca, cert, key, passphrase = null, checkHostName = true } = options
  if ((cert === undefined) !== (key === undefined))
    throw new TypeError(`${CALL}: tls needs both cert and key, or neither`)
  const store = (setting: string, pem: string, keyPassword: string | null): StoreSettings => {
    return { setting, location: null, pem, password: null, keyPassword }
  }
  return {
    keystore: key === undefined ? null : store('tls.key', `${pemOf('key', key)}\n${pemOf('cert', cert)}`, passphrase),
    truststore: ca === undefined ? null : store('tls.ca', authoritiesOf(ca), null),
    clientAuth: 'none',
    protocols: ['TLSv1.2', 'TLSv1.3'],
    cipherSuites: [],
    checksHostName: checkHostName,
    principalRules: 'DEFAULT',
  }
}

function authoritiesOf(ca: NonNullable<ClientTlsOptions['ca']>): string {
  const files: readonly unknown[] = Array.isArray(ca) ? ca : [ca]
  return files.map((file) => pemOf('ca', file)).join('\n')
}

function pemOf(name: string, value: unknown): string {
  const text = ArrayBuffer.isView(value) ? Buffer.from(value as Uint8Array).toString() : value
  if (typeof text === 'string' && text.includes('-----BEGIN ')) return text
  throw new TypeError(`${CALL}: tls.${name} is not PEM: pass the contents of the file, as a string or a Buffer`)
}

function checkLogin(sasl: PasswordLogin | TokenLogin): void {
  if (sasl.mechanism === 'OAUTHBEARER') {
    checkOptions(`${CALL}: sasl`, sasl, { mechanism: null, token: null, extensions: ['object'] })
    for (const [name, value] of Object.entries(sasl.extensions ?? {})) {
      if (EXTENSION_NAME.test(name) && typeof value === 'string' && EXTENSION_VALUE.test(value)) continue
      throw new TypeError(
        `${CALL}: sasl.extensions.${name} needs a name of letters, other than auth, and an ASCII text`,
      )
    }
    if (typeof sasl.token === 'string' || typeof sasl.token === 'function') return
    throw new TypeError(`${CALL}: sasl.token must be a string, or a function that resolves to one`)
  }
  if (!PASSWORD_MECHANISMS.includes(sasl.mechanism)) {
    throw new TypeError(`${CALL}: sasl.mechanism must be ${PASSWORD_MECHANISMS.join(', ')} or OAUTHBEARER`)
  }
  const kinds = { mechanism: null, username: ['string'], password: ['string'], isDelegationToken: ['boolean'] } as const
  checkOptions(`${CALL}: sasl`, sasl, kinds)
  if (!sasl.username || !sasl.password) throw new TypeError(`${CALL}: sasl needs a username and a password`)
  if (sasl.isDelegationToken && sasl.mechanism === 'PLAIN')
    throw new TypeError(`${CALL}: a delegation token needs SCRAM`)
}
