// Resolves a node's roles and its controller quorum, by Kafka's rules.
//
// Pure. A node that names no controller at all is a single node, and needs none of this.
import { isNameOf } from '../../lib/host-name.ts'
import type { Machine } from '../../lib/machine.ts'
import type { Values } from '../definitions.ts'
import type { ProcessRole } from '../listeners.ts'
import { formatEndpoint, isLoopback, isWildcard, parseEndpoint } from '../listeners.ts'
import type { Report } from '../report.ts'
import type { ResolvedListeners } from './listeners.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

export interface StaticVoter extends Address {
  readonly id: number
}

interface Quorum {
  /** The voters of `controller.quorum.voters`. It is empty for a dynamic quorum. */
  readonly voters: readonly StaticVoter[]
  /** The servers of `controller.quorum.bootstrap.servers`, which are asked for the leader of a dynamic quorum. */
  readonly bootstrap: readonly Address[]
}

export interface ClusterSettings extends Quorum {
  /**
   * The node is a broker and the only controller that its settings name. It starts as a single node does, and brokers
   * may join it.
   */
  readonly isSoleController: boolean
}

export function resolveRoles(values: Values, report: Report): readonly ProcessRole[] {
  const written = values['process.roles']
  const roles = (['broker', 'controller'] as const).filter((role) => written.includes(role))
  if (roles.length === 0) report.problem('process.roles', 'names no role')
  return roles
}

/** As in Kafka, the last address of a voter counts, and the quorum is static if both settings are given. */
export function resolveQuorum(values: Values, report: Report): Quorum {
  const written = parseVoters(values, report)
  const voters = [...new Map(written.map((voter) => [voter.id, voter])).values()]
  if (voters.length < written.length)
    report.warn('controller.quorum.voters names a node twice: its last address counts')
  const bootstrap = parseServers(values, report)
  if (voters.length === 0 || bootstrap.length === 0) return { voters, bootstrap }
  report.warn('controller.quorum.bootstrap.servers has no effect beside controller.quorum.voters')
  return { voters, bootstrap: [] }
}

interface Node extends Quorum {
  readonly nodeId: number
  readonly roles: readonly ProcessRole[]
  readonly listeners: ResolvedListeners
}

/** Returns null for a single node. `canServeOthers` says that the caller can run a node that other nodes connect to. */
export function resolveCluster(
  values: Values,
  { nodeId, roles, listeners, voters, bootstrap }: Node,
  machine: Machine,
  canServeOthers: boolean,
  report: Report,
): ClusterSettings | null {
  const isLocal = (server: Address) => isLocalController(server, listeners, machine)
  if (roles.length === 2 && voters.every(({ id }) => id === nodeId) && bootstrap.every(isLocal)) {
    const isNamed = voters.length + bootstrap.length > 0
    if (isNamed && canServeOthers && listeners.controllers.length > 0) {
      requireHeartbeats(values, report)
      return { voters, bootstrap, isSoleController: true }
    }
    for (const controller of listeners.controllers) {
      report.warn(`${formatEndpoint(controller)} is not opened: this is a single node, which no broker can join`)
    }
    return null
  }
  requireControllers(values, report)
  if ([...voters, ...bootstrap].some(({ port }) => port === 0)) {
    const key = voters.length > 0 ? 'controller.quorum.voters' : 'controller.quorum.bootstrap.servers'
    report.problem(key, 'has a port that no node can have')
  }
  requireMatchingRole(voters, nodeId, roles.includes('controller'), report)
  if (listeners.controllerNames.length === 0) {
    report.problem(
      'controller.listener.names',
      'names no listener, and the nodes of a cluster reach controllers by one',
    )
  }
  if (roles.includes('broker')) {
    judgeLoopback([...voters, ...bootstrap], listeners, machine, report)
    requireHeartbeats(values, report)
  }
  return { voters, bootstrap, isSoleController: false }
}

function parseVoters(values: Values, report: Report): StaticVoter[] {
  const key = 'controller.quorum.voters'
  return values[key].flatMap((text) => {
    const [, id, address = ''] = /^([0-9]+)@(.+)$/.exec(text) ?? []
    const parsed = parseAddress(address)
    if (parsed !== undefined) return { id: Number(id), ...parsed }
    report.problem(key, 'is not a list of id@host:port')
    return []
  })
}

