// Resolves the listeners, the advertised listeners, and which of them are for controllers and for other brokers, by
// Kafka's rules.
//
// Pure.
import type { Machine } from '../../lib/machine.ts'
import type { Values } from '../definitions.ts'
import type { Endpoint, Listener, ProcessRole, SecurityProtocol } from '../listeners.ts'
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

/** `asVoter` is the node's own address in `controller.quorum.voters`. */
export function resolveListeners(
  values: Values,
  roles: readonly ProcessRole[],
  asVoter: Pick<Endpoint, 'host' | 'port'> | undefined,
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
  const written = parseAdvertised(values, protocols, report)
  const advertised = [
    ...advertisedForBrokers(written, all, controllerNames, roles, report),
    ...advertisedForControllers(written, controllers, controllerNames[0], asVoter),
  ].map((listener) => (listener.host === '' ? { ...listener, host: machine.hostName } : listener))
  requireAddresses(advertised, written === null ? 'listeners' : 'advertised.listeners', report)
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
  for (const entry of splitMap(values['listener.security.protocol.map'])) {
    const [name = '', protocol = '', ...rest] = entry.split(':').map((part) => part.trim().toUpperCase())
    if (name === '' || protocol === '' || rest.length > 0) {
      report.problem('listener.security.protocol.map', `is not a list of NAME:PROTOCOL (${entry})`)
    } else if (isSecurityProtocol(protocol)) {
      protocols[name] = protocol
    } else {
      report.problem(
        'listener.security.protocol.map',
        `asks for ${protocol} on listener ${name}, which is none of ${SECURITY_PROTOCOLS.join(', ')}`,
      )
      protocols[name] = 'PLAINTEXT'
    }
  }
  // Kafka compares these names as they are written, except with a map that is set.
  for (const name of values['controller.listener.names'].filter((each) => each !== each.toUpperCase())) {
    if (!report.isGiven('listener.security.protocol.map') || endpoints.map(nameOf).includes(name.toUpperCase()))
      report.problem('controller.listener.names', `must have ${name} in upper case`)
  }
  for (const name of controllerNames) {
    if (!report.isGiven('listener.security.protocol.map')) protocols[name] ??= 'PLAINTEXT'
    else if (protocols[name] === undefined && !endpoints.some((endpoint) => nameOf(endpoint) === name)) {
      report.problem('controller.listener.names', `names ${name}, which listener.security.protocol.map does not`)
    }
  }
  return protocols
}

/** As in Java, only commas at the end are ignored. */
function splitMap(text: string): string[] {
  const entries = text.split(',')
  return entries.slice(0, entries.findLastIndex((entry) => entry.trim() !== '') + 1)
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

/** Returns null if `advertised.listeners` is not set. */
function parseAdvertised(
  values: Values,
  protocols: Readonly<Record<string, SecurityProtocol>>,
  report: Report,
): Listener[] | null {
  const texts = values['advertised.listeners']
  return texts && parseListeners('advertised.listeners', texts, protocols, report)
}

/**
 * By default a listener is advertised as it is bound. Nodes of all roles may share one `advertised.listeners`, so each
 * ignores the names of the other role.
 */
function advertisedForBrokers(
  written: readonly Listener[] | null,
  listeners: readonly Listener[],
  controllerNames: readonly string[],
  roles: readonly ProcessRole[],
  report: Report,
): Listener[] {
  if (!roles.includes('broker')) return []
  const advertised = (written ?? listeners).filter(({ name }) => !controllerNames.includes(name))
  for (const { name } of advertised) {
    if (!listeners.some((listener) => listener.name === name))
      report.problem('advertised.listeners', `names ${name}, which is not in listeners`)
  }
  return advertised
}

/**
 * A controller listener on all interfaces needs no advertised address. The first one has the node's address among the
 * voters, and any other the name of the host.
 */
function advertisedForControllers(
  written: readonly Listener[] | null,
  controllers: readonly Listener[],
  firstName: string | undefined,
  asVoter: Pick<Endpoint, 'host' | 'port'> | undefined,
): Listener[] {
  return controllers.flatMap((listener) => {
    const own = written?.find(({ name }) => name === listener.name)
    if (own !== undefined) return own
    const isEverywhere = isWildcard(listener.host)
    if (isEverywhere && listener.name === firstName && asVoter !== undefined)
      return { ...listener, host: asVoter.host, port: asVoter.port }
    if (written !== null) return []
    return isEverywhere ? { ...listener, host: '' } : listener
  })
}

/** Kafka refuses only the wildcard of IPv4. That of IPv6 leads a client to its own machine. */
function requireAddresses(
  advertised: readonly Listener[],
  key: 'listeners' | 'advertised.listeners',
  report: Report,
): void {
  for (const { name, host } of advertised.filter((listener) => isWildcard(listener.host))) {
    const reason =
      `would tell the clients of ${name} to connect to ${host}, which is no address of this node: give it one in ` +
      'advertised.listeners, or leave the host empty for the name of this host'
    if (host === '0.0.0.0') report.problem(key, reason)
    else report.warn(`${key} ${reason}`)
  }
}

/** No other broker connects to a single node, so it takes its first listener unless the settings choose one. */
export function resolveInterBrokerName(
  { all, advertised, controllerNames, protocols, interBrokerName: name }: ResolvedListeners,
  roles: readonly ProcessRole[],
  isSingleNode: boolean,
  report: Report,
): string {
  const byName = 'inter.broker.listener.name'
  const byProtocol = 'security.inter.broker.protocol'
  if (report.isGiven(byName) && report.isGiven(byProtocol))
    report.problem(byProtocol, `must not be set beside ${byName}`)
  if (!roles.includes('broker')) {
    if (report.isGiven(byName) && (controllerNames.includes(name) || protocols[name] === undefined))
      report.problem(byName, 'is no listener of brokers in listener.security.protocol.map')
    return name
  }
  const usable = advertised.map((listener) => listener.name).filter((each) => !controllerNames.includes(each))
  if (usable.includes(name) || all.length === 0) return name
  if (isSingleNode && usable.length > 0 && !report.isGiven(byName) && !report.isGiven(byProtocol)) return usable[0]!
  report.problem(
    report.isGiven(byProtocol) ? byProtocol : byName,
    `is ${name}, which is no advertised listener of brokers`,
  )
  return name
}
