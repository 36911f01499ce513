// Resolves the listeners, the advertised listeners, and which of them are for controllers and for other brokers, by
// Kafka's rules.
//
// Pure.
import type { Machine } from '../../lib/machine.ts'
import type { Values } from '../definitions.ts'
import type { Listener, ProcessRole, SecurityProtocol } from '../listeners.ts'
import { clash, isSecurityProtocol, isWildcard, parseEndpoint, SECURITY_PROTOCOLS } from '../listeners.ts'
import type { Report } from '../report.ts'

export interface ResolvedListeners {
  readonly all: readonly Listener[]
  readonly controllers: readonly Listener[]
  readonly advertised: readonly Listener[]
  readonly protocols: Readonly<Record<string, SecurityProtocol>>
  /** The name as the settings have it. `resolveInterBrokerName` validates it. */
  readonly interBrokerName: string
  readonly controllerNames: readonly string[]
}

export function resolveListeners(
  values: Values,
  roles: readonly ProcessRole[],
  machine: Machine,
  report: Report,
): ResolvedListeners {
  const controllerNames = values['controller.listener.names'].map((name) => name.toUpperCase())
  const protocols = resolveProtocols(values, controllerNames, report)
  const all = parseListeners('listeners', values.listeners, protocols, report)
  const controllers = all.filter(({ name }) => controllerNames.includes(name))

  requireListenersOfRoles(all, controllerNames, roles, report)
  for (const [index, listener] of all.entries()) {
    const other = all.slice(0, index).find((earlier) => clash(earlier, listener))
    if (other) report.problem('listeners', `gives ${other.name} and ${listener.name} the same port`)
  }
  const advertised = resolveAdvertised(values, all, protocols, machine, report)
  return {
    all,
    controllers,
    advertised,
    protocols,
    interBrokerName: (values['inter.broker.listener.name'] ?? values['security.inter.broker.protocol']).toUpperCase(),
    controllerNames,
  }
}

/**
 * A node has the listeners of its roles, and no others. A node that is only a broker names the controller listener, but
 * does not open it.
 */
function requireListenersOfRoles(
  all: readonly Listener[],
  controllerNames: readonly string[],
  roles: readonly ProcessRole[],
  report: Report,
): void {
  const isBroker = roles.includes('broker')
  const isController = roles.includes('controller')
  const clients = all.find(({ name }) => !controllerNames.includes(name))
  if (all.length > 0 && isBroker && clients === undefined) {
    report.problem('listeners', 'leaves no listener for clients')
  }
  if (!isBroker && clients !== undefined) {
    report.problem(
      'listeners',
      `has ${clients.name} for clients, whom a node with process.roles=controller does not serve`,
    )
  }
  for (const name of controllerNames) {
    const isThere = all.some((listener) => listener.name === name)
    if (isController && !isThere) {
      report.problem('controller.listener.names', `names ${name}, which is not in listeners`)
    }
    if (!isController && isThere) {
      report.problem('listeners', `has ${name}, which a node with process.roles=broker does not serve`)
    }
  }
}

/** Kafka's default map also lets controller listeners be PLAINTEXT without being named in it. */
function resolveProtocols(
  values: Values,
  controllerNames: readonly string[],
  report: Report,
): Record<string, SecurityProtocol> {
  const protocols: Record<string, SecurityProtocol> = Object.create(null)
  const endpoints = [...values.listeners, ...(values['advertised.listeners'] ?? [])]
  const used = new Set([...endpoints.map(nameOf), ...controllerNames])
  for (const entry of splitMap(values['listener.security.protocol.map'])) {
    const [name = '', protocol = '', ...rest] = entry.split(':').map((part) => part.trim().toUpperCase())
    if (name === '' || protocol === '' || rest.length > 0) {
      report.problem('listener.security.protocol.map', `is not a list of NAME:PROTOCOL (${entry})`)
    } else if (isSecurityProtocol(protocol)) {
      protocols[name] = protocol
    } else if (used.has(name)) {
      report.problem(
        'listener.security.protocol.map',
        `asks for ${protocol} on listener ${name}, which is none of ${SECURITY_PROTOCOLS.join(', ')}`,
      )
      protocols[name] = 'PLAINTEXT'
    }
  }
  for (const name of controllerNames) {
    if (!report.isGiven('listener.security.protocol.map')) protocols[name] ??= 'PLAINTEXT'
    else if (protocols[name] === undefined && !endpoints.some((endpoint) => nameOf(endpoint) === name)) {
      report.problem('controller.listener.names', `names ${name}, which listener.security.protocol.map does not`)
    }
  }
  return protocols
}

function splitMap(text: string): string[] {
  return text.split(',').filter((entry) => entry.trim() !== '')
}

function nameOf(endpoint: string): string {
  return endpoint.slice(0, Math.max(0, endpoint.indexOf('://'))).toUpperCase()
}

function parseListeners(
  key: 'listeners' | 'advertised.listeners',
  texts: readonly string[],
  protocols: Readonly<Record<string, SecurityProtocol>>,
  report: Report,
): Listener[] {
  const listeners: Listener[] = []
  if (texts.length === 0) report.problem(key, 'names no listener')
  for (const text of texts) {
    const endpoint = parseEndpoint(text)
    const protocol = endpoint && protocols[endpoint.name]
    if (!endpoint) report.problem(key, `is not a list of NAME://host:port (${text})`)
    else if (!protocol) report.problem(key, `names ${endpoint.name}, which listener.security.protocol.map does not`)
    else if (listeners.some(({ name }) => name === endpoint.name)) report.problem(key, `names ${endpoint.name} twice`)
    else listeners.push({ ...endpoint, protocol })
  }
  return listeners
}

/** By default a listener is advertised as it is bound. An empty host is advertised as the machine's name. */
function resolveAdvertised(
  values: Values,
  listeners: readonly Listener[],
  protocols: Readonly<Record<string, SecurityProtocol>>,
  machine: Machine,
  report: Report,
): Listener[] {
  const texts = values['advertised.listeners']
  const key = texts === null ? 'listeners' : 'advertised.listeners'
  const written = texts === null ? listeners : parseListeners(key, texts, protocols, report)
  for (const { name, host } of written) {
    if (host !== '' && isWildcard(host)) {
      const remedy =
        texts === null ? '; set advertised.listeners, or leave the host empty for the name of this host' : ''
      report.problem(key, `would tell clients to connect to ${host}, which is no address to connect to${remedy}`)
    }
    if (!listeners.some((listener) => listener.name === name)) {
      report.problem(key, `names ${name}, which is not in listeners`)
    }
  }
  return written.map((listener) => (listener.host === '' ? { ...listener, host: machine.hostName } : listener))
}

/** No other broker connects to a single node, so it takes its first listener unless the settings choose one. */
export function resolveInterBrokerName(
  { advertised, controllerNames, interBrokerName: name }: ResolvedListeners,
  isSingleNode: boolean,
  report: Report,
): string {
  const byName = 'inter.broker.listener.name'
  const byProtocol = 'security.inter.broker.protocol'
  if (report.isGiven(byName) && report.isGiven(byProtocol))
    report.problem(byProtocol, `must not be set beside ${byName}`)
  const usable = advertised.map((listener) => listener.name).filter((each) => !controllerNames.includes(each))
  if (usable.includes(name) || advertised.length === 0) return name
  if (isSingleNode && usable.length > 0 && !report.isGiven(byName) && !report.isGiven(byProtocol)) return usable[0]!
  report.problem(
    report.isGiven(byProtocol) ? byProtocol : byName,
    `is ${name}, which is no advertised listener of brokers`,
  )
  return name
}
