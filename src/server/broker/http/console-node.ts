// The node tells the console's thread who may log in, and how it reaches the brokers. All of it is plain data.
import { randomBytes } from 'node:crypto'
import { isWildcard } from '../../../base/config/listeners.ts'
import type { SaslMechanism } from '../../../base/config/security/security-settings.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { TlsOptions } from '../../../base/native/tls-contract.ts'
import { defaultAuthorities } from '../../../base/tls/default-authorities.ts'
import type { Address } from '../../../client/connection.ts'
import type { ClientSecurity } from '../../../client/security.ts'
import { advertisedOf, type BoundListener } from '../listeners.ts'
import type { NodeTls } from '../security/certificates.ts'
import type { ServingNode } from '../service.ts'
import { needsCertificate, usersListener } from './http-users.ts'

const SESSIONS_MAX = 4096

export interface ConsoleNode {
  readonly nodeId: number
  readonly token: string | null
  /** The state of apps/console/sessions.ts, which outlives the console's thread. A slot has two numbers. */
  readonly sessions: { readonly key: Uint8Array; readonly slots: SharedArrayBuffer }
  /** A user must show a client certificate with the login, and with each request of the session. */
  readonly needsCertificate: boolean
  readonly hasRegistry: boolean
  readonly shards: number
  /** The shards' shared counters and histograms: see observe/. */
  readonly counters: SharedArrayBuffer
  readonly histograms: SharedArrayBuffer
}

export interface Route extends ClientSecurity {
  readonly address: Address
}

/** The SASL listener at which users log in. */
export interface LoginRoute extends Omit<Route, 'login'> {
  readonly listenerName: string
  readonly mechanisms: readonly SaslMechanism[]
  /** The names of PLAIN's users. */
  readonly plainUsers: readonly string[]
  /** The claim of a JWT that names its user. */
  readonly subjectClaim: string
}

/** These change when certificates are renewed. */
export interface ConsoleRoutes {
  /** The holder of the token takes this route. It is null if the listener needs a login, and the node has none. */
  readonly ofNode: Route | null
  readonly ofUsers: LoginRoute | null
}

export function consoleNode(
  settings: Settings,
  node: ServingNode,
  hasRegistry: boolean,
  madeToken: string | null,
): ConsoleNode {
  return {
    nodeId: settings['node.id'],
    token: settings['millrace.http.token'] ?? madeToken,
    sessions: {
      key: new Uint8Array(randomBytes(32)),
      slots: new SharedArrayBuffer(2 * SESSIONS_MAX * Float64Array.BYTES_PER_ELEMENT),
    },
    needsCertificate: needsCertificate(settings, node.listeners),
    hasRegistry,
    shards: node.shared.shards,
    counters: node.shared.counters,
    histograms: node.shared.histograms,
  }
}

export function consoleRoutes(settings: Settings, listeners: readonly BoundListener[], tls: NodeTls): ConsoleRoutes {
  if (!settings.security.isSecured)
    return { ofNode: { address: localAddress(listeners[0]!), tls: null, login: null }, ofUsers: null }
  const between = listeners.find(({ name }) => name === settings['inter.broker.listener.name']) ?? listeners[0]!
  const forUsers = usersListener(settings, listeners)
  return {
    ofNode: nodeRoute(settings, between, tls),
    ofUsers: forUsers === undefined ? null : loginRoute(settings, forUsers, tls),
  }
}

/**
 * Returns how a service of the node reaches the brokers: by the inter-broker listener, and with the node's own login.
 */
export function ownRoute(settings: Settings, listeners: readonly BoundListener[], tls: NodeTls): Route | null {
  const between = listeners.filter(({ name }) => name === settings['inter.broker.listener.name'])
  return consoleRoutes(settings, [...between, ...listeners], tls).ofNode
}

function nodeRoute(settings: Settings, listener: BoundListener, tls: NodeTls): Route | null {
  const { login } = settings.security.toBrokers
  if (login === null && settings.security.listeners[listener.name]!.sasl !== null) return null
  return { ...wayTo(settings, listener, tls, tls.toBrokers), login }
}

function loginRoute(settings: Settings, listener: BoundListener, tls: NodeTls): LoginRoute {
  const { mechanisms } = settings.security.listeners[listener.name]!.sasl!
  return {
    ...wayTo(settings, listener, tls, null),
    listenerName: listener.name,
    mechanisms: mechanisms.map(({ name }) => name),
    plainUsers: mechanisms.flatMap(({ users }) => users.map(([name]) => name)),
    subjectClaim: mechanisms.find(({ jwt }) => jwt !== null)?.jwt?.subjectClaim ?? 'sub',
  }
}

/** `asClient` has the node's certificate and truststore as a client. Without it the listener's are used. */
function wayTo(
  settings: Settings,
  listener: BoundListener,
  tls: NodeTls,
  asClient: TlsOptions | null,
): Omit<Route, 'login'> {
  const served = tls.listeners[listener.name]
  if (served === undefined) return { address: localAddress(listener), tls: null }
  const { truststore, checksHostName } = settings.security.listeners[listener.name]!.tls!
  const options = asClient ?? served
  // A listener's truststore is about clients, and need not have the authority of the brokers.
  const trusted = [options.ca, served.cert, tls.toBrokers?.ca ?? '', truststore === null ? defaultAuthorities() : '']
  // A single node reaches only its own socket, whatever name it advertises.
  const isAlone = settings.cluster === null
  const { host, port } = isAlone ? localAddress(listener) : advertisedOf(settings, [listener])[0]!
  return {
    address: { host, port },
    tls: {
      ...options,
      ca: trusted.join('\n'),
      peerCertificate: 'required',
      checksHostName: checksHostName && !isAlone,
    },
  }
}

function localAddress({ host, port }: BoundListener): Address {
  return { host: isWildcard(host) ? '127.0.0.1' : host, port }
}
