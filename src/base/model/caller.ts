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

export interface Caller {
  /** Type and name, as Kafka writes them. */
  readonly principal: string
  /** A delegation token has authenticated the principal. */
  readonly isByToken?: boolean
  /** The password of a SCRAM user has authenticated it. Only the node that the client is connected to knows that. */
  readonly isByScram?: boolean
  /** Empty if the client names none. */
  readonly clientId: string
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
