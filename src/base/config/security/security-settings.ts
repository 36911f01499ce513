// The resolved security settings of a node or a client. Plain data that has secrets: it goes to the node's threads, and
// never into a log.

export type SaslMechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

/** A keystore or a truststore, as the settings name it. Nothing has been read yet. */
export interface StoreSettings {
  /** The prefix of its settings as they were written, for messages: `listener.name.internal.ssl.keystore`. */
  readonly setting: string
  /** An absolute path. It is null if the PEM text stands in the settings. */
  readonly location: string | null
  readonly pem: string | null
  readonly password: string | null
  /** The password of the private key, if it has its own. */
  readonly keyPassword: string | null
}

export interface TlsSettings {
  /** A listener always has one. */
  readonly keystore: StoreSettings | null
  /** Without one, a client trusts the authorities that Node trusts. */
  readonly truststore: StoreSettings | null
  readonly clientAuth: 'required' | 'requested' | 'none'
  readonly protocols: readonly ('TLSv1.2' | 'TLSv1.3')[]
  /** IANA's names. None stands for the default. */
  readonly cipherSuites: readonly string[]
  /** As a client: the server's certificate must name the host. */
  readonly checksHostName: boolean
  /** The text of ssl.principal.mapping.rules, which is valid. */
  readonly principalRules: string
}

/** How a listener validates bearer tokens. */
export interface JwtSettings {
  readonly jwksUrl: string
  /** Without it, an https URL is read with Node's defaults. */
  readonly issuerTls?: TlsSettings
  readonly refreshMs: number
  readonly issuer: string
  readonly audiences: readonly string[]
  readonly subjectClaim: string
  readonly clockSkewSeconds: number
}

export interface MechanismSettings {
  readonly name: SaslMechanism
  /** connections.max.reauth.ms; 0 for no limit. */
  readonly reauthMs: number
  /** The users of PLAIN. */
  readonly users: readonly (readonly [name: string, password: string])[]
  /** Only OAUTHBEARER has it. */
  readonly jwt: JwtSettings | null
}

export interface SaslSettings {
  readonly mechanisms: readonly MechanismSettings[]
  /** sasl.server.max.receive.size. */
  readonly frameBytesMax: number
  /** connection.failed.authentication.delay.ms. */
  readonly failureDelayMs: number
}

/** Both are null for PLAINTEXT. */
export interface ListenerSecurity {
  readonly tls: TlsSettings | null
  readonly sasl: SaslSettings | null
}

/** A client's SASL login. */
export type LoginSettings =
  | {
      readonly mechanism: Exclude<SaslMechanism, 'OAUTHBEARER'>
      readonly username: string
      readonly password: string
      /** The name and the password are the id and the HMAC of a delegation token. */
      readonly isDelegationToken?: boolean
    }
  | {
      readonly mechanism: 'OAUTHBEARER'
      /** An http(s) URL issues tokens for client credentials. A file URL names a file that has a token. */
      readonly tokenUrl: string
      readonly issuerTls?: TlsSettings
      readonly clientId: string | null
      readonly clientSecret: string | null
      readonly scope: string | null
    }

/** How a client, or a node as a client, connects. Both are null for PLAINTEXT. */
export interface ConnectionSecurity {
  readonly tls: TlsSettings | null
  readonly login: LoginSettings | null
}

export interface AuthorizerSettings {
  readonly superUsers: readonly string[]
  readonly allowsIfNoAcl: boolean
}

export interface SecuritySettings {
  /** The node has an authorizer, or a listener with TLS or SASL. */
  readonly isSecured: boolean
  /** Every listener of this node, by its name in upper case. */
  readonly listeners: Readonly<Record<string, ListenerSecurity>>
  /**
   * How this node connects to brokers, and to controllers. A single node has no login for either, unless one is set.
   */
  readonly toBrokers: ConnectionSecurity
  readonly toControllers: ConnectionSecurity
  /** It is null without authorizer.class.name: everybody may do everything then. */
  readonly authorizer: AuthorizerSettings | null
  /** The listeners beyond loopback on which a stranger may do everything. */
  readonly openListeners: readonly string[]
  /** `/metrics` needs no token. */
  readonly hasPublicMetrics: boolean
  /** The TLS of the HTTP port. It is null for plain HTTP. */
  readonly http: TlsSettings | null
}
