// The settings of a secured node, as `millrace tls init` and `cluster try --secure` make them. Pure.
//
// Clients log in with SCRAM over TLS. Nodes and the admin show certificates on the two other listeners, so a new
// cluster needs no user.
import { join } from 'node:path'
import { formatAddress, isLoopback } from '../../../base/config/listeners.ts'
import { STANDARD_AUTHORIZER } from '../../../base/config/security/classes.ts'
import { formatProperties, type Setting } from './properties-text.ts'

/** All nodes have this common name, so that a new one needs no change of the others' super.users. */
export const NODE_NAME = 'millrace-node'
export const ADMIN_NAME = 'admin'
/** It has a node's key and its certificate, so that one rename replaces both. */
export const KEYSTORE_FILE = 'node.pem'
export const AUTHORITY_FILE = 'ca.pem'

export interface NodePlan {
  readonly id: number
  /** The names and addresses in its certificate. It advertises the first. */
  readonly names: readonly string[]
  readonly ports: { readonly clients: number; readonly controller: number; readonly internal: number }
  readonly isController: boolean
  /** The place of its folder on its host. */
  readonly configDir: string
  readonly logDir: string
}

export function folderOf(id: number): string {
  return `node-${id}`
}

export function addressesOf(nodes: readonly NodePlan[], listener: keyof NodePlan['ports']): string {
  return nodes.map(({ names, ports }) => formatAddress({ host: names[0]!, port: ports[listener] })).join()
}

/** Returns the settings in which the nodes of a cluster differ. */
export function ownSettings({ id, names, ports, isController }: Omit<NodePlan, 'configDir' | 'logDir'>): Setting[] {
  const host = names[0]!
  const listeners = (at: string) =>
    Object.entries(ports)
      .filter(([name]) => isController || name !== 'controller')
      .map(([name, port]) => `${name.toUpperCase()}://${formatAddress({ host: at, port })}`)
      .join()
  return [
    ['node.id', `${id}`],
    ['process.roles', isController ? 'broker,controller' : 'broker'],
    // On its own host a name may resolve to loopback, or to an address that NAT owns.
    ['listeners', listeners(isLoopback(host) ? host : '')],
    ['advertised.listeners', listeners(host)],
  ]
}

export function securitySettings({ configDir }: NodePlan): Setting[] {
  return [
    ['listener.security.protocol.map', 'CLIENTS:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL'],
    ['inter.broker.listener.name', 'INTERNAL'],
    // Without a prefix it does not apply to a listener with SASL.
    ['ssl.client.auth', 'required'],
    ['sasl.enabled.mechanisms', 'SCRAM-SHA-512,SCRAM-SHA-256'],
    ['ssl.keystore.type', 'PEM'],
    ['ssl.keystore.location', join(configDir, KEYSTORE_FILE)],
    ['ssl.truststore.type', 'PEM'],
    ['ssl.truststore.location', join(configDir, AUTHORITY_FILE)],
    ['authorizer.class.name', STANDARD_AUTHORIZER],
    ['super.users', `User:CN=${NODE_NAME};User:CN=${ADMIN_NAME}`],
    ['millrace.security.required', 'true'],
  ]
}

/** All nodes of a cluster get the same `stateSecret`. */
export function serverProperties(node: NodePlan, nodes: readonly NodePlan[], stateSecret: string): string {
  return formatProperties([
    ...ownSettings(node),
    ['log.dirs', node.logDir],
    '',
    ['controller.listener.names', 'CONTROLLER'],
    [
      'controller.quorum.bootstrap.servers',
      addressesOf(
        nodes.filter((each) => each.isController),
        'controller',
      ),
    ],
    ['controller.quorum.auto.join.enable', 'true'],
    '',
    '# CLIENTS takes SCRAM logins. INTERNAL and CONTROLLER take certificates of the authority.',
    ...securitySettings(node),
    '',
    '# A restore needs this secret to bring back the SCRAM users. Keep a copy of it away from the nodes.',
    ['millrace.state.secret', stateSecret],
  ])
}
