// Parses and formats listeners as Kafka writes them: NAME://host:port, IPv6 in brackets, and an empty host for every
// interface.
//
// Pure. Names are upper case within millrace, whatever case they were written in, as in Kafka.

/** The index of a protocol is its id in Kafka's requests and records. */
export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number]

export function isSecurityProtocol(text: string): text is SecurityProtocol {
  return SECURITY_PROTOCOLS.some((protocol) => protocol === text)
}

/** A node's roles decide which listeners it has. */
export type ProcessRole = 'broker' | 'controller'

export interface Endpoint {
  readonly name: string
  /** A host name, or an address without brackets. It is empty for every interface. */
  readonly host: string
  /** Port 0 binds any free port. In an advertised listener it stands for the port that was bound. */
  readonly port: number
}

export interface Listener extends Endpoint {
  readonly protocol: SecurityProtocol
}

/** As in Kafka, the brackets around an IPv6 address may be left out. */
const ENDPOINT =
  /^([\w.-]+):\/\/(?:\[?([0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*(?:%[\w.-]+)?)\]?|([\w.%-]*)):([0-9]{1,5})$/

export function parseEndpoint(text: string): Endpoint | undefined {
  const match = ENDPOINT.exec(text)
  if (!match) return undefined
  const [, name, address, host = '', digits] = match
  const port = Number(digits)
  return port > 65_535 ? undefined : { name: name!.toUpperCase(), host: address ?? host, port }
}

export function formatEndpoint(endpoint: Endpoint): string {
  return `${endpoint.name}://${formatAddress(endpoint)}`
}

export function formatAddress({ host, port }: Pick<Endpoint, 'host' | 'port'>): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

export function isLoopback(host: string): boolean {
  return /^127(\.[0-9]{1,3}){3}$/.test(host) || host === '::1' || host.toLowerCase() === 'localhost'
}

/** Recognizes the addresses that mean every interface. They can be bound, but not advertised. */
export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || /^[0:]+$/.test(host)
}

/** Two listeners may share a port only if one is on an IPv4 and the other on an IPv6 address. Port 0 never clashes. */
export function clash(one: Endpoint, other: Endpoint): boolean {
  if (one.port !== other.port || one.port === 0) return false
  const isPair = (a: string, b: string) => /^[0-9.]+$/.test(a) && b.includes(':')
  return !isPair(one.host, other.host) && !isPair(other.host, one.host)
}