function parseServers(values: Values, report: Report): Address[] {
  const key = 'controller.quorum.bootstrap.servers'
  return values[key].flatMap((text) => {
    const address = parseAddress(text)
    if (address !== undefined) return address
    report.problem(key, 'is not a list of host:port')
    return []
  })
}

/** Kafka ignores a listener's name before the address, and Java takes an empty host for loopback. */
function parseAddress(text: string): Address | undefined {
  const endpoint = parseEndpoint(text.includes('://') ? text : `CONTROLLER://${text}`)
  return endpoint && { host: endpoint.host || 'localhost', port: endpoint.port }
}

/** Only a certain match counts, because the hosts of a cluster have the same ports, and no name is resolved here. */
function isLocalController({ host, port }: Address, listeners: ResolvedListeners, machine: Machine): boolean {
  const advertised = listeners.advertised.filter(({ name }) => listeners.controllerNames.includes(name))
  const isLocalHost = (local: string) =>
    isSameHost(local, host) ||
    (isWildcard(local) && (isLoopback(host) || isWildcard(host))) ||
    (!isLoopback(local) && isNameOf(host, machine.hostName))
  return [...listeners.controllers, ...advertised].some((local) => local.port === port && isLocalHost(local.host))
}

function isSameHost(a: string, b: string): boolean {
  const canonical = (host: string) => (host === '127.0.0.1' || host === '::1' ? 'localhost' : host.toLowerCase())
  return canonical(a) === canonical(b)
}

function requireControllers(values: Values, report: Report): void {
  // A value that could not be parsed was reported already.
  if (values['controller.quorum.voters'].length + values['controller.quorum.bootstrap.servers'].length > 0) return
  report.problem(
    'process.roles',
    'needs controller.quorum.bootstrap.servers or controller.quorum.voters, which say where the controllers are',
  )
}

/**
 * With static voters, two settings say whether a node is a controller: the voters and process.roles. They must agree.
 */
function requireMatchingRole(
  voters: readonly StaticVoter[],
  nodeId: number,
  isController: boolean,
  report: Report,
): void {
  if (voters.length === 0) return
  const isNamed = voters.some(({ id }) => id === nodeId)
  if (isController && !isNamed) {
    report.problem('controller.quorum.voters', `does not name node.id=${nodeId}, which has the controller role`)
  }
  if (!isController && isNamed) {
    report.problem('controller.quorum.voters', `names node.id=${nodeId}, which does not have the controller role`)
  }
}

/**
 * With a loopback address, brokers on other hosts would connect to themselves, and take that for this broker. A sole
 * broker works with it, and its registration fails beside another, so only our default is refused here.
 */
function judgeLoopback(
  controllers: readonly Address[],
  { advertised, interBrokerName }: ResolvedListeners,
  machine: Machine,
  report: Report,
): void {
  const local = advertised.find(({ name }) => name === interBrokerName)
  const elsewhere = controllers.find(({ host }) => !isLoopback(host) && !isNameOf(host, machine.hostName))
  if (local === undefined || !isLoopback(local.host) || elsewhere === undefined) return
  const reason =
    `would tell the other nodes to connect to ${local.host}, which is each node itself, and ${elsewhere.host} is another ` +
    'host: set advertised.listeners to an address that the others can reach'
  if (report.isGiven('advertised.listeners') || report.isGiven('listeners'))
    report.warn(`${formatEndpoint(local)} ${reason}, before you add a broker`)
  else report.problem('listeners', reason)
}

function requireHeartbeats(values: Values, report: Report): void {
  const intervalMs = values['broker.heartbeat.interval.ms']
  if (intervalMs < 1) report.problem('broker.heartbeat.interval.ms', 'is below 1, the least it may be')
  if (values['broker.session.timeout.ms'] <= intervalMs) {
    report.problem(
      'broker.session.timeout.ms',
      `is not above broker.heartbeat.interval.ms=${intervalMs}: a broker would be fenced between two heartbeats`,
    )
  }
}
