// The settings of the nodes of a `Cluster`. A node has the test's listeners, one for the other nodes and one for its
// controller.

import { randomInt, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { pathToFileURL } from 'node:url'
import { DEFINITIONS } from '../../base/config/definitions.ts'
import { SECURITY_PROTOCOLS } from '../../base/model/protocol-values.ts'
import type { PasswordLogin } from '../../client/security.ts'
import { type GivenSettings, memorySettings } from '../../server/broker/embedded-settings.ts'

/** Only a build with tiered storage has this setting. */
const STORE_URL = 'millrace.tier.url'

export const NODES_LISTENER = 'NODES'
const CONTROLLER = 'CONTROLLER'
const NODE_USER = 'millrace-node'
export const HOST = '127.0.0.1'
/**
 * A stopped node gets its ports back, so they lie below the ephemeral ones, which any connection could take meanwhile.
 */
const PORT_MIN = 10_000
const PORT_MAX = 32_000
/** The cluster gives each node its own value of these settings. */
const OWN = [
  'node.id',
  'broker.id',
  'process.roles',
  'log.dir',
  'log.dirs',
  'metadata.log.dir',
  'advertised.listeners',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
  'controller.listener.names',
  'inter.broker.listener.name',
  'security.inter.broker.protocol',
]
/** A dead or paused node is noticed within about two seconds, and a leader stays where the test has put it. */
const QUICK = {
  'controller.quorum.election.timeout.ms': 100,
  'controller.quorum.fetch.timeout.ms': 1000,
  'broker.heartbeat.interval.ms': 200,
  'broker.session.timeout.ms': 2000,
  'replica.lag.time.max.ms': 2000,
  'millrace.balance.mode': 'off',
  'auto.leader.rebalance.enable': false,
}

export interface PlannedNode {
  readonly id: number
  /** The port of the test's first listener. */
  readonly port: number
  readonly nodesPort: number
  readonly registryUrl: string | null
  readonly overrides: readonly string[]
}

/** With an authorizer the nodes log in to each other as a super user, so that clients without a login get no rights. */
export function nodeLogin(given: GivenSettings): PasswordLogin | undefined {
  return given['authorizer.class.name']
    ? { mechanism: 'PLAIN', username: NODE_USER, password: randomUUID() }
    : undefined
}

export async function nodeSettings(
  count: number,
  directory: string,
  given: GivenSettings,
  login: PasswordLogin | undefined,
  hasRegistry: boolean,
): Promise<PlannedNode[]> {
  const own = OWN.find((name) => name in given)
  if (own !== undefined)
    throw new TypeError(`Cluster.start: settings cannot have ${own}, which the cluster sets for each node`)
  const names = [...listenerNames(`${given.listeners ?? `PLAINTEXT://${HOST}:0`}`), NODES_LISTENER, CONTROLLER]
  const free = await freePorts(count * (names.length + Number(hasRegistry)))
  const ports = Array.from({ length: count }, () => free.splice(0, names.length))
  const replicas = Math.min(count, 3)
  const minInSync = count < 3 ? 1 : 2
  const hasStore = DEFINITIONS.has(STORE_URL) && `${given['remote.log.storage.system.enable']}` !== 'false'
  return ports.map((ofNode, i) => {
    const registry = hasRegistry ? `${HOST}:${free[i]}` : null
    const all = {
      ...memorySettings(`${directory}/node-${i + 1}`, given),
      ...QUICK,
      ...(hasStore && { [STORE_URL]: pathToFileURL(directory).href }),
      'millrace.log.level': 'error',
      'default.replication.factor': replicas,
      'min.insync.replicas': minInSync,
      'offsets.topic.num.partitions': count,
      'offsets.topic.replication.factor': replicas,
      'transaction.state.log.num.partitions': count,
      'transaction.state.log.replication.factor': replicas,
      'transaction.state.log.min.isr': minInSync,
      'share.coordinator.state.topic.num.partitions': count,
      'share.coordinator.state.topic.replication.factor': replicas,
      'share.coordinator.state.topic.min.isr': minInSync,
      ...given,
      ...securitySettings(given, login),
      ...(registry && { 'millrace.schema.registry.listener': registry }),
      'node.id': i + 1,
      'process.roles': 'broker,controller',
      listeners: names.map((name, j) => `${name}://${HOST}:${ofNode[j]}`).join(),
      'inter.broker.listener.name': NODES_LISTENER,
      'controller.listener.names': CONTROLLER,
      'controller.quorum.voters': ports.map((each, j) => `${j + 1}@${HOST}:${each.at(-1)}`).join(),
    }
    const overrides = Object.entries(all).map(([name, value]) => `${name}=${value}`)
    const scheme = `${given['millrace.http.ssl']}`.toLowerCase() === 'true' ? 'https' : 'http'
    return {
      id: i + 1,
      registryUrl: registry && `${scheme}://${registry}`,
      port: ofNode[0]!,
      nodesPort: ofNode.at(-2)!,
      overrides,
    }
  })
}

function listenerNames(listeners: string): string[] {
  return listeners.split(',').map((listener) => {
    const name = /^\s*(\w+):\/\/(?:127\.0\.0\.1|localhost|):0\s*$/.exec(listener)?.[1]?.toUpperCase()
    if (name === undefined || name === NODES_LISTENER || name === CONTROLLER) {
      throw new TypeError(
        `Cluster.start: the listener ${listener} must look like SASL_SSL://${HOST}:0, and be named neither ${NODES_LISTENER} nor ${CONTROLLER}`,
      )
    }
    return name
  })
}

function securitySettings(given: GivenSettings, login: PasswordLogin | undefined): GivenSettings {
  const protocol = login === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  const protocols =
    given['listener.security.protocol.map'] ?? SECURITY_PROTOCOLS.map((name) => `${name}:${name}`).join()
  const map = {
    'listener.security.protocol.map': `${protocols},${NODES_LISTENER}:${protocol},${CONTROLLER}:${protocol}`,
  }
  if (login === undefined) return map
  const { username, password } = login
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${username}" password="${password}" user_${username}="${password}";`
  const ofListener = (name: string) => ({
    [`listener.name.${name.toLowerCase()}.sasl.enabled.mechanisms`]: 'PLAIN',
    [`listener.name.${name.toLowerCase()}.plain.sasl.jaas.config`]: jaas,
  })
  return {
    ...map,
    ...ofListener(NODES_LISTENER),
    ...ofListener(CONTROLLER),
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'super.users': [`User:${username}`, given['super.users']].filter(Boolean).join(';'),
  }
}

async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = randomInt(PORT_MIN, PORT_MAX)
    const server = createServer().listen({ port, host: HOST, exclusive: true })
    try {
      await once(server, 'listening')
    } catch (error) {
      if (['EADDRINUSE', 'EACCES'].includes((error as NodeJS.ErrnoException).code!)) continue
      throw error
    }
    await once(server.close(), 'close')
    ports.add(port)
  }
  return [...ports]
}
