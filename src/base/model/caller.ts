// The client behind a request. Plain data: it crosses threads. Pure.

/** The principal of a client that has not authenticated. */
export const ANONYMOUS = 'User:ANONYMOUS'

/**
 * The engine's own connections belong to this listener. No configured one has a lower-case name, and nobody dials its
 * address.
 */
export const ENGINE_LISTENER = { name: 'engine', host: 'engine', port: 0 } as const
/** The program that owns the engine may do everything. No login gives a principal of this type. */
export const ENGINE_PRINCIPAL = 'Engine:owner'
/** The audit log has this name for whoever holds `millrace.http.token`. */
export const HTTP_TOKEN_PRINCIPAL = 'Token:millrace.http.token'

/**
 * The secret with which a client has logged in. A password of PLAIN has none, because it changes only with a restart.
 */
export interface Credential {
  readonly type: 'password' | 'token' | 'signing-key'
  readonly id: string
}

/** A client's identity rests on these. Each can be withdrawn while its connection is open. */
export interface Proof {
  /** The number of logouts that the cluster had had when the client connected: see cluster/metadata/logouts.ts. */
  readonly logouts: number
  readonly credential?: Credential | undefined
  /** The ids of the CAs that the client's certificate may rest on. Only the client's own node knows them. */
  readonly cas?: readonly string[] | undefined
}

export interface Caller {
  /** Type and name, as Kafka writes them. */
  readonly principal: string
  /** A delegation token has authenticated the principal. */
  readonly isByToken?: boolean
  /** A client of a listener with TLS or SASL has one. */
  readonly proof?: Proof
  /** Empty if the client names none. */
  readonly clientId: string
  /** The client says that it is millrace's own. Only a group's coordinator is told. */
  readonly isMillrace?: boolean
  /** As Kafka shows it: "/127.0.0.1". */
  readonly clientHost: string
  /** The listener that the client is connected to. A response names the addresses of the same listener. */
  readonly listenerName: string
}

/** Returns the client id of a shard's requests to other brokers. */
export function shardClientId(nodeId: number, shardIndex: number): string {
  return `broker-${nodeId}-shard-${shardIndex}`
}

export function isShardClientId(clientId: string): boolean {
  return /^broker-\d+-shard-\d+$/.test(clientId)
}

export const REGISTRY_CLIENT_ID = 'millrace-schema-registry'

/** Whether a node uses this id for connections that do the work of all its users. Any client may claim it. */
export function isSharedClientId(clientId: string): boolean {
  return clientId === REGISTRY_CLIENT_ID || isShardClientId(clientId)
}
